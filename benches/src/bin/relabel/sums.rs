//! The time and the memory of sums, on the histograms of kube-apiserver.

use std::hint::black_box;
use std::time::Instant;

use hcp_benches::{Better, Row, Workload, compile};
use hcp_metrics::exposition::{
    Filter, FilterOptions, Format, MetricKind, SumMemory, Sums, samples,
};
use hcp_metrics::relabel::Rules;
use stats_alloc::Region;

use crate::ours::{self, CHUNK, Pass, Tally};
use crate::peers::{Case, Peers};
use crate::race::{ROUNDS, Side, race};
use crate::{ALLOCATOR, Failure};

const RULES: &str = "- {action: labeldrop, regex: group|version|resource}";
/// The same sums in the stream aggregation of `VictoriaMetrics`.
const AGGREGATION: &str = "- {interval: 1h, without: [group, version, resource], outputs: [total]}";

pub(crate) fn rows(peers: &Peers) -> Result<Vec<Row>, Failure> {
    let payloads = [histograms(0)?, histograms(1)?];
    let rules = compile(RULES)?;
    let name = "sums, histograms of kube-apiserver";

    let (with, without) = beside_labeldrop(&rules, &payloads, true)?;
    let time = Row::at_most(name, "ms/scrape", with, "labeldrop alone", without, 2.0);
    // Without sums, nearly all of these series collide, and counting the collisions takes time.
    let (with, without) = beside_labeldrop(&rules, &payloads, false)?;
    let against = "labeldrop alone, without the check for collisions";
    let unchecked = Row::at_most(name, "ms/scrape", with, against, without, 2.0);

    let files = peers.payload(&Workload::new(name, AGGREGATION.to_owned(), payloads[0].clone()))?;
    let case = Case { name: "vm-sums", le: "raw" };
    let mut race = race(summing(&rules, &payloads)?, peers, &files, &[case])?;
    let theirs = race.theirs.remove(0)?;
    let [ours, theirs] = race.ours.median_rounds(&theirs).map(|round| round.nanos(1e6));
    let against = ("stream aggregation of VictoriaMetrics", theirs);
    let speed = Row::faster(name, ("ms/scrape", Better::Smaller), ours, against, Some(3.0));

    Ok(vec![
        time,
        unchecked,
        speed,
        Row::within("memory of these sums", "bytes/input", bytes(&rules, &payloads)?, 64.0),
    ])
}

/// Returns the milliseconds of a scrape with sums, and without them.
fn beside_labeldrop(
    rules: &Rules,
    payloads: &[Vec<u8>],
    check_collisions: bool,
) -> Result<(f64, f64), Failure> {
    let mut options = FilterOptions::default();
    options.check_collisions = check_collisions;
    let mut passes = [summing(rules, payloads)?, ours::filter_with(rules, &payloads[0], options)];
    let mut sides = [Side::default(), Side::default()];
    for _ in 0..ROUNDS {
        for (side, pass) in sides.iter_mut().zip(&mut passes) {
            side.run(pass)?;
        }
    }
    Ok(sides[0].median_rounds(&sides[1]).map(|round| round.nanos(1e6).median).into())
}

/// Returns the histograms of kube-apiserver, with `growth` added to each whole number.
fn histograms(growth: u64) -> Result<Vec<u8>, Failure> {
    let payload = String::from_utf8(Workload::kube_apiserver()?.payload)?;
    let mut text = String::new();
    let mut last_family = String::new();
    for sample in samples(&payload, Format::Text) {
        let sample = sample?;
        if sample.kind() != MetricKind::Histogram {
            continue;
        }
        let (family, _) = sample.name().rsplit_once('_').ok_or("a sample without a suffix")?;
        if family != last_family {
            text.extend(["# TYPE ", family, " histogram\n"]);
            family.clone_into(&mut last_family);
        }
        let (series, value) = sample.line().trim_end().rsplit_once(' ').ok_or("no value")?;
        let grown = value.parse().map(|count: u64| (count + growth).to_string());
        text.extend([series, " ", grown.as_deref().unwrap_or(value), "\n"]);
    }
    Ok(text.into_bytes())
}

/// Returns a pass with a memory. It reads the payloads in turn, so that the values always change.
fn summing<'a>(rules: &'a Rules, payloads: &'a [Vec<u8>]) -> Result<Pass<'a>, Failure> {
    let memory = SumMemory::new(Sums::of(".*")?);
    let mut payloads = payloads.iter().cycle();
    #[expect(clippy::disallowed_methods, reason = "a memory needs the time")]
    let now = Instant::now();
    Ok(Box::new(move || {
        let filter = Filter::new(rules.clone(), FilterOptions::default());
        let mut filter = filter.with_memory(memory.begin("", now));
        let mut out = Vec::new();
        for chunk in payloads.next().ok_or("no payload")?.chunks(CHUNK) {
            out.clear();
            filter.push(chunk, &mut out)?;
            black_box(&out);
        }
        let counts = filter.finish(&mut out)?;
        Ok(Tally { kept: counts.samples_kept - counts.totals, dropped: counts.samples_summed })
    }))
}

/// Returns the bytes that stay allocated between scrapes, for each input.
#[expect(clippy::cast_precision_loss, reason = "far below 2⁵²")]
fn bytes(rules: &Rules, payloads: &[Vec<u8>]) -> Result<f64, Failure> {
    let region = Region::new(ALLOCATOR);
    let mut pass = summing(rules, payloads)?;
    pass()?;
    let inputs = pass()?.dropped;
    let change = region.change();
    Ok(change.bytes_allocated.saturating_sub(change.bytes_deallocated) as f64 / inputs as f64)
}
