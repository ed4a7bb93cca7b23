//! The configuration of the OAuth server: `spec.configuration.oauth`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::name_reference::SecretNameReference;
use super::providers::{
    BasicAuthIdentityProvider, GitHubIdentityProvider, GitLabIdentityProvider,
    GoogleIdentityProvider, HtpasswdIdentityProvider, KeystoneIdentityProvider,
    LdapIdentityProvider, OpenIdIdentityProvider, RequestHeaderIdentityProvider,
};

string_enum! {
    /// The type of an identity provider.
    ///
    /// The API server accepts every text.
    pub enum IdentityProviderType {
        /// A server with HTTP basic authentication.
        BasicAuth = "BasicAuth",
        /// GitHub, or GitHub Enterprise.
        GitHub = "GitHub",
        /// GitLab.
        GitLab = "GitLab",
        /// Google.
        Google = "Google",
        /// A file in the format of `htpasswd`.
        Htpasswd = "HTPasswd",
        /// Keystone of `OpenStack`, version 3.
        Keystone = "Keystone",
        /// An LDAP directory.
        Ldap = "LDAP",
        /// `OpenID` Connect.
        OpenId = "OpenID",
        /// A proxy that authenticates users.
        RequestHeader = "RequestHeader",
    }
}

string_enum! {
    /// The way to find the user of an identity, by default [`Claim`](Self::Claim).
    pub enum MappingMethod {
        /// Creates the user. The login fails if another identity has the user.
        Claim = "claim",
        /// Uses an existing mapping of the identity to a user.
        Lookup = "lookup",
        /// Creates the user, or adds the identity to an existing user.
        Add = "add",
    }
}

/// The configuration of the OAuth server of a hosted cluster.
///
/// Use [`validate`](super::validate) to find problems.
///
/// Source: openshift/api, `config/v1`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct OAuthSpec {
    /// The identity providers, in the order of the login page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity_providers: Option<Vec<IdentityProvider>>,
    /// The lifetime of tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token_config: Option<TokenConfig>,
    /// Custom pages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub templates: Option<OAuthTemplates>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: BTreeMap<String, Value>,
}

/// An identity provider, with the settings for its type.
///
/// Source: openshift/api, `config/v1`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct IdentityProvider {
    /// The name. It is part of identities and of the redirect URL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The way to find the user of an identity.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub mapping_method: Option<MappingMethod>,
    /// The type.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub kind: Option<IdentityProviderType>,
    /// For [`BasicAuth`](IdentityProviderType::BasicAuth).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub basic_auth: Option<BasicAuthIdentityProvider>,
    /// For [`GitHub`](IdentityProviderType::GitHub).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub github: Option<GitHubIdentityProvider>,
    /// For [`GitLab`](IdentityProviderType::GitLab).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gitlab: Option<GitLabIdentityProvider>,
    /// For [`Google`](IdentityProviderType::Google).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub google: Option<GoogleIdentityProvider>,
    /// For [`Htpasswd`](IdentityProviderType::Htpasswd).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub htpasswd: Option<HtpasswdIdentityProvider>,
    /// For [`Keystone`](IdentityProviderType::Keystone).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keystone: Option<KeystoneIdentityProvider>,
    /// For [`Ldap`](IdentityProviderType::Ldap).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ldap: Option<LdapIdentityProvider>,
    /// For [`OpenId`](IdentityProviderType::OpenId).
    #[serde(rename = "openID", skip_serializing_if = "Option::is_none")]
    pub open_id: Option<OpenIdIdentityProvider>,
    /// For [`RequestHeader`](IdentityProviderType::RequestHeader).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_header: Option<RequestHeaderIdentityProvider>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: BTreeMap<String, Value>,
}

/// The lifetime of tokens.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct TokenConfig {
    /// The lifetime of an access token in seconds. The default is 86,400 (one day), also for 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_token_max_age_seconds: Option<i32>,
    /// Not used any more.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_token_inactivity_timeout_seconds: Option<i32>,
    /// The lifetime of an unused token as a Go duration, at least `5m`. By default, unused tokens do not end earlier.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_token_inactivity_timeout: Option<String>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: BTreeMap<String, Value>,
}

