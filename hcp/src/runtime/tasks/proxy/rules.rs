//! The SRE set as the proxy applies it.
//!
//! Prometheus adds the labels of a target after the proxy, but its own rules would see them. So if
//! a list can notice these labels, the proxy adds them before the list, and removes them after it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use hcp_metrics::Labels;
use hcp_metrics::monitors::ID_LABEL;
use hcp_metrics::proxy::Endpoint;
use hcp_metrics::relabel::{Action, CompileError, Rule, Rules};
use hcp_metrics::sets::{Component, SreConfig};

use crate::readers::Error;
use crate::scraping::{PodTarget, TARGET_LABELS};

/// The compiled lists. All control planes share them.
pub(super) struct ProxyRules {
    config: SreConfig,
    /// By the names of the labels that are removed after the list.
    compiled: BTreeMap<(Component, Vec<String>), Rules>,
}

impl ProxyRules {
    /// Refuses a set whose effect would differ from that in Prometheus.
    pub(super) fn new(config: SreConfig) -> Result<Self, Error> {
        for component in config.components().filter(|component| component.is_configurable()) {
            for (index, rule) in config.rules(component).iter().enumerate() {
                if may_change_target(rule)? {
                    let list = component.config_key().unwrap_or_default();
                    let labels = TARGET_LABELS.join(", ");
                    return Err(format!(
                        "rule {index} of {list} can change a label of the target ({labels}), but \
                         Prometheus adds these labels only after the proxy; move the rule into \
                         the metric relabeling of Prometheus (the first rule has the number 0)"
                    )
                    .into());
                }
            }
        }
        Ok(Self { config, compiled: BTreeMap::new() })
    }

    pub(super) fn endpoint(&mut self, found: &PodTarget) -> Result<Endpoint, CompileError> {
        let component = found.component.lists_of();
        let list = self.config.rules(component);
        let mut target = found.target.clone();
        let mut added = Vec::new();
        if list.iter().any(can_notice_target) {
            for (name, value) in &found.labels {
                target = target.with_label(name, value);
                added.push(name.clone());
            }
        }
        let rules = match self.compiled.entry((component, added)) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(new) => {
                let mut list = list.to_vec();
                let added = &new.key().1;
                if !added.is_empty() {
                    list.push(Rule::new(Action::LabelDrop).with_regex(added.join("|")));
                }
                new.insert(Rules::compile(&list)?).clone()
            }
        };
        Ok(Endpoint::new([target], rules))
    }
}

fn can_notice_target(rule: &Rule) -> bool {
    let is_of_target = |name: &String| {
        TARGET_LABELS.contains(&name.as_str()) || name == ID_LABEL || name.starts_with("exported_")
    };
    !matches!(rule.action, Action::Keep | Action::Drop)
        || rule.source_labels.iter().flatten().any(is_of_target)
}

/// `_id` does not count, because HyperShift sets it again after the list.
fn may_change_target(rule: &Rule) -> Result<bool, CompileError> {
    let compiled = Rules::compile(std::slice::from_ref(rule))?;
    Ok(match rule.action {
        Action::Keep | Action::Drop | Action::KeepEqual | Action::DropEqual => false,
        Action::LabelMap => true,
        Action::LabelDrop | Action::LabelKeep => {
            let mut labels = Labels::new();
            for name in TARGET_LABELS {
                labels.set(name, "value");
            }
            let _ = compiled.apply(&mut labels);
            labels.len() < TARGET_LABELS.len()
        }
        _ => rule.target_label.contains('$') || TARGET_LABELS.contains(&&*rule.target_label),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_rules_that_can_change_a_label_of_the_target_are_refused() {
        for (rule, is_refused, needs_labels) in [
            ("action: keep, sourceLabels: [__name__, le], regex: a", false, false),
            ("action: drop, sourceLabels: [pod], regex: a", false, true),
            ("action: drop, sourceLabels: [exported_namespace], regex: a", false, true),
            ("action: labeldrop, regex: verb", false, true),
            ("targetLabel: _id, replacement: a", false, true),
            ("action: labeldrop, regex: p.*", true, true),
            ("action: labelkeep, regex: __name__", true, true),
            ("action: labelmap, regex: exported_(.*)", true, true),
            ("targetLabel: job, replacement: a", true, true),
            ("sourceLabels: [a], targetLabel: $1, replacement: a", true, true),
        ] {
            let config = SreConfig::parse(&format!("etcd: [{{{rule}}}]")).unwrap();
            assert_eq!(
                can_notice_target(&config.rules(Component::Etcd)[0]),
                needs_labels,
                "{rule}"
            );
            assert_eq!(ProxyRules::new(config).is_err(), is_refused, "{rule}");
        }
    }
}
