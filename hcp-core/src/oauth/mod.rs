//! The identity providers of a hosted cluster, and their validation.

mod check;
#[cfg(feature = "yaml")]
mod check_input;
mod check_ldap;
mod check_providers;
mod document;
mod fields;
mod findings;
mod go_url;
mod idp_condition;
mod kubeadmin;
mod ldap_filter;
mod ldap_url;
mod name_reference;
mod namespaces;
#[cfg(feature = "yaml")]
mod outcome;
mod policy;
mod providers;
mod redirect;
mod references;
mod rule;
mod types;

pub use check::validate;
#[cfg(feature = "yaml")]
pub use check_input::check_input;
pub use document::{OAuthDocument, OAuthDocumentError};
pub use idp_condition::{IdpCondition, valid_idp_configuration};
pub use kubeadmin::{AuthenticationType, KubeadminEffect, kubeadmin_effect};
pub use ldap_url::{LdapScheme, LdapScope, LdapUrl, LdapUrlError};
pub use name_reference::{ConfigMapNameReference, SecretNameReference};
#[cfg(feature = "yaml")]
pub use outcome::{Login, OAuthCheck, OAuthChecks};
pub use policy::Policy;
pub use providers::{
    BasicAuthIdentityProvider, GitHubIdentityProvider, GitLabIdentityProvider,
    GoogleIdentityProvider, HtpasswdIdentityProvider, KeystoneIdentityProvider,
    LdapAttributeMapping, LdapIdentityProvider, OpenIdClaims, OpenIdIdentityProvider,
    RequestHeaderIdentityProvider,
};
pub use redirect::{RedirectBase, RedirectError, redirect_url};
pub use references::{ObjectKind, References};
pub use rule::OAuthRule;
pub use types::{
    IdentityProvider, IdentityProviderType, MappingMethod, OAuthSpec, OAuthTemplates, TokenConfig,
};
