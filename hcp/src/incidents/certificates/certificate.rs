//! [`Certificate`]: the dates and the identity of a certificate. It never holds a key.

use std::hash::{DefaultHasher, Hash, Hasher as _};

use hcp_core::jiff::Timestamp;
use hcp_core::k8s_openapi::api::core::v1::Secret;
use x509_parser::pem::Pem;

use crate::incidents::ObjectName;
use crate::incidents::words::quote;

/// The mark of OpenShift's own rotation, which `control-plane-pki-operator` and others use.
const ROTATED: &str = "auth.openshift.io/certificate-not-after";
/// OLM's certificate for profiles. It lasts an hour, and only the Job that uses it renews it.
const PROFILES: &str = "pprof-cert";

/// A certificate, and the place and time at which it was seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// A Secret or a ConfigMap, or the pod that has served it.
    pub(crate) place: ObjectName,
    pub(super) subject: String,
    pub(super) begins: Timestamp,
    pub(super) ends: Timestamp,
    pub(super) seen: Timestamp,
    /// The last change of its Secret, or else its begin.
    pub(crate) written: Timestamp,
    pub(super) is_ca: bool,
    /// `true` if a controller renews it that no pause stops.
    pub(super) is_rotated: bool,
    /// A hash of the whole certificate, and one of its host names.
    pub(super) id: u64,
    pub(super) hosts: u64,
}

/// Bytes that should be a certificate.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{place} has a certificate that cannot be read as X.509; replace that certificate with a \
    valid one"
)]
pub struct UnreadableCertificate {
    /// The object that has the bytes.
    pub place: Box<ObjectName>,
}

impl Certificate {
    /// Reads a certificate in DER. If a server has presented it, `place` is its pod.
    ///
    /// # Errors
    /// [`UnreadableCertificate`] if the bytes are no X.509 certificate.
    pub fn from_der(
        place: &ObjectName,
        der: &[u8],
        seen: Timestamp,
    ) -> Result<Self, UnreadableCertificate> {
        let read = || {
            let (_, parsed) = x509_parser::parse_x509_certificate(der).ok()?;
            let begins = Timestamp::from_second(parsed.validity().not_before.timestamp()).ok()?;
            let ends = Timestamp::from_second(parsed.validity().not_after.timestamp());
            let hosts = parsed.subject_alternative_name().ok().flatten();
            Some(Self {
                place: place.clone(),
                subject: quote(&parsed.subject().to_string()),
                begins,
                // The last day of the year 9999 means "no end", and is out of range.
                ends: ends.unwrap_or(Timestamp::MAX),
                seen,
                written: begins,
                is_ca: parsed.is_ca(),
                is_rotated: false,
                id: hash(der),
                hosts: hash(hosts.map(|hosts| format!("{:?}", hosts.value.general_names))),
            })
        };
        read().ok_or_else(|| unreadable(place))
    }

    /// Reads the certificate that counts in a PEM text. Of a chain, that is the first. Of a bundle
    /// of CAs, it is the one that ends last, because a rotation leaves the old ones in there.
    ///
    /// # Errors
    /// [`UnreadableCertificate`] if the text has no certificate, or a damaged one.
    pub fn from_pem(
        place: &ObjectName,
        text: &[u8],
        seen: Timestamp,
    ) -> Result<Self, UnreadableCertificate> {
        let mut all = Vec::new();
        for block in Pem::iter_from_buffer(text) {
            let block = block.map_err(|_| unreadable(place))?;
            if block.label == "CERTIFICATE" {
                all.push(Self::from_der(place, &block.contents, seen)?);
            }
        }
        if all.first().is_some_and(|first| !first.is_ca) {
            all.truncate(1);
        }
        all.into_iter().max_by_key(|certificate| certificate.ends).ok_or_else(|| unreadable(place))
    }

    /// Reads the values of a Secret whose keys end with `.crt`. Empty ones are left out.
    #[must_use]
    pub fn all_in(secret: &Secret, seen: Timestamp) -> Vec<Result<Self, UnreadableCertificate>> {
        let metadata = &secret.metadata;
        let name = metadata.name.as_deref().unwrap_or_default();
        if name == PROFILES {
            return Vec::new();
        }
        let namespace = metadata.namespace.as_deref().unwrap_or_default();
        let place = ObjectName::new("Secret", namespace, name);
        let is_rotated = metadata.annotations.iter().any(|all| all.contains_key(ROTATED));
        let edits = metadata.managed_fields.iter().flatten();
        let written = edits.filter_map(|edit| Some(edit.time.as_ref()?.0)).max();
        let files = secret.data.iter().flatten().filter(|(key, text)| {
            key.rsplit_once('.').is_some_and(|(_, kind)| kind == "crt") && !text.0.is_empty()
        });
        let read = files.map(|(_, text)| {
            let found = Self::from_pem(&place, &text.0, seen)?;
            Ok(Self { is_rotated, written: written.unwrap_or(found.begins), ..found })
        });
        read.collect()
    }

    /// Returns `true` for the certificate of an authority.
    #[must_use]
    pub const fn is_ca(&self) -> bool {
        self.is_ca
    }

    pub(super) fn is_served(&self) -> bool {
        self.place.kind == "Pod"
    }
}

fn unreadable(place: &ObjectName) -> UnreadableCertificate {
    UnreadableCertificate { place: Box::new(place.clone()) }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
