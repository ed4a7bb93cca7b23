//! Feature sets of a hosted cluster: `spec.configuration.featureGate`.
//!
//! The `HyperShift` operator has a feature set of its own (`hypershift install --tech-preview-no-upgrade`), which is independent.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::finding::{Finding, Report};
use crate::path::JsonPath;
use crate::{Other, rules};

string_enum! {
    /// A set of features.
    pub enum FeatureSet {
        /// The features that are on by default.
        Default = "",
        /// Features that are turned on and off by name. Not for production.
        CustomNoUpgrade = "CustomNoUpgrade",
        /// Features under development.
        DevPreviewNoUpgrade = "DevPreviewNoUpgrade",
        /// Technology previews.
        TechPreviewNoUpgrade = "TechPreviewNoUpgrade",
        /// The features of OKD.
        Okd = "OKD",
    }
}

/// The feature set of a hosted cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "api", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct FeatureGateSpec {
    /// The feature set. Most sets cannot be changed later.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(extend("x-kubernetes-validations" = crate::cel::cel(&[
        ("!(oldSelf in ['CustomNoUpgrade', 'TechPreviewNoUpgrade', 'DevPreviewNoUpgrade']) || self == oldSelf",
         "featureSet cannot be changed once it is CustomNoUpgrade, TechPreviewNoUpgrade or DevPreviewNoUpgrade"),
        ("oldSelf != 'OKD' || self != ''", "featureSet cannot go back from OKD to the default"),
    ]))))]
    pub feature_set: Option<FeatureSet>,
    /// The features that the set `CustomNoUpgrade` turns on and off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub custom_no_upgrade: Option<CustomFeatureGates>,
    /// Fields that this version does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// Names of features.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "api", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct CustomFeatureGates {
    /// The features that are turned on.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(inner(pattern(FEATURE_NAME))))]
    pub enabled: Option<Vec<String>>,
    /// The features that are turned off.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "api", schemars(inner(pattern(FEATURE_NAME))))]
    pub disabled: Option<Vec<String>>,
    /// Fields that this version does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The pattern of `OpenShift` for names of features.
#[cfg(feature = "api")]
const FEATURE_NAME: &str = r"^([A-Za-z0-9-]+\.)*[A-Za-z0-9-]+\.?$";

rules! {
    /// Problems of a feature set, or of a change of it.
    pub enum FeatureRule {
        /// The feature set does not exist.
        UnknownSet {
            /// The feature set.
            set: FeatureSet,
        } = "feature-set-unknown",
            "there is no feature set {set}",
            "use CustomNoUpgrade, DevPreviewNoUpgrade, TechPreviewNoUpgrade or OKD";
        /// The present set cannot be changed.
        CannotChange {
            /// The present set.
            from: FeatureSet,
        } = "feature-set-cannot-change",
            "a cluster with {from} keeps this feature set forever", "create a new cluster";
        /// The present set cannot be removed. The API server accepts this, but the `FeatureGate` inside the cluster does not.
        CannotRemove {
            /// The present set.
            from: FeatureSet,
        } = "feature-set-cannot-be-removed",
            "a cluster with {from} keeps this feature set forever, although the API server accepts its removal",
            "keep the field, or create a new cluster";
        /// A cluster with the set `OKD` cannot get the default set.
        OkdToDefault = "feature-set-okd-to-default",
            "the feature set OKD cannot be changed to the default one", "create a new cluster";
        /// The new set can never be changed, and rules out new minor versions.
        NoWayBack {
            /// The new set.
            to: FeatureSet,
        } = "feature-set-no-way-back",
            "the feature set {to} can never be changed once it is set, and rules out upgrades to \
             new minor versions",
            "use it only on clusters that you can delete";
        /// Features are listed, but the set ignores them.
        CustomIgnored = "feature-set-custom-ignored",
            "customNoUpgrade has no effect unless featureSet is CustomNoUpgrade",
            "remove customNoUpgrade";
        /// The set `CustomNoUpgrade` has no features.
        CustomWithoutFeatures = "feature-set-custom-without-features",
            "CustomNoUpgrade without features changes nothing, and can never be changed",
            "list features, or remove the feature set";
        /// A feature is turned on and off.
        OnAndOff {
            /// The feature.
            name: String,
        } = "feature-on-and-off", "{name} is both enabled and disabled", "remove the feature from one of the two lists";
        /// A feature is listed twice.
        NamedTwice {
            /// The feature.
            name: String,
        } = "feature-named-twice", "{name} is listed twice", "remove this entry";
        /// A feature has an empty name.
        EmptyName = "feature-empty-name", "the name is empty", "remove this entry";
    }
}

impl FeatureSet {
    /// Returns `true` if a cluster can never change this set, and never gets a new minor version.
    ///
    /// A set that this crate does not know counts as one of these.
    ///
    /// Source: `OpenShift`, `config/v1/types_feature.go`, and the documentation. `HyperShift` does not enforce the second part.
    #[must_use]
    pub(crate) const fn is_final(&self) -> bool {
        !matches!(self, Self::Default | Self::Okd)
    }
}

