//! Names the rule lists of some files, and finds the payloads of each list.

use std::collections::BTreeMap;

use super::scrape::Scrape;
use super::trials::{JobRules, Lists};
use crate::files::RuleFiles;
use crate::job::Stage;
use crate::sets::Component;

/// Returns the lists for samples, or those for remote write. Jobs without rules get an empty list.
pub(super) fn named_lists(files: &RuleFiles, for_samples: bool) -> Lists<'_> {
    let mut lists = Lists::new();
    if for_samples {
        for (name, job) in &files.jobs {
            lists.insert(&**name, JobRules { rules: &[], job: job.clone() });
        }
    }
    for list in &files.lists {
        if (list.job.stage == Stage::Samples) == for_samples {
            lists.insert(&*list.name, JobRules { rules: &list.rules, job: list.job.clone() });
        }
    }
    lists
}

/// Returns the name of the list for the name of each payload. A list without a payload stands for itself.
pub(super) fn assign<'a>(
    files: &'a RuleFiles,
    scrapes: &'a [Scrape],
) -> BTreeMap<&'a str, &'a str> {
    let local: Vec<_> =
        files.lists.iter().filter(|list| list.job.stage == Stage::Samples).collect();
    let names = files.jobs.keys().chain(local.iter().map(|list| &list.name));
    let mut assigned: BTreeMap<_, _> = names.map(|name| (&**name, &**name)).collect();
    let only = match (&*local, assigned.first_key_value()) {
        ([only], _) => &*only.name,
        ([], Some((only, _))) if assigned.len() == 1 => *only,
        _ => return assigned,
    };
    if Component::from_config_key(only).is_none() {
        for scrape in scrapes.iter().filter(|scrape| !files.jobs.contains_key(scrape.name())) {
            assigned.insert(scrape.name(), only);
            if scrapes.iter().all(|scrape| scrape.name() != only) {
                assigned.remove(only);
            }
        }
    }
    assigned
}
