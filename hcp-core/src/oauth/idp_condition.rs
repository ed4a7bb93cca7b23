//! The condition that `HyperShift` reports about identity providers.

use std::collections::BTreeSet;

use super::types::{IdentityProvider, IdentityProviderType, OAuthSpec};

/// The content of the condition `ValidIDPConfiguration` of a `HostedCluster`.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct IdpCondition {
    /// One error for each provider that `HyperShift` drops.
    pub errors: Vec<String>,
    /// The indices of the `OpenID` providers. `HyperShift` also connects to their issuers, and can report more errors.
    pub asked: Vec<usize>,
}

impl IdpCondition {
    /// Returns the expected reason: `IDPConfigurationValid` or `IDPConfigurationError`.
    #[must_use]
    pub fn reason(&self) -> &'static str {
        if self.errors.is_empty() { "IDPConfigurationValid" } else { "IDPConfigurationError" }
    }

    /// Joins the errors like Kubernetes' `errors.NewAggregate`: `[a, b]`.
    #[must_use]
    pub fn aggregate(&self) -> String {
        let mut seen = BTreeSet::new();
        let distinct: Vec<_> =
            self.errors.iter().map(String::as_str).filter(|error| seen.insert(*error)).collect();
        match distinct.as_slice() {
            [] => String::new(),
            [one] => (*one).to_owned(),
            many => format!("[{}]", many.join(", ")),
        }
    }
}

/// Returns the condition that `HyperShift` reports. It only covers unknown types and missing settings. Use [`validate`](super::validate) to find
/// all problems.
///
/// Source: `HyperShift`, `ConvertIdentityProviders` of the control plane operator.
#[must_use]
pub fn valid_idp_configuration(spec: &OAuthSpec) -> IdpCondition {
    let mut condition = IdpCondition { errors: Vec::new(), asked: Vec::new() };
    for (index, provider) in spec.providers().iter().enumerate() {
        let kind = provider.kind.as_ref().map(IdentityProviderType::as_str).unwrap_or_default();
        let error = match used_member(provider) {
            None => format!("the identity provider type '{kind}' is not supported"),
            Some(false) => format!("type {kind} was specified, but its configuration is missing"),
            Some(true) => {
                if provider.open_id.is_some() && kind == "OpenID" {
                    condition.asked.push(index);
                }
                continue;
            }
        };
        let name = provider.name.as_deref().unwrap_or_default();
        condition.errors.push(format!("failed to apply IDP {name} config: {error}"));
    }
    condition
}

/// Returns `true` if the settings for the type are present, or `None` if the type does not exist.
fn used_member(provider: &IdentityProvider) -> Option<bool> {
    Some(match provider.kind.as_ref()? {
        IdentityProviderType::BasicAuth => provider.basic_auth.is_some(),
        IdentityProviderType::GitHub => provider.github.is_some(),
        IdentityProviderType::GitLab => provider.gitlab.is_some(),
        IdentityProviderType::Google => provider.google.is_some(),
        IdentityProviderType::Htpasswd => provider.htpasswd.is_some(),
        IdentityProviderType::Keystone => provider.keystone.is_some(),
        IdentityProviderType::Ldap => provider.ldap.is_some(),
        IdentityProviderType::OpenId => provider.open_id.is_some(),
        IdentityProviderType::RequestHeader => provider.request_header.is_some(),
        IdentityProviderType::Other(_) => return None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn it_reports_types_and_members_and_nothing_else() {
        let spec: OAuthSpec = serde_json::from_value(json!({"identityProviders": [
            {"name": "a", "type": "oidc"},
            {"name": "b", "type": "OpenID"},
            {"name": "b", "type": "OpenID"},
            {"name": "c/d", "type": "OpenID", "openID": {}},
            {"name": "e", "type": "LDAP", "ldap": {"url": "nonsense"}},
        ]}))
        .unwrap();
        let condition = valid_idp_configuration(&spec);
        assert_eq!(condition.asked, [3]);
        assert_eq!(condition.errors.len(), 3);
        assert_eq!(condition.reason(), "IDPConfigurationError");
        assert_eq!(
            condition.aggregate(),
            "[failed to apply IDP a config: the identity provider type 'oidc' is not supported, \
             failed to apply IDP b config: type OpenID was specified, but its configuration is missing]"
        );
        let condition = valid_idp_configuration(&OAuthSpec::default());
        assert_eq!(
            (condition.reason(), condition.aggregate().as_str()),
            ("IDPConfigurationValid", "")
        );
    }
}
