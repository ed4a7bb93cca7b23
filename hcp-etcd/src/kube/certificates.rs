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
    ) -> Result<(String, Tls), KubeError> {
        let (client, ca) = match self {
            Self::Given(tls) => return Ok((String::new(), tls.clone())),
            Self::Secret { client, ca } => (client, ca.as_ref().unwrap_or(client)),
        };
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
        let stem = identity.stem_of_key();
        let certificate = identity.get(&format!("{stem}.crt"))?;
        let tls =
            Tls::from_pem(authority.get(CA)?, certificate, identity.get(&format!("{stem}.key"))?);
        let tls = tls.map_err(|error| KubeError::Unsuitable {
            object: identity.object.clone(),
            problem: format!("cannot be used with the CA in {}: {error}", authority.object),
        })?;
        Ok((format!("{}/{}", identity.version, authority.version), tls))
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

    fn get(&self, key: &str) -> Result<&[u8], KubeError> {
        self.content.get(key).map(Vec::as_slice).ok_or_else(|| KubeError::Unsuitable {
            object: self.object.clone(),
            problem: format!("lacks the key {key}; name an object that has it"),
        })
    }
}
