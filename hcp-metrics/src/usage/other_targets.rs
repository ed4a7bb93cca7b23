//! Finds the selectors that name a metric of a payload, but ask for another target.
//!
//! They match no series of that payload, unless Prometheus changes the labels of its target.

use std::collections::BTreeSet;
use std::fmt;

use hcp_core::Printable;

use super::query::Usage;
use super::scrape::Scrape;
use super::selector::Selector;

impl Usage {
    pub(super) fn other_targets(&self, scrapes: &[&Scrape]) -> BTreeSet<String> {
        let selectors = self.selectors().filter(|selector| is_for_other_targets(selector, scrapes));
        selectors.map(ToString::to_string).collect()
    }
}

pub(super) fn is_for_other_targets(selector: &Selector, scrapes: &[&Scrape]) -> bool {
    let Some(name) = selector.name() else { return false };
    let sources = || scrapes.iter().filter(|scrape| scrape.metrics.contains_key(name));
    sources().next().is_some() && !sources().any(|scrape| scrape.is_meant_by(selector))
}

pub(super) fn write(
    f: &mut fmt::Formatter<'_>,
    effect: &str,
    selectors: &BTreeSet<String>,
    most: usize,
) -> fmt::Result {
    if selectors.is_empty() {
        return Ok(());
    }
    writeln!(
        f,
        "{effect}, because these selectors seem to be meant for other targets; a payload has \
         their metric, but its target has other labels:"
    )?;
    shortened(selectors, most)
        .iter()
        .try_for_each(|selector| writeln!(f, "  {}", Printable::new(selector)))?;
    writeln!(
        f,
        "  if they are meant for the payload's target, run this again, and give that target the \
         labels that Prometheus stores for it, such as job, with the option `target-label`"
    )
}

/// Returns the first names, and then the number of the others.
pub(super) fn shortened(names: &BTreeSet<String>, most: usize) -> Vec<String> {
    let more = (names.len() > most).then(|| format!("and {} more", names.len() - most));
    names.iter().take(most).cloned().chain(more).collect()
}
