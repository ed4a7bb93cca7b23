//! Gives each list of rules the series that reach it.

use std::collections::{BTreeMap, BTreeSet};

use super::effects::Trial;
use super::error::UsageError;
use super::scrape::{Scrape, by_job};
use crate::job::{Discovery, Job};
use crate::relabel::{Rule, Rules};
use crate::sets::Component;

/// A list of rules with its job.
#[derive(Clone)]
pub(super) struct JobRules<'a> {
    pub(super) rules: &'a [Rule],
    pub(super) job: Job,
}

/// Lists of rules by their names.
pub(super) type Lists<'a> = BTreeMap<&'a str, JobRules<'a>>;

/// All lists of a configuration.
#[derive(Default)]
pub(super) struct Setup<'a> {
    /// The lists for samples, by the names of their payloads.
    pub(super) local: Lists<'a>,
    pub(super) remote: Lists<'a>,
    pub(super) external_labels: BTreeSet<String>,
}

/// A [`Setup`] with its payloads.
pub(super) struct Trials<'a> {
    pub(super) local: Vec<Trial>,
    pub(super) remote: Vec<Trial>,
    pub(super) without_payload: Lists<'a>,
    pub(super) external_labels: BTreeSet<String>,
}

impl<'a> Trials<'a> {
    pub(super) fn new(setup: Setup<'a>, scrapes: &[Scrape]) -> Result<Self, UsageError> {
        let Setup { local: mut lists, remote: remotes, external_labels } = setup;
        let mut local = Vec::new();
        for group in by_job(scrapes)? {
            let list = lists
                .remove(group[0].name())
                .unwrap_or_else(|| JobRules { rules: &[], job: Job::discovered(Discovery::Other) });
            let payloads = group.iter().map(|scrape| scrape.placed(&list.job)).collect();
            let dropped = group.iter().flat_map(|scrape| scrape.lost(&list.job)).collect();
            local.push(Trial {
                lost: dropped,
                ..trial(group[0].name(), group[0].component, list, payloads)?
            });
        }
        let mut remote = Vec::new();
        for (name, list) in remotes {
            let payloads = sent(&local, &lists, &list.job);
            remote.push(trial(name, Component::Other, list, payloads)?);
        }
        Ok(Self { local, remote, without_payload: lists, external_labels })
    }

    /// Returns `true` if a payload has the metric.
    pub(super) fn exposes(&self, name: &str) -> bool {
        self.local.iter().flat_map(Trial::scrapes).any(|scrape| scrape.metrics.contains_key(name))
    }

    /// Returns each payload once for each target, also for the dropped targets.
    pub(super) fn placed(&self) -> Vec<&Scrape> {
        let lost = self.local.iter().flat_map(|trial| &trial.lost).map(|(_, scrape)| scrape);
        self.local.iter().flat_map(Trial::scrapes).chain(lost).collect()
    }
}

fn trial(
    name: &str,
    component: Component,
    JobRules { rules, job }: JobRules<'_>,
    payloads: Vec<Vec<Scrape>>,
) -> Result<Trial, UsageError> {
    Ok(Trial {
        name: name.to_owned(),
        component,
        rules: Rules::compile(rules).map_err(|error| UsageError::Rules(component, error))?,
        payloads,
        lost: Vec::new(),
        job,
    })
}

/// Returns the series that reach a remote write. Of a job without a payload, only `up` and its kin are known.
fn sent(local: &[Trial], without_payload: &Lists<'_>, remote: &Job) -> Vec<Vec<Scrape>> {
    let send =
        |targets: &[Scrape], rules| targets.iter().map(|one| one.sent(rules, remote)).collect();
    let mut payloads = Vec::new();
    for trial in local {
        payloads.extend(trial.payloads.iter().map(|targets| send(targets, &trial.rules)));
    }
    let no_rules = Rules::compile(&[]);
    for (name, list) in without_payload {
        let targets = Scrape::empty(Component::Other).with_name(name).placed(&list.job);
        payloads.extend(no_rules.iter().map(|rules| send(&targets, rules)));
    }
    payloads
}
