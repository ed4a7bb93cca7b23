//! [`Certificates`]: the place of a client's certificate for the members of a `StatefulSet`.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::{Api, Client, ResourceExt as _};

use crate::grpc::Tls;

use super::discovery::{KubeError, answer};

const CA: &str = "ca.crt";

/// The certificates with which a client reaches the members.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub enum Certificates {
    /// Objects in the namespace of the members. They are read again every five minutes.
    Secret {
        /// The Secret with `tls.key` and `tls.crt`, or with one other pair `NAME.key`, `NAME.crt`.
        client: String,
        /// The Secret or ConfigMap with `ca.crt`. `None` if the first Secret has that key.
        ca: Option<String>,
    },
    /// Certificates that you have read yourself.
    Given(Tls),
    /// The same as [`Secret`](Self::Secret), for objects whose keys have other names.
    SecretWithKeys {
        /// The Secret with the client's certificate and private key.
        client: String,
        /// The Secret or ConfigMap with the CA. `None` if the first Secret has it.
        ca: Option<String>,
        /// The names of the keys in these objects.
        keys: SecretKeys,
    },
    /// No certificates, for a `StatefulSet` whose client URLs all begin with `http://`.
    None,
}

/// The names under which a Secret holds its certificates. `None` means the usual name.
///
/// ```
/// use hcp_etcd::kube::{Certificates, SecretKeys};
///
/// let mut keys = SecretKeys::default();
/// keys.ca = Some("etcd-ca.crt".into());
/// keys.certificate = Some("apiserver-etcd-client.crt".into());
/// let certificates = Certificates::SecretWithKeys { client: "dev-certs".into(), ca: None, keys };
/// ```
#[non_exhaustive]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SecretKeys {
    /// The CA. Default: `ca.crt`.
    pub ca: Option<String>,
    /// The client's certificate. Default: `NAME.crt` for the private key `NAME.key`.
    pub certificate: Option<String>,
    /// The client's private key. Default: `NAME.key` for the certificate `NAME.crt`, or else the
    /// only name that ends with `.key`, or else `tls.key`.
    pub private_key: Option<String>,
}

/// The keys of a Secret or a ConfigMap.
struct Files {
    /// The kind and the name of the object.
    object: String,
    version: String,
    content: BTreeMap<String, Vec<u8>>,
}

impl Certificates {
    /// Returns the version of the objects, and their certificates.
    pub(super) async fn read(
        &self,
        kube: &Client,
        namespace: &str,
    ) -> Result<(String, Option<Tls>), KubeError> {
        let (client, ca, keys) = match self {
            Self::None => return Ok((String::new(), None)),
            Self::Given(tls) => return Ok((String::new(), Some(tls.clone()))),
            Self::Secret { client, ca } => (client, ca, &SecretKeys::default()),
            Self::SecretWithKeys { client, ca, keys } => (client, ca, keys),
        };
        let ca = ca.as_ref().unwrap_or(client);
        let secrets: Api<Secret> = Api::namespaced(kube.clone(), namespace);
        let get = |name: &str| format!("get Secret {namespace}/{name}");
        let identity = Files::of_secret(answer(get(client), secrets.get(client)).await?);
        let authority = if let Some(secret) = answer(get(ca), secrets.get_opt(ca)).await? {
            Files::of_secret(secret)
        } else {
            let maps: Api<ConfigMap> = Api::namespaced(kube.clone(), namespace);
            let what = format!("get Secret or ConfigMap {namespace}/{ca}");
            Files::of_map(answer(what, maps.get(ca)).await?)
        };
        let [ca, certificate, private_key] = keys.pick(&authority, &identity)?;
        let tls = Tls::from_pem(ca, certificate, private_key);
        let tls = tls.map_err(|error| KubeError::Unsuitable {
            object: identity.object.clone(),
            problem: format!("cannot be used with the CA in {}: {error}", authority.object),
        })?;
        Ok((format!("{}/{}", identity.version, authority.version), Some(tls)))
    }
}

