//! The setting that makes the HyperShift operator write dashboards.
//!
//! Sources: HyperShift, `hypershift-operator/main.go`; hypershift-addon-operator,
//! `buildOtherInstallFlags`.

use std::collections::BTreeMap;

use hcp_core::{Finding, JsonPath, Report};

use super::DashboardRule;

const FLAG: &str = "--monitoring-dashboards";
const TO_ADD: &str = "installFlagsToAdd";
const TO_REMOVE: &str = "installFlagsToRemove";

/// The setting that makes the HyperShift operator write dashboards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Setting {
    /// It writes one for each hosted cluster.
    On,
    /// The install flags ask for them, but the operator has not been installed anew.
    Pending,
    /// It writes none, and deletes none.
    Off,
}

impl Setting {
    /// The variable of the operator's container that decides.
    pub const VARIABLE: &'static str = "MONITORING_DASHBOARDS";
    /// The ConfigMap from which the multicluster engine takes the flags of `hypershift install`.
    pub const CONFIG_MAP: &'static str = "hypershift-operator-install-flags";
    /// The namespace of [`Self::CONFIG_MAP`] for the hub's own operator.
    pub const NAMESPACE: &'static str = "local-cluster";

    /// Reads the value of [`Self::VARIABLE`], and the `data` of [`Self::CONFIG_MAP`].
    #[must_use]
    pub fn of(variable: Option<&str>, install_flags: &BTreeMap<String, String>) -> Self {
        let is_asked =
            added(install_flags).any(|flag| matches!(flag.strip_prefix(FLAG), Some("" | "=true")));
        match variable {
            Some("1") => Self::On,
            _ if is_asked => Self::Pending,
            _ => Self::Off,
        }
    }
}

/// Checks the `data` of the ConfigMap [`Setting::CONFIG_MAP`]. Other flags are not checked.
pub fn check_install_flags(data: &BTreeMap<String, String>) -> Report<DashboardRule> {
    let path = |key: &str| JsonPath::fields("data").field(key);
    let mut findings = Vec::new();
    for key in data.keys().filter(|key| ![TO_ADD, TO_REMOVE].contains(&key.as_str())) {
        findings.push(Finding::warning(path(key), DashboardRule::FlagsKeyUnknown));
    }
    // The value of a flag may be a secret.
    for flag in added(data).filter_map(|flag| flag.split('=').next()) {
        let is_similar = flag.to_ascii_lowercase().contains("monitoring-dashboard")
            || (flag.starts_with('-') && flag.to_ascii_lowercase().contains("dashboard"));
        if is_similar && flag != FLAG {
            let rule = DashboardRule::FlagMisspelt { flag: flag.to_owned() };
            findings.push(Finding::refusal(path(TO_ADD), rule));
        }
    }
    findings.into()
}

fn added(data: &BTreeMap<String, String>) -> impl Iterator<Item = &str> {
    data.get(TO_ADD).into_iter().flat_map(|flags| flags.split_whitespace())
}
