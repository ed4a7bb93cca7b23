//! Shows the labels of a job's target to its rules.

use std::collections::BTreeSet;

use hcp_core::{Finding, JsonPath, Severity};

use super::error::FileError;
use super::list::{RuleFiles, RuleList};
use crate::exposition::TargetLabels;
use crate::job::{Stage, Target};
use crate::lint::Lint;
use crate::relabel::{Action, Rules, Step};

impl RuleFiles {
    /// Sets a label of the targets of one list, or of all lists for `None`. An empty value says that the targets lack the label.
    ///
    /// # Errors
    ///
    /// Returns an error if no list has this name.
    pub fn set_target_label(
        &mut self,
        list: Option<&str>,
        name: &str,
        value: &str,
    ) -> Result<(), FileError> {
        if list.is_some() {
            self.select(list)?;
        }
        for one in self.lists.iter_mut().filter(|one| list.is_none_or(|list| list == one.name)) {
            one.job.set_label(name, value);
        }
        Ok(())
    }

    /// Returns the reasons why Prometheus may keep other series than the filter does with this list.
    ///
    /// # Errors
    ///
    /// Returns an error if Prometheus refuses a rule.
    pub fn caveats(&self, list: &RuleList) -> Result<Vec<Finding<Lint>>, FileError> {
        let is_caveat = |finding: &&Finding<Lint>| {
            matches!(
                finding.rule,
                Lint::WrongKey { .. } | Lint::UnsupportedForm { .. } | Lint::UnreadSecret { .. }
            )
        };
        let unknown = list.unknown_labels(&list.compile()?).into_iter().map(|one| list.placed(one));
        Ok(self.report.findings.iter().filter(is_caveat).cloned().chain(unknown).collect())
    }
}

impl RuleList {
    /// Returns the labels of the job's first target that the rules read or change, with the job's `honor_labels`.
    ///
    /// # Errors
    ///
    /// Returns an error if Prometheus refuses a rule.
    pub fn target_labels(&self) -> Result<TargetLabels, FileError> {
        let rules = self.compile()?;
        let mut target = self.job.labels_of(&self.job.targets[0]);
        target.labels.retain(|(label, _)| rules.steps().iter().any(|step| uses(step, label)));
        Ok(target)
    }

    /// Returns a label that the rules use, and in which the job's targets differ. The labels of the first target then do not fit the others.
    ///
    /// # Errors
    ///
    /// Returns an error if Prometheus refuses a rule.
    pub fn ambiguous_label(&self) -> Result<Option<&str>, FileError> {
        let rules = self.compile()?;
        let mut labels = self.job.targets.iter().flat_map(Target::keys).map(String::as_str);
        Ok(labels.find(|label| {
            rules.steps().iter().any(|step| uses(step, label)) && self.differs(label)
        }))
    }

    /// Returns the labels of the target that the rules set or remove. Prometheus adds these labels again after a proxy.
    ///
    /// # Errors
    ///
    /// Returns an error if Prometheus refuses a rule.
    pub fn changed_labels(&self) -> Result<BTreeSet<&str>, FileError> {
        let rules = self.compile()?;
        let labels = self.job.targets[0].keys().map(String::as_str).chain(["job", "instance"]);
        Ok(labels.filter(|label| rules.steps().iter().any(|step| changes(step, label))).collect())
    }

    fn differs(&self, label: &str) -> bool {
        self.job.targets.iter().any(|other| other.get(label) != self.job.targets[0].get(label))
    }

    /// Finds the rules that read a label of the target without one known value.
    pub(super) fn unknown_labels(&self, rules: &Rules) -> Vec<Finding<Lint>> {
        let job = &self.job;
        let first = &job.targets[0];
        let is_unknown = |label: &str| {
            let names_target = ["job", "instance"].contains(&label);
            // Otherwise, the payload probably has the label, and its value counts.
            let is_open = job.open.contains(label) && (names_target || !job.honor_labels);
            is_open
                || self.differs(label)
                || (job.stage != Stage::Samples && names_target && !first.contains_key(label))
        };
        let finding = |(index, step): (usize, &Step)| {
            let is_set = |label: &str| {
                rules.steps()[..index].iter().any(|earlier| *earlier.target == *label)
            };
            let label = step.inputs().find(|label| is_unknown(label) && !is_set(label))?.to_owned();
            let path = JsonPath::root().index(index).field("source_labels");
            Some(Finding::new(Severity::Warning, path, Lint::UnknownTargetLabel { label }))
        };
        rules.steps().iter().enumerate().filter_map(finding).collect()
    }
}

fn uses(step: &Step, label: &str) -> bool {
    step.inputs().any(|input| input == label || input.strip_prefix("exported_") == Some(label))
        || (step.action == Action::LabelMap && step.pattern.is_match(label))
        // The label of the target turns an exposed label of the same name into `exported_…`.
        || changes(step, label)
        || (step.action == Action::LabelDrop && changes(step, &format!("exported_{label}")))
}

/// Rules that compute the names of their new labels do not count.
fn changes(step: &Step, label: &str) -> bool {
    step.action != Action::LabelMap && !step.has_target_template() && step.may_change(label)
}
