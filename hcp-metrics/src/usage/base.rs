//! Finds the lists of the base that belong to the new lists.

use std::collections::BTreeSet;

use super::assignment::{assign, named_lists};
use super::scrape::Scrape;
use super::trials::{JobRules, Lists, Setup};
use crate::files::{RuleFiles, RuleList};
use crate::relabel::{Rule, Rules};

/// Returns the lists of the base under the names of `new`, and adds the removed jobs to `new`.
pub(super) fn align<'a>(
    base: &'a RuleFiles,
    files: &'a RuleFiles,
    new: &mut Setup<'a>,
    scrapes: &'a [Scrape],
) -> Setup<'a> {
    let mut left = named_lists(base, true);
    // A list that Prometheus refuses has never been in effect.
    left.retain(|_, list| Rules::compile(list.rules).is_ok());
    let named = named_lists(files, true);
    let found = take_partners(&mut left, &named);
    let mut local = Lists::new();
    let assigned = assign(files, scrapes);
    let old_assigned = assign(base, scrapes);
    for (name, list) in &new.local {
        let own = assigned.get(name).and_then(|own| found.get(own)).cloned();
        let old = own.or_else(|| left.remove(old_assigned.get(name)?));
        let mut old = old.unwrap_or_else(|| without_rules(list));
        if !named.contains_key(name) && old.job.open.contains("pod") {
            // The payload of a component says that the targets are pods.
            old.job.discovery = list.job.discovery;
        }
        local.insert(*name, old);
    }
    for (name, old_name) in old_assigned {
        if let Some(old) = left.get(old_name).filter(|_| !local.contains_key(name)) {
            let mut removed = without_rules(old);
            if old.job.is_defined {
                removed.job.targets.clear();
                removed.job.dropped = None;
            }
            new.local.insert(name, removed);
            local.insert(name, old.clone());
        }
    }
    let mut remote = named_lists(base, false);
    remote.retain(|_, list| Rules::compile(list.rules).is_ok());
    for (name, old) in &remote {
        new.remote.entry(name).or_insert_with(|| without_rules(old));
    }
    Setup { local, remote, external_labels: base.external_labels.clone() }
}

/// Removes the lists from `old` that `new` has, too, and returns them under their new names.
fn take_partners<'a>(old: &mut Lists<'a>, new: &Lists<'a>) -> Lists<'a> {
    let mut partners = Lists::new();
    for (name, list) in new {
        let is_same = |(old_name, old): &(&&str, &JobRules<'_>)| {
            stem(old_name) == stem(name) && old.job.path == list.job.path
        };
        let same: Vec<_> = old.iter().filter(is_same).map(|(name, _)| *name).collect();
        if let [old_name] = *same {
            partners.extend(old.remove(old_name).map(|partner| (*name, partner)));
        }
    }
    for name in new.keys() {
        if !partners.contains_key(name) {
            partners.extend(old.remove(name).map(|partner| (*name, partner)));
        }
    }
    partners
}

/// Returns `true` if the base chooses its targets with the same rules.
pub(super) fn has_same_choice(base: &RuleFiles, list: &RuleList) -> bool {
    let mut old = base.for_targets.iter().filter(|old| old.name == list.name);
    old.any(|old| choosing_rules(&old.rules) == choosing_rules(&list.rules))
}

/// Returns the names of the jobs that discover their targets with other settings than the base.
pub(super) fn changed_discoveries(old: &Setup<'_>, new: &Setup<'_>) -> Vec<String> {
    let mut names = Vec::new();
    for (name, list) in &new.local {
        if old.local.get(name).is_some_and(|old| old.job.settings != list.job.settings) {
            names.push((*name).to_owned());
        }
    }
    names
}

/// Returns the rules without those that only set a label which no rule reads.
fn choosing_rules(rules: &[Rule]) -> Vec<&Rule> {
    let sources = rules.iter().flat_map(|rule| rule.source_labels.iter().flatten());
    let read: BTreeSet<_> = sources.collect();
    let is_idle = |rule: &Rule| {
        !rule.action.is_filter()
            && !rule.target_label.is_empty()
            && !rule.target_label.contains('$')
            && !rule.target_label.starts_with("__")
            && !read.contains(&rule.target_label)
    };
    rules.iter().filter(|rule| !is_idle(rule)).collect()
}

fn without_rules<'a>(list: &JobRules<'a>) -> JobRules<'a> {
    let mut job = list.job.clone();
    job.sums = None;
    job.limits.0.clear();
    JobRules { rules: &[], job }
}

/// Returns a name without the number that tells equal names apart. That number changes if another
/// endpoint of the monitor gets its first rule.
fn stem(name: &str) -> &str {
    name.rsplit_once('#').map_or(name, |(stem, _)| stem)
}