impl SecretKeys {
    /// Returns the CA, the certificate and the private key.
    fn pick<'a>(
        &self,
        authority: &'a Files,
        identity: &'a Files,
    ) -> Result<[&'a [u8]; 3], KubeError> {
        let of_certificate = self.certificate.as_ref().and_then(|name| name.strip_suffix(".crt"));
        let of_key = self.private_key.as_ref().and_then(|name| name.strip_suffix(".key"));
        let stem = of_certificate.or(of_key).unwrap_or_else(|| identity.stem_of_key());
        let certificate = self.certificate.clone().unwrap_or_else(|| format!("{stem}.crt"));
        let private_key = self.private_key.clone().unwrap_or_else(|| format!("{stem}.key"));
        Ok([
            authority.get(self.ca.as_deref().unwrap_or(CA), "CA")?,
            identity.get(&certificate, "client certificate")?,
            identity.get(&private_key, "private key")?,
        ])
    }
}

impl Files {
    fn of_secret(secret: Secret) -> Self {
        Self {
            object: format!("Secret {}", secret.name_any()),
            version: secret.resource_version().unwrap_or_default(),
            content: secret.data.into_iter().flatten().map(|(key, value)| (key, value.0)).collect(),
        }
    }

    fn of_map(map: ConfigMap) -> Self {
        Self {
            object: format!("ConfigMap {}", map.name_any()),
            version: map.resource_version().unwrap_or_default(),
            content: map.data.into_iter().flatten().map(|(key, text)| (key, text.into())).collect(),
        }
    }

    /// Returns the name of the only private key without its extension, or else `tls`.
    fn stem_of_key(&self) -> &str {
        let stems: Vec<_> =
            self.content.keys().filter_map(|key| key.strip_suffix(".key")).collect();
        if let [only] = stems.as_slice() { only } else { "tls" }
    }

    fn get(&self, key: &str, what: &str) -> Result<&[u8], KubeError> {
        self.content.get(key).map(Vec::as_slice).ok_or_else(|| KubeError::Unsuitable {
            object: self.object.clone(),
            problem: format!(
                "lacks the key {key}, and has only [{}]; specify which of these keys holds the \
                 {what} (option `tls-ca-name`, `tls-cert-name` or `tls-key-name`), or specify \
                 another object that holds the {what}",
                self.content.keys().cloned().collect::<Vec<_>>().join(", ")
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the chosen keys of a Secret in which each key holds its own name.
    fn pick(keys: &str, named: [&str; 3]) -> Result<String, KubeError> {
        let content = keys.split(' ').map(|key| (key.to_owned(), key.into())).collect();
        let secret = Files { object: "Secret a".into(), version: String::new(), content };
        let [ca, certificate, private_key] =
            named.map(|name| (!name.is_empty()).then(|| name.to_owned()));
        let picked = SecretKeys { ca, certificate, private_key }.pick(&secret, &secret)?;
        Ok(picked.map(String::from_utf8_lossy).join(" "))
    }

    #[test]
    fn named_keys_come_before_the_usual_ones() {
        let many = "ca.crt ca.key etcd-ca.crt etcd-ca.key api.crt api.key";
        for (keys, named, expected) in [
            ("ca.crt ca.key tls.crt tls.key", ["", "", ""], "ca.crt tls.crt tls.key"),
            ("ca.crt one.crt one.key", ["", "", ""], "ca.crt one.crt one.key"),
            (many, ["etcd-ca.crt", "api.crt", ""], "etcd-ca.crt api.crt api.key"),
            (many, ["etcd-ca.crt", "", "api.key"], "etcd-ca.crt api.crt api.key"),
            ("tls.crt tls.key", ["tls.crt", "", ""], "tls.crt tls.crt tls.key"),
            ("ca.crt cert.pem key.pem", ["", "cert.pem", "key.pem"], "ca.crt cert.pem key.pem"),
        ] {
            assert_eq!(pick(keys, named).unwrap(), expected);
        }
    }

    #[test]
    fn a_missing_key_is_reported_with_the_existing_ones() {
        assert_eq!(
            pick("ca.crt cert.pem", ["", "", ""]).unwrap_err().to_string(),
            "Secret a lacks the key tls.crt, and has only [ca.crt, cert.pem]; specify which of \
             these keys holds the client certificate (option `tls-ca-name`, `tls-cert-name` or \
             `tls-key-name`), or specify another object that holds the client certificate"
        );
    }
}
