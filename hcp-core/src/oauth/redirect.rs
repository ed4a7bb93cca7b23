//! The redirect URL of an identity provider.

use super::go_url::{GoUrl, percent_encode};

/// The placeholder in `status.oauthCallbackURLTemplate`.
const NAME: &str = "[identity-provider-name]";

/// A redirect URL that cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RedirectError {
    /// The template has no placeholder for the name.
    #[error(
        "the template \"{0}\" does not contain {NAME}; use status.oauthCallbackURLTemplate of \
        the HostedCluster as the template"
    )]
    NoPlace(String),
    /// The result is not a valid URL.
    #[error(
        "\"{text}\" is not valid: {why}; use status.oauthCallbackURLTemplate of the HostedCluster"
    )]
    NotAUrl {
        /// The URL, with the placeholder.
        text: String,
        /// The problem.
        why: &'static str,
    },
    /// The name of the provider is not valid.
    #[error("\"{0}\" is not a valid name for a provider; use letters, digits and dashes")]
    Name(String),
}

/// The location of the OAuth server.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RedirectBase {
    /// The `status.oauthCallbackURLTemplate` of a `HostedCluster`.
    Template(String),
    /// The host and the port of the OAuth server of a hosted cluster.
    Host {
        /// The host, without scheme.
        host: String,
        /// The port, usually 443.
        port: u16,
    },
    /// A cluster that is not hosted.
    Standalone {
        /// The name of the cluster.
        cluster: String,
        /// The base domain.
        domain: String,
    },
}

/// Returns the URL to register with an identity provider (GitHub, GitLab, Google, `OpenID`).
///
/// Sources: `HyperShift`, `status.oauthCallbackURLTemplate`; openshift/oauth-server.
///
/// # Errors
///
/// Returns an error if the template or the name is not valid.
///
/// ```
/// use hcp_core::oauth::{RedirectBase, redirect_url};
///
/// let template = "https://oauth.prod.example.com:443/oauth2callback/[identity-provider-name]";
/// assert_eq!(
///     redirect_url(&RedirectBase::Template(template.to_owned()), "IAM")?,
///     "https://oauth.prod.example.com:443/oauth2callback/IAM",
/// );
/// # Ok::<(), hcp_core::oauth::RedirectError>(())
/// ```
pub fn redirect_url(base: &RedirectBase, provider: &str) -> Result<String, RedirectError> {
    if matches!(provider, "" | "." | "..") || provider.contains(['/', '%', ':']) {
        return Err(RedirectError::Name(provider.to_owned()));
    }
    let template = match base {
        RedirectBase::Template(template) => template.clone(),
        RedirectBase::Host { host, port } => format!("https://{host}:{port}/oauth2callback/{NAME}"),
        RedirectBase::Standalone { cluster, domain } => {
            format!("https://oauth-openshift.apps.{cluster}.{domain}/oauth2callback/{NAME}")
        }
    };
    let not_a_url = |why| RedirectError::NotAUrl { text: template.clone(), why };
    let Some((before, after)) = template.split_once(NAME) else {
        return Err(RedirectError::NoPlace(template));
    };
    let url = GoUrl::parse(before).map_err(not_a_url)?;
    match (url.scheme.as_str(), url.host, url.path) {
        ("https", "", _) => Err(not_a_url("the host is missing")),
        ("https", _, "") => Err(not_a_url("the path is missing")),
        ("https", host, _) if host.starts_with([':', '.']) || host.contains("..") => {
            Err(not_a_url("a part of the host is empty"))
        }
        ("https", ..) if !url.query.is_empty() || !url.fragment.is_empty() => {
            Err(not_a_url("the placeholder for the provider's name is not in the path"))
        }
        ("https", ..) => {
            Ok(format!("{before}{}{after}", percent_encode(provider, b"!$&'()*+,;=@")))
        }
        _ => Err(not_a_url("the scheme is not https")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn template(text: &str) -> RedirectBase {
        RedirectBase::Template(text.to_owned())
    }

    #[test]
    fn both_formats_end_with_the_escaped_name() {
        let host = RedirectBase::Host { host: "oauth.a.example.com".to_owned(), port: 443 };
        let standalone =
            RedirectBase::Standalone { cluster: "a".to_owned(), domain: "example.com".to_owned() };
        for (name, end) in
            [("IAM", "IAM"), ("my idp", "my%20idp"), ("a?b#c", "a%3Fb%23c"), ("ü", "%C3%BC")]
        {
            assert_eq!(
                redirect_url(&host, name).unwrap(),
                format!("https://oauth.a.example.com:443/oauth2callback/{end}")
            );
            assert_eq!(
                redirect_url(&standalone, name).unwrap(),
                format!("https://oauth-openshift.apps.a.example.com/oauth2callback/{end}")
            );
        }
    }

    #[test]
    fn what_gives_no_url_is_an_error() {
        let name = |name: &str| redirect_url(&template("https://a/[identity-provider-name]"), name);
        for bad in ["", ".", "..", "a/b", "a%b", "a:b"] {
            assert_eq!(name(bad), Err(RedirectError::Name(bad.to_owned())));
        }
        for bad in [
            "https://[identity-provider-name]",
            "http://a/[identity-provider-name]",
            "https:///[identity-provider-name]",
            "https://:443/oauth2callback/[identity-provider-name]",
            "https://a b/[identity-provider-name]",
            "https://a/?b=[identity-provider-name]",
            "[identity-provider-name]",
            "https://a/#b[identity-provider-name]",
        ] {
            let error = redirect_url(&template(bad), "IAM").unwrap_err();
            assert!(matches!(error, RedirectError::NotAUrl { .. }), "{bad}: {error}");
        }
        let error = redirect_url(&template("https://a/oauth2callback/<idp>"), "IAM").unwrap_err();
        assert!(matches!(error, RedirectError::NoPlace(_)));
        let empty = RedirectBase::Standalone { cluster: String::new(), domain: "a".to_owned() };
        assert!(redirect_url(&empty, "IAM").is_err());
    }
}