/// Custom pages, each a Go template in a Secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[non_exhaustive]
pub struct OAuthTemplates {
    /// The login page (key `login.html`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub login: Option<SecretNameReference>,
    /// The list of providers (key `providers.html`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provider_selection: Option<SecretNameReference>,
    /// The error page (key `errors.html`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<SecretNameReference>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: BTreeMap<String, Value>,
}

impl OAuthSpec {
    /// Returns the identity providers.
    #[must_use]
    pub fn providers(&self) -> &[IdentityProvider] {
        self.identity_providers.as_deref().unwrap_or_default()
    }
}

impl IdentityProviderType {
    /// Returns the name of the field with the settings for this type, or `None` for an unknown type.
    #[must_use]
    pub const fn member(&self) -> Option<&'static str> {
        Some(match self {
            Self::BasicAuth => "basicAuth",
            Self::GitHub => "github",
            Self::GitLab => "gitlab",
            Self::Google => "google",
            Self::Htpasswd => "htpasswd",
            Self::Keystone => "keystone",
            Self::Ldap => "ldap",
            Self::OpenId => "openID",
            Self::RequestHeader => "requestHeader",
            Self::Other(_) => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn reading_and_writing_changes_nothing_not_even_what_is_not_known() {
        for value in [
            json!({}),
            json!({"identityProviders": [], "tokenConfig": {}, "templates": {}, "new": [1, {"a": null}]}),
            json!({
                "identityProviders": [
                    {"name": "", "type": "oidc", "mappingMethod": "generate", "claims": {"x": 1}},
                    {"type": "LDAP", "ldap": {"url": "", "bindDN": "", "insecure": false, "ca": {"name": ""}}},
                    {"openID": {"issuer": "https://a", "extraScopes": [], "clientID": "b", "clientSecret": {"key": "c"}}},
                    {"requestHeader": {"loginURL": "a", "challengeURL": "b", "headers": [""]}},
                ],
                "tokenConfig": {"accessTokenMaxAgeSeconds": 0, "accessTokenInactivityTimeout": "x"},
                "templates": {"providerSelection": {"name": "a", "namespace": "b"}},
            }),
        ] {
            let spec: OAuthSpec = serde_json::from_value(value.clone()).unwrap();
            assert_eq!(serde_json::to_value(&spec).unwrap(), value);
        }
    }

    #[test]
    fn every_member_is_the_field_that_its_type_names() {
        for text in IdentityProviderType::KNOWN {
            let member = IdentityProviderType::from(*text).member().unwrap();
            assert_eq!(member.to_lowercase(), text.to_lowercase());
            let value = json!({ member: {} });
            let provider: IdentityProvider = serde_json::from_value(value.clone()).unwrap();
            assert_eq!(provider.other.get(member), None::<&Value>);
            assert_eq!(serde_json::to_value(&provider).unwrap(), value);
        }
        assert_eq!(IdentityProviderType::from("oidc").member(), None);
    }

    #[test]
    fn the_schema_requires_names_of_references_and_nothing_else() {
        let schema = serde_json::to_value(schemars::schema_for!(OAuthSpec)).unwrap();
        let definitions = schema["$defs"].as_object().unwrap();
        for (name, definition) in definitions {
            let required = definition.get("required").cloned().unwrap_or_else(|| json!([]));
            let wanted = if name.ends_with("Reference") { json!(["name"]) } else { json!([]) };
            assert_eq!(required, wanted, "{name}");
            assert_eq!(definition.get("additionalProperties"), None, "{name}");
            assert_eq!(definition["properties"].get("other"), None, "{name}");
        }
        let provider = &definitions["IdentityProvider"]["properties"];
        assert_eq!(provider["type"].get("enum"), None);
        assert_eq!(provider["mappingMethod"].get("enum"), None);
    }
}
