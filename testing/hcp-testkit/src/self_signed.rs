//! Self-signed server certificates that are marked as a CA, as `openssl req -x509` writes them.

use std::path::{Path, PathBuf};

use rcgen::ExtendedKeyUsagePurpose::{Any, ClientAuth, ServerAuth};
use rcgen::{
    BasicConstraints, CertificateParams, CustomExtension, DnType, IsCa, KeyPair, date_time_ymd,
};

use crate::pki::write;
use crate::{Certificate, TestkitError};

type Change = fn(&mut CertificateParams);

/// The name of each case, whether a client must accept it, and its difference from the first one.
const CASES: [(&str, bool, Change); 11] = [
    ("usual", true, |_| {}),
    ("no-ca", true, |params| params.is_ca = IsCa::ExplicitNoCa),
    ("for-servers", true, |params| params.extended_key_usages = vec![ServerAuth]),
    ("for-anything", true, |params| params.extended_key_usages = vec![Any]),
    ("for-clients", false, |params| params.extended_key_usages = vec![ClientAuth]),
    ("expired", false, |params| params.not_after = date_time_ymd(2021, 1, 1)),
    ("not-yet-valid", false, |params| params.not_before = date_time_ymd(3000, 1, 1)),
    ("other-host", false, |params| params.subject_alt_names.truncate(1)),
    ("only-common-name", false, |params| params.subject_alt_names.clear()),
    ("unknown-extension", false, |params| {
        let mut extension = CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![5, 0]);
        extension.set_criticality(true);
        params.custom_extensions.push(extension);
    }),
    (REISSUED, false, |_| {}),
];
/// The case in which the client has a certificate with the same names, but another key.
const REISSUED: &str = "reissued";

/// The certificate of a server, and the file that its client takes for the CA.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct SelfSigned {
    /// The name of the case. A good certificate is for this host, and for loopback.
    pub name: &'static str,
    /// `true` if a client must accept the server.
    pub is_good: bool,
    /// The files of the server.
    pub server: Certificate,
    /// The file of the client.
    pub ca: PathBuf,
}

impl SelfSigned {
    /// Writes good certificates, and then one for each flaw.
    ///
    /// # Errors
    /// [`TestkitError`] if files cannot be written.
    pub fn all(dir: &Path) -> Result<Vec<Self>, TestkitError> {
        let mut all = Vec::new();
        for (name, is_good, change) in CASES {
            let hosts = ["other.example", "127.0.0.1", "localhost", name].map(str::to_owned);
            let mut params = CertificateParams::new(hosts)?;
            params.distinguished_name.push(DnType::CommonName, name);
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            change(&mut params);
            let server = issue(&params, &dir.join(name))?;
            let ca = if name == REISSUED {
                issue(&params, &dir.join("earlier"))?.cert
            } else {
                server.cert.clone()
            };
            all.push(Self { name, is_good, server, ca });
        }
        Ok(all)
    }
}

fn issue(params: &CertificateParams, stem: &Path) -> Result<Certificate, TestkitError> {
    let files = Certificate { cert: stem.with_extension("crt"), key: stem.with_extension("key") };
    let key = KeyPair::generate()?;
    write(&files.cert, params.self_signed(&key)?.pem().as_bytes(), 0o644)?;
    write(&files.key, key.serialize_pem().as_bytes(), 0o600)?;
    Ok(files)
}
