//! Credentials for registries.

use std::collections::BTreeMap;
use std::fmt;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use oci_client::secrets::RegistryAuth;
use serde::Deserialize;

use super::ImageRef;

/// The credentials in a pull secret.
#[derive(Clone, Default)]
pub struct PullSecret(BTreeMap<String, RegistryAuth>);

/// A pull secret that is not valid. The error never shows a credential.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PullSecretError {
    /// The content is not valid JSON, or has no `auths`.
    #[error(
        "the pull secret is not valid; use the base64-decoded value of the Secret's key \
         .dockerconfigjson, which is JSON of the form {{\"auths\": ...}}"
    )]
    Format,
    /// A credential is not valid.
    #[error("auths[{registry:?}].auth is not the base64 form of user:password")]
    Credential {
        /// The registry or repository of the credential.
        registry: String,
    },
}

#[derive(Deserialize)]
struct Document {
    auths: BTreeMap<String, Entry>,
}

#[derive(Deserialize)]
struct Entry {
    auth: Option<String>,
    username: Option<String>,
    password: Option<String>,
}

impl PullSecret {
    /// Parses the content of the key `.dockerconfigjson`, as Kubernetes does.
    ///
    /// A key may be a URL, or have `*` in its host. An entry has `auth`, or `username` and `password`. Empty entries are ignored.
    ///
    /// # Errors
    ///
    /// Returns an error if the content or one of the credentials is not valid.
    pub fn parse(dockerconfigjson: &[u8]) -> Result<Self, PullSecretError> {
        let document: Document =
            serde_json::from_slice(dockerconfigjson).map_err(|_| PullSecretError::Format)?;
        let mut credentials = BTreeMap::new();
        for (registry, entry) in document.auths {
            let (user, password) = match entry.auth.as_deref() {
                None | Some("") => {
                    (entry.username.unwrap_or_default(), entry.password.unwrap_or_default())
                }
                Some(auth) => decode(auth)
                    .ok_or_else(|| PullSecretError::Credential { registry: registry.clone() })?,
            };
            if !user.is_empty() || !password.is_empty() {
                let (place, credential) = (place(&registry), RegistryAuth::Basic(user, password));
                // A key that is not a URL wins.
                if place == registry || !credentials.contains_key(&place) {
                    credentials.insert(place, credential);
                }
            }
        }
        Ok(Self(credentials))
    }

    /// Returns the credential for an image. The longest matching entry counts, as for container runtimes.
    pub(super) fn credential(&self, image: &ImageRef) -> RegistryAuth {
        let matching = self.0.iter().filter(|(place, _)| covers(place, image));
        let longest = matching.max_by_key(|(place, _)| (!place.contains('*'), place.len()));
        longest.map_or(RegistryAuth::Anonymous, |(_, credential)| credential.clone())
    }
}

fn decode(auth: &str) -> Option<(String, String)> {
    let bytes =
        BASE64_STANDARD_NO_PAD.decode(auth.replace(['\r', '\n'], "").trim_end_matches('=')).ok()?;
    let (user, password) = str::from_utf8(&bytes).ok()?.split_once(':')?;
    Some((user.to_owned(), password.to_owned()))
}

/// Returns the registry or the repository that a key names. Source: Kubernetes, `BasicDockerKeyring.Add`.
fn place(key: &str) -> String {
    let key = key.trim_start_matches("https://").trim_start_matches("http://");
    let (host, path) = key.split_once('/').unwrap_or((key, ""));
    let path = path.strip_prefix("v1/").or_else(|| path.strip_prefix("v2/")).unwrap_or(path);
    format!("{host}/{path}").trim_end_matches('/').to_owned()
}

/// Returns `true` if the image is in this place. A `*` matches within one label of the host, and never a port.
fn covers(place: &str, image: &ImageRef) -> bool {
    let (host, path) = place.split_at(place.find('/').unwrap_or(place.len()));
    let name = image.to_string();
    let registry = name.split('/').next().unwrap_or_default();
    let fits = |(pattern, label): (&str, &str)| match pattern.split_once('*') {
        Some((start, end)) => {
            let middle = label.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
            middle.is_some_and(|middle| !middle.contains(':'))
        }
        None => pattern == label,
    };
    let (patterns, labels) = (host.split('.'), registry.split('.'));
    let is_host =
        patterns.clone().count() == labels.clone().count() && patterns.zip(labels).all(fits);
    let is_docker_hub = (host, registry) == ("index.docker.io", "docker.io");
    (is_host || is_docker_hub) && image.moved(&format!("{registry}{path}"), "").is_some()
}

impl fmt::Debug for PullSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use base64::prelude::BASE64_STANDARD;
    use serde_json::json;

    use super::*;

    #[test]
    fn keys_and_entries_have_the_forms_that_kubernetes_reads() {
        for (key, image, is_used) in [
            ("https://quay.io", "quay.io/a", true),
            ("http://quay.io:8443/v2/", "quay.io:8443/a", true),
            ("https://quay.io/v2/team/", "quay.io/team/a", true),
            ("https://quay.io/v2/team", "quay.io/other/a", false),
            ("https://index.docker.io/v1/", "docker.io/library/a", true),
            ("https://quay.io", "quay.io.example.com/a", false),
            ("*.example.com", "eu.example.com/a", true),
            ("*.example.com", "a.eu.example.com/a", false),
            ("example.*", "example.com:8443/a", false),
        ] {
            for entry in [
                json!({ "auth": "dTpw\ndw==", "username": "other" }),
                json!({ "auth": "dTpwdw" }),
                json!({ "auth": "", "username": "u", "password": "pw" }),
            ] {
                let text =
                    json!({ "auths": { key: entry, "empty.io": { "auth": "" } } }).to_string();
                let found =
                    PullSecret::parse(text.as_bytes()).unwrap().credential(&image.parse().unwrap());
                assert_eq!(
                    found == RegistryAuth::Basic("u".into(), "pw".into()),
                    is_used,
                    "{text} {image}"
                );
            }
        }
    }

    #[test]
    fn the_longest_entry_counts_and_no_credential_is_shown() {
        let auth = |text: &str| json!({ "auth": BASE64_STANDARD.encode(text) });
        let parse = |auths| PullSecret::parse(json!({ "auths": auths }).to_string().as_bytes());
        let secret = parse(json!({
            "quay.io": auth("wide:hunter2"), "quay.io/team": auth("team:hunter2"), "c.io": {},
        }));
        let secret = secret.unwrap();
        for (image, user) in [
            ("quay.io/teams/a", Some("wide")),
            ("quay.io/team/a:1", Some("team")),
            ("quay.io:8443/a", None),
            ("c.io/a", None),
        ] {
            let found = match secret.credential(&image.parse().unwrap()) {
                RegistryAuth::Basic(user, _) => Some(user),
                _ => None,
            };
            assert_eq!(found.as_deref(), user, "{image}");
        }
        assert_eq!(format!("{secret:?}"), r#"{"quay.io", "quay.io/team"}"#);
        let error = parse(json!({ "quay.io": { "auth": "hunter2!" } })).unwrap_err();
        assert_eq!(
            error.to_string(),
            r#"auths["quay.io"].auth is not the base64 form of user:password"#
        );
        assert_eq!(PullSecret::parse(b"{}").unwrap_err(), PullSecretError::Format);
    }
}
