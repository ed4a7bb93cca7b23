//! The certificates with which the endpoints of a control plane are scraped.

use std::collections::BTreeMap;

use hcp_metrics::monitors::{KeySelector, TlsConfig};
use hcp_metrics::proxy::TargetTls;

use super::Cause;

/// The only ConfigMaps and Secrets that are read, whatever a monitor names.
pub(super) const AUTHORITIES: [&str; 2] = ["root-ca", "etcd-ca"];
pub(super) const IDENTITIES: [&str; 2] = ["metrics-client", "etcd-metrics-client-tls"];

/// The data of these objects, by `NAME/KEY`.
#[derive(Default)]
pub(super) struct Certificates {
    pub(super) config_maps: BTreeMap<String, Vec<u8>>,
    pub(super) secrets: BTreeMap<String, Vec<u8>>,
}

impl Certificates {
    pub(super) fn tls(&self, config: &TlsConfig) -> Result<TargetTls, Cause> {
        let ca = config.ca.as_ref().and_then(|ca| ca.config_map.as_ref());
        let ca = pick(&self.config_maps, "ConfigMap", AUTHORITIES, ca)?;
        let certificate = config.cert.as_ref().and_then(|cert| cert.secret.as_ref());
        let identity = match (certificate, config.key_secret.as_ref()) {
            (None, None) => None,
            (certificate, key) => Some([
                pick(&self.secrets, "Secret", IDENTITIES, certificate)?,
                pick(&self.secrets, "Secret", IDENTITIES, key)?,
            ]),
        };
        TargetTls::from_pem(ca, identity).map_err(|error| Cause::Certificate(error.to_string()))
    }
}

fn pick<'a>(
    data: &'a BTreeMap<String, Vec<u8>>,
    kind: &str,
    names: [&str; 2],
    wanted: Option<&KeySelector>,
) -> Result<(&'a str, &'a [u8]), Cause> {
    let Some(KeySelector { name, key, .. }) = wanted.filter(|one| names.contains(&&*one.name))
    else {
        let names = names.join(" or ");
        return Err(Cause::Certificate(format!("its tlsConfig must name the {kind} {names}")));
    };
    let found = data.get_key_value(&format!("{name}/{key}"));
    let missing = || Cause::Certificate(format!("there is no {kind} {name} with the key {key}"));
    found.map(|(name, text)| (name.as_str(), text.as_slice())).ok_or_else(missing)
}
