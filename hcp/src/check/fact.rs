//! The results of a check that are not mistakes.

use std::fmt;

use hcp_core::Printable;
use hcp_core::oauth::Login;
use hcp_core::version::Minor;
use serde::Serialize;

/// An answer that needs no action. Prints one line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "fact", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Fact {
    /// The way in which people log in to a live cluster.
    #[non_exhaustive]
    Login {
        /// Kind, namespace and name of the cluster.
        object: String,
        /// The way.
        login: Login,
    },
    /// The URL to register with an identity provider.
    #[non_exhaustive]
    RedirectUrl {
        /// Kind, namespace and name of the cluster.
        object: String,
        /// The name of the provider.
        provider: String,
        /// `None` without `status.oauthCallbackURLTemplate`, or if the name is not valid.
        url: Option<String>,
    },
    /// The `TuneD` profile of a pool.
    #[non_exhaustive]
    Profile {
        /// Kind, namespace and name of the pool.
        object: String,
        /// The profile of all nodes that no rule with labels selects.
        profile: String,
        /// The profiles that rules with labels give to some nodes instead.
        by_label: Vec<String>,
    },
    /// The number of nodes that run their `TuneD` profile.
    #[non_exhaustive]
    Applied {
        /// Kind, namespace and name of the pool.
        object: String,
        /// The nodes that have applied the right profile without errors.
        applied: usize,
        /// All nodes of the pool.
        nodes: usize,
    },
    /// The SR-IOV operator and all its pods are ready.
    SriovReady,
    /// The number of clusters that an operator supports, together with their pools.
    #[non_exhaustive]
    Support {
        /// The version of the operator.
        operator: Minor,
        /// The clusters that could be read, and have no refusal.
        supported: usize,
        /// All clusters.
        clusters: usize,
    },
    /// The hosted cluster has the feature set that its `HostedCluster` asks for.
    #[non_exhaustive]
    FeatureSet {
        /// The name of the set.
        name: String,
    },
    /// The cluster has joined its hub, and is available there.
    #[non_exhaustive]
    Imported {
        /// The name of the `ManagedCluster`.
        name: String,
    },
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = match self {
            Self::Login { object, login } => match login {
                Login::Kubeadmin => {
                    format!(
                        "{object}: kubeadmin is the only user; it is removed as soon as oauth is set"
                    )
                }
                Login::ExternalOidc => format!("{object}: external OIDC replaces the OAuth server"),
                _ => format!(
                    "{object}: users log in through the cluster's identity providers; \
                    there is no kubeadmin"
                ),
            },
            Self::RedirectUrl { object, provider, url } => {
                let unknown = "unknown; this identity provider's URL is made from its name, which \
                    must be valid, and from the HostedCluster's status.oauthCallbackURLTemplate, \
                    which HyperShift sets once the cluster runs; to see the URL, check the \
                    running cluster";
                let url = url.as_deref().unwrap_or(unknown);
                format!("{object}: redirect URL of {provider}: {url}")
            }
            Self::Profile { object, profile, by_label } if by_label.is_empty() => {
                format!("{object}: gets the TuneD profile {profile}")
            }
            Self::Profile { object, profile, by_label } => {
                let others = by_label.join(", ");
                format!(
                    "{object}: gets the TuneD profile {profile}; nodes that match the labels of a \
                     recommend rule get one of these instead: {others}"
                )
            }
            Self::Applied { object, applied, nodes } => {
                format!("{object}: {applied} of {nodes} nodes have applied their profile")
            }
            Self::FeatureSet { name } => format!(
                "the hosted cluster has the feature set {name}, as its HostedCluster specifies"
            ),
            Self::Imported { name } => {
                format!("ManagedCluster {name} has joined, and is available")
            }
            Self::SriovReady => "the SR-IOV operator is ready".to_owned(),
            Self::Support { operator, supported, clusters } => {
                format!("operator {operator} supports {supported} of {clusters} clusters")
            }
        };
        Printable::new(&line).fmt(f)
    }
}