/// Checks a feature set.
///
/// ```
/// use hcp_core::features::{FeatureGateSpec, check};
///
/// let spec: FeatureGateSpec = serde_json::from_str(r#"{"featureSet": "TechPreview"}"#)?;
/// assert!(!check(&spec).is_allowed());
/// # Ok::<(), serde_json::Error>(())
/// ```
pub fn check(spec: &FeatureGateSpec) -> Report<FeatureRule> {
    let mut findings = Vec::new();
    let set_path = gate().field("featureSet");
    let set = spec.feature_set.clone().unwrap_or(FeatureSet::Default);
    let is_custom = set == FeatureSet::CustomNoUpgrade;
    if !set.is_known() {
        findings.push(Finding::refusal(set_path.clone(), FeatureRule::UnknownSet { set }));
    }
    match &spec.custom_no_upgrade {
        Some(custom) => {
            if !is_custom {
                let path = gate().field("customNoUpgrade");
                findings.push(Finding::refusal(path, FeatureRule::CustomIgnored));
            }
            check_names(custom, &mut findings);
        }
        None if is_custom => {
            findings.push(Finding::warning(set_path, FeatureRule::CustomWithoutFeatures));
        }
        None => {}
    }
    findings.into()
}

fn check_names(custom: &CustomFeatureGates, findings: &mut Vec<Finding<FeatureRule>>) {
    let mut seen: BTreeMap<&str, &str> = BTreeMap::new();
    for (list, names) in [("enabled", &custom.enabled), ("disabled", &custom.disabled)] {
        for (index, name) in names.iter().flatten().enumerate() {
            let path = gate().field("customNoUpgrade").field(list).index(index);
            let owned = || name.clone();
            if name.is_empty() {
                findings.push(Finding::refusal(path, FeatureRule::EmptyName));
                continue;
            }
            match seen.insert(name, list) {
                Some(before) if before != list => {
                    findings.push(Finding::refusal(path, FeatureRule::OnAndOff { name: owned() }));
                }
                Some(_) => {
                    findings
                        .push(Finding::warning(path, FeatureRule::NamedTwice { name: owned() }));
                }
                None => {}
            }
        }
    }
}

/// Checks a change of the feature set, and the new set itself.
pub fn transition(from: &FeatureGateSpec, to: &FeatureGateSpec) -> Report<FeatureRule> {
    let mut report = check(to);
    let old = from.feature_set.clone().unwrap_or(FeatureSet::Default);
    let new = to.feature_set.clone().unwrap_or(FeatureSet::Default);
    if old == new {
        return report;
    }
    let path = gate().field("featureSet");
    let finding = match &to.feature_set {
        None if old.is_final() => Finding::refusal(path, FeatureRule::CannotRemove { from: old }),
        Some(_) if old.is_final() => {
            Finding::refusal(path, FeatureRule::CannotChange { from: old })
        }
        _ if old == FeatureSet::Okd && new == FeatureSet::Default => {
            Finding::refusal(path, FeatureRule::OkdToDefault)
        }
        _ if new.is_final() => Finding::warning(path, FeatureRule::NoWayBack { to: new }),
        _ => return report,
    };
    report.findings.push(finding);
    report
}

fn gate() -> JsonPath {
    JsonPath::fields("spec.configuration.featureGate")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::Rule as _;

    fn spec(value: Value) -> FeatureGateSpec {
        serde_json::from_value(value).unwrap()
    }

    fn select(set: Option<&str>) -> FeatureGateSpec {
        spec(set.map_or_else(|| json!({}), |set| json!({ "featureSet": set })))
    }

    fn ids(report: &Report<FeatureRule>) -> Vec<&'static str> {
        report.findings.iter().map(|finding| finding.rule.id()).collect()
    }

    #[test]
    fn each_change_is_judged() {
        const TECH: Option<&str> = Some("TechPreviewNoUpgrade");
        const DEV: Option<&str> = Some("DevPreviewNoUpgrade");
        for (from, to, expected) in [
            (None, None, None),
            (None, TECH, Some("feature-set-no-way-back")),
            (TECH, TECH, None),
            (TECH, DEV, Some("feature-set-cannot-change")),
            (TECH, Some(""), Some("feature-set-cannot-change")),
            (TECH, None, Some("feature-set-cannot-be-removed")),
            (Some("OKD"), Some(""), Some("feature-set-okd-to-default")),
            (Some("OKD"), None, Some("feature-set-okd-to-default")),
            (Some(""), Some("OKD"), None),
            (Some("OKD"), DEV, Some("feature-set-no-way-back")),
            (None, Some("TechPreview"), Some("feature-set-unknown")),
            (Some("NewerNoUpgrade"), Some(""), Some("feature-set-cannot-change")),
            (Some("NewerNoUpgrade"), None, Some("feature-set-cannot-be-removed")),
        ] {
            let report = transition(&select(from), &select(to));
            assert_eq!(ids(&report).first().copied(), expected, "{from:?} -> {to:?}");
            let only_warns = expected.is_none_or(|id| id == "feature-set-no-way-back");
            assert_eq!(report.is_allowed(), only_warns, "{from:?} -> {to:?}");
        }
    }

    #[test]
    fn single_features_must_agree_with_each_other_and_with_the_set() {
        let custom = select(Some("CustomNoUpgrade"));
        assert_eq!(ids(&check(&custom)), ["feature-set-custom-without-features"]);
        let lists = json!({ "enabled": ["A", "A", "B", ""], "disabled": ["B"] });
        let report =
            check(&spec(json!({ "featureSet": "CustomNoUpgrade", "customNoUpgrade": lists })));
        let expected = ["feature-named-twice", "feature-empty-name", "feature-on-and-off"];
        assert_eq!(ids(&report), expected);
        let path = report.findings[2].path.to_string();
        assert_eq!(path, "spec.configuration.featureGate.customNoUpgrade.disabled[0]");
        let ignored = spec(json!({ "customNoUpgrade": { "enabled": ["A"] } }));
        assert_eq!(ids(&check(&ignored)), ["feature-set-custom-ignored"]);
    }
}
