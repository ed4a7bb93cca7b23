//! The identity providers of a hosted cluster, and their validation.

mod check;
mod check_ldap;
mod check_providers;
mod compat;
mod document;
mod fields;
mod findings;
mod go_url;
mod kubeadmin;
mod ldap_filter;
mod ldap_url;
mod name_reference;
mod policy;
mod providers;
mod redirect;
mod references;
mod rule;
mod types;

pub use check::validate;
pub use compat::{IdpCondition, valid_idp_configuration};
pub use document::{OAuthDocument, OAuthDocumentError};
pub use kubeadmin::{AuthenticationType, KubeadminEffect, kubeadmin_effect};
pub use ldap_url::{LdapScheme, LdapScope, LdapUrl, LdapUrlError};
pub use name_reference::{ConfigMapNameReference, SecretNameReference};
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
