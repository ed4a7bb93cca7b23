//! The job around a list of rules: the stage at which the rules run, and the labels that they see.

mod limits;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::limits::LimitAmounts;
pub use self::limits::{ExceededLimit, ScrapeLimit};
use crate::exposition::{Sums, TargetLabels};
use crate::relabel::{Rule, Rules};

/// The labels that prometheus-operator and HyperShift set, whatever the target exposes.
const KUBERNETES_LABELS: [&str; 8] =
    ["job", "instance", "namespace", "service", "pod", "container", "endpoint", "_id"];

/// The series that Prometheus writes for each scrape, after the rules for samples.
pub(crate) const REPORT_SERIES: [&str; 5] = [
    "up",
    "scrape_duration_seconds",
    "scrape_samples_post_metric_relabeling",
    "scrape_samples_scraped",
    "scrape_series_added",
];

/// The known labels of a target. An empty value says that the target lacks the label.
pub(crate) type Target = BTreeMap<String, String>;

/// The facts that a configuration gives about the series that reach a list of rules.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Job {
    pub(crate) stage: Stage,
    pub(crate) discovery: Discovery,
    /// Each static target, or one entry for all discovered targets. For remote write, the external labels.
    pub(crate) targets: Vec<Target>,
    /// Further labels of the targets, whose values are not known.
    pub(crate) open: BTreeSet<String>,
    /// `true` if the targets can have labels of any name, as after `labelmap`.
    pub(crate) has_unnamed_labels: bool,
    pub(crate) honor_labels: bool,
    /// The targets that the rules for targets drop, each with the index of its rule. `None` if these targets are not known.
    pub(crate) dropped: Option<Vec<(usize, Target)>>,
    /// The labels without `__` that the targets can have before any rule. `None` if these labels are not known.
    pub(crate) initial_labels: Option<BTreeSet<String>>,
    /// Labels that only some kinds of targets get. They count as open, unless the payload has them.
    pub(crate) optional: BTreeSet<String>,
    /// `true` if the files have the whole job, so that nothing else gives its targets labels.
    pub(crate) is_defined: bool,
    pub(crate) earlier: EarlierRules,
    pub(crate) limits: LimitAmounts,
    pub(crate) sums: Option<Sums>,
    /// The path of the metrics. It tells the endpoints of a monitor apart.
    pub(crate) path: String,
    /// A hash of the settings that find the targets. These settings can have credentials.
    pub(crate) settings: u64,
    /// A hash of the settings and rules that choose the URL of a scrape.
    pub(crate) url: u64,
    /// The scrape interval as written. It is empty if the files do not have the job.
    pub(crate) interval: String,
    /// The `jobLabel` of a monitor: the Kubernetes label whose value becomes the label `job`.
    pub(crate) name_source: String,
}

/// The lists that have changed the labels before a list sees them.
#[derive(Clone, Debug, Default)]
pub(crate) struct EarlierRules(pub(crate) Vec<Rules>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Targets,
    Samples,
    RemoteWrite {
        /// `true` if the sender is known to evaluate the recording rules.
        records: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Discovery {
    /// All targets are listed, with all their labels.
    Static,
    /// The targets differ in `instance`, and also in `pod`.
    Pods,
    /// Only `instance` is known to tell the targets apart.
    Other,
}

impl Job {
    /// Returns a job whose targets may have the labels of Kubernetes.
    pub(crate) fn discovered(discovery: Discovery) -> Self {
        Self {
            stage: Stage::Samples,
            discovery,
            targets: vec![Target::new()],
            open: KUBERNETES_LABELS.map(str::to_owned).into(),
            has_unnamed_labels: false,
            honor_labels: false,
            dropped: None,
            initial_labels: None,
            optional: BTreeSet::new(),
            is_defined: false,
            earlier: EarlierRules::default(),
            limits: LimitAmounts::default(),
            sums: None,
            path: String::new(),
            settings: 0,
            url: 0,
            interval: String::new(),
            name_source: String::new(),
        }
    }

    /// Gives all targets a label.
    pub(crate) fn set_label(&mut self, name: &str, value: &str) {
        self.open.remove(name);
        self.optional.remove(name);
        for target in &mut self.targets {
            target.insert(name.to_owned(), value.to_owned());
        }
    }

    /// Returns the labels of a target as the filter takes them.
    pub(crate) fn labels_of(&self, target: &Target) -> TargetLabels {
        let present = target.iter().filter(|(_, value)| !value.is_empty());
        TargetLabels::new(present).with_honor(self.honor_labels)
    }
}

impl EarlierRules {
    /// Returns the rules on which the value of a label depends.
    #[cfg(feature = "usage")]
    pub(crate) fn writers(&self, label: &str) -> Vec<&Rule> {
        let mut needed = BTreeSet::from([label]);
        let mut writers = Vec::new();
        for rules in self.0.iter().rev() {
            for (step, rule) in rules.steps().iter().zip(rules.rules()).rev() {
                if needed.iter().any(|label| step.may_change(label)) {
                    needed.extend(step.inputs());
                    writers.push(rule);
                }
            }
        }
        writers
    }

    fn rules(&self) -> impl Iterator<Item = &Rule> {
        self.0.iter().flat_map(Rules::rules)
    }
}

impl PartialEq for EarlierRules {
    fn eq(&self, other: &Self) -> bool {
        self.rules().eq(other.rules())
    }
}
