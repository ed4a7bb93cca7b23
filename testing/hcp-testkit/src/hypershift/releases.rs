//! [`Release`]: the releases of the played registry, and the ways in which they differ.

use serde_json::Value;

pub(super) const RELEASES: [Release; 5] = [
    Release("4.15.40"),
    Release("4.18.20"),
    Release("4.20.8"),
    Release("4.21.5"),
    Release("4.22.1"),
];
/// The first minor version that runs the programs of the HyperShift operator's own version.
const FIRST_CURRENT: u16 = 20;
/// The abilities of the control-plane-operator. The HyperShift operator reads them from the labels of its image.
const ABILITIES: [&str; 14] = [
    "control-plane-operator-applies-management-kas-network-policy-label",
    "control-plane-operator-creates-aws-sg",
    "control-plane-operator-manages-ignition-server",
    "control-plane-operator-manages.cluster-autoscaler",
    "control-plane-operator-manages.cluster-machine-approver",
    "control-plane-operator-manages.decompress-decode-config",
    "control-plane-operator-skips-haproxy",
    "control-plane-operator-subcommands",
    "control-plane-operator-supports-kas-custom-kubeconfig",
    "control-plane-operator.v2-isdefault",
    "control-plane-pki-operator-signs-csrs",
    "hosted-cluster-config-operator-reports-node-count",
    "ignition-server-healthz-handler",
    "restricted-psa",
];
/// The abilities that 4.15 lacks, each with its first minor version.
const LATER_ABILITIES: [(&str, u16); 3] = [
    ("hosted-cluster-config-operator-reports-node-count", 16),
    ("control-plane-operator-supports-kas-custom-kubeconfig", 19),
    ("control-plane-operator.v2-isdefault", 20),
];

/// A release by its version. Its image has the tag `VERSION-x86_64`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Release(pub(super) &'static str);

impl Release {
    pub(super) const NEWEST: Self = RELEASES[RELEASES.len() - 1];

    /// Returns 15 for `4.15.40`.
    pub(super) fn minor(self) -> u16 {
        self.0.split('.').nth(1).and_then(|minor| minor.parse().ok()).unwrap_or_default()
    }

    /// Returns the folder with its own programs, such as `4.15`. Current releases have none.
    pub(super) fn folder(self) -> Option<String> {
        (self.minor() < FIRST_CURRENT).then(|| format!("4.{}", self.minor()))
    }

    /// OpenShift 4.21 contains Kubernetes 1.34, and so on.
    pub(super) fn kubernetes(self) -> String {
        format!("1.{}.0", self.minor() + 13)
    }

    /// Returns the labels of the image of its control-plane-operator.
    pub(super) fn labels(self) -> Value {
        let is_later = |name: &str| {
            LATER_ABILITIES.iter().any(|(it, since)| *it == name && self.minor() < *since)
        };
        let names = ABILITIES.into_iter().filter(|name| !is_later(name));
        names.map(|name| (format!("io.openshift.hypershift.{name}"), "true")).collect()
    }
}
