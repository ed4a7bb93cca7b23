//! The result of checking the OAuth configuration of objects.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::idp_condition::IdpCondition;
use super::rule::OAuthRule;
use crate::input::{InputError, Place};
use crate::{Printable, Report};

/// The result of [`check_input`](super::check_input).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct OAuthChecks {
    /// The objects that were checked, in the order of the input.
    pub objects: Vec<OAuthCheck>,
    /// The documents and objects that could not be checked.
    pub unreadable: Vec<InputError>,
}

/// The OAuth configuration of one object, checked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct OAuthCheck {
    /// Kind, namespace and name: `HostedCluster clusters/prod`.
    pub object: String,
    /// The place of the object.
    pub place: Place,
    /// The way in which people log in.
    pub login: Login,
    /// `false` if the input has no Secrets and ConfigMaps, so that references to them were not checked.
    pub has_references: bool,
    /// The mistakes. The object of each finding is its file and line.
    pub findings: Report<OAuthRule>,
    /// The condition that HyperShift will report, if it uses the configuration.
    pub condition: Option<IdpCondition>,
    /// The redirect URL of each provider. It is `None` without a usable template or name.
    pub redirect_urls: BTreeMap<String, Option<String>>,
}

/// The way in which people log in to a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Login {
    /// There is no OAuth configuration, so `kubeadmin` is the only user.
    Kubeadmin,
    /// The OAuth server uses the configuration. HyperShift removes `kubeadmin`.
    Providers,
    /// An external issuer replaces the OAuth server.
    ExternalOidc,
}

impl OAuthChecks {
    /// Returns `true` if everything was read, and no finding is a refusal.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.unreadable.is_empty() && self.objects.iter().all(|check| check.findings.is_allowed())
    }
}

impl fmt::Display for OAuthCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", Printable::new(&self.object))?;
        for finding in &self.findings.findings {
            let row = finding.row();
            writeln!(f, "  {:<8} {:<24} {} ({})", row.severity, row.rule, row.path, row.object)?;
            writeln!(f, "           {}\n           -> {}", row.message, row.remedy)?;
        }
        if let Some(condition) = &self.condition {
            writeln!(f, "  findings: {}", self.findings.findings.len())?;
            if !self.has_references {
                writeln!(f, "  not checked: Secrets and ConfigMaps, because the input has none")?;
            }
            let colon = if condition.errors.is_empty() { "" } else { ": " };
            writeln!(
                f,
                "  HyperShift is expected to report {}{colon}{}",
                condition.reason(),
                Printable::new(&condition.aggregate())
            )?;
        }
        let login = match self.login {
            Login::Kubeadmin => "no OAuth configuration: kubeadmin is the only user",
            Login::Providers => "kubeadmin is removed by HyperShift, because oauth is set",
            Login::ExternalOidc => "external OIDC: no OAuth server and no kubeadmin",
        };
        writeln!(f, "  {login}")?;
        for (provider, url) in &self.redirect_urls {
            let url = url.as_deref().unwrap_or(
                "unknown; it needs status.oauthCallbackURLTemplate and a valid provider name",
            );
            writeln!(f, "  redirect URL of {}: {}", Printable::new(provider), Printable::new(url))?;
        }
        Ok(())
    }
}
