//! The feature set of a cluster, and a change of it.

use hcp_core::features::{FeatureGateSpec, FeatureRule, FeatureSet, transition};
use hcp_core::input::InputRule;
use hcp_core::{Finding, JsonPath};
use serde::Deserialize as _;
use serde_json::Value;

use super::{Checks, Outcome};

const SUBJECT: &str = "feature sets";
const FIELD: &str = "spec.configuration.featureGate.featureSet";

impl Checks {
    /// `live` is the cluster before the change, if that is known.
    pub(super) fn feature_set(
        &mut self,
        place: &str,
        cluster: &Value,
        live: Option<&Value>,
    ) -> Outcome {
        if let Some(path) = misplaced(&cluster["spec"], &JsonPath::fields("spec")) {
            let rule = InputRule::Misplaced { belongs: FIELD };
            self.add(SUBJECT, [Finding::refusal(path, rule).of(place)]);
        }
        let read = |cluster: &Value| {
            Option::<FeatureGateSpec>::deserialize(&cluster["spec"]["configuration"]["featureGate"])
                .map_err(|error| {
                    format!("{place}: correct spec.configuration.featureGate: {error}")
                })
        };
        let after = read(cluster)?;
        let before = live.map(read).transpose()?.flatten();
        if after.is_none() && before.is_none() {
            return Ok(());
        }
        let after = after.unwrap_or_default();
        // A set that stays is compared with the default one, so that its limits are named too.
        let before = before.filter(|before| before.feature_set != after.feature_set);
        let mut findings = transition(&before.unwrap_or_default(), &after).findings;
        if !after.feature_set.as_ref().is_none_or(FeatureSet::is_known) {
            findings.retain(|finding| !matches!(finding.rule, FeatureRule::NoWayBack { .. }));
        }
        self.add(SUBJECT, findings.into_iter().map(|finding| finding.of(place)));
        Ok(())
    }
}

/// Finds a feature set where nothing reads it.
fn misplaced(value: &Value, path: &JsonPath) -> Option<JsonPath> {
    let mut fields = value.as_object()?.iter();
    fields.find_map(|(key, value)| {
        let path = path.field(key);
        match &**key {
            "labels" | "nodeSelector" => None,
            key if key.eq_ignore_ascii_case("featureSet") => {
                (path != JsonPath::fields(FIELD)).then_some(path)
            }
            _ => misplaced(value, &path),
        }
    })
}
