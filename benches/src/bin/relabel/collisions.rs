//! The cost of the check for series that the rules make equal.

use hcp_benches::{Row, Workload, compile};
use hcp_metrics::exposition::FilterOptions;

use crate::race::{ROUNDS, Side};
use crate::{Failure, ours};

pub(crate) fn row() -> Result<Row, Failure> {
    let payload = Workload::kube_apiserver()?.payload;
    let rules = compile("- {action: labeldrop, regex: component|dry_run}")?;
    let mut passes = [true, false].map(|checks| {
        let mut options = FilterOptions::default();
        options.check_collisions = checks;
        ours::filter_with(&rules, &payload, options)
    });
    let mut sides = [Side::default(), Side::default()];
    for _ in 0..ROUNDS {
        for (side, pass) in sides.iter_mut().zip(&mut passes) {
            side.run(pass)?;
        }
    }
    let [with, without] = sides[0].median_rounds(&sides[1]).map(|round| round.nanos(1e6).median);
    let name = "labeldrop with the check for collisions, kube-apiserver";
    Ok(Row::against(name, "ms/scrape", with, "without the check", without))
}
