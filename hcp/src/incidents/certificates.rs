//! A certificate or a CA expires, or a pod serves an older one than its Secret.
//!
//! HyperShift's control-plane operator issues certificates for a year, and renews them when 30 days
//! are left. It never renews its CAs, which last ten years. Source: `support/certs/tls.go`.

mod certificate;

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::api::HostedCluster;
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::pause::PausedUntil;
use hcp_etcd::diagnosis::Urgency;
use serde_json::Value;

pub use self::certificate::{Certificate, UnreadableCertificate};
use super::words::{age, items, some_of, span};
use super::{Incident, ObjectName, Reason, Topic};
use crate::NextAction;

const DAY: SignedDuration = SignedDuration::from_hours(24);
/// The days before its end from which a certificate is overdue, and from which a CA is.
const OVERDUE_DAYS: i32 = 25;
const CA_DAYS: i32 = 90;

/// The time in which the kubelet delivers a changed Secret, and a server loads it.
const RELOAD_GRACE: SignedDuration = SignedDuration::from_mins(3);
/// The annotation of a cluster whose certificates last for another time than a year.
const VALIDITY: &str = "hypershift.openshift.io/certificate-validity";

/// The one who must renew a certificate. Certificates with the same one give one incident.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Renewer {
    /// HyperShift has made the CA, and never renews it.
    Nobody,
    ControlPlaneOperator,
    /// The certificate is named in `spec.configuration.apiServer.servingCerts`.
    User,
    Rotation,
    /// The certificate is that of the default ingress, inside the hosted cluster.
    Tenant,
}

/// Reports certificates that should have been renewed by now, and pods that serve an old one.
///
/// Give all that you have seen of one control plane, in Secrets and from servers. A short-lived
/// certificate that HyperShift renews is reported only in the last tenth of its life.
#[must_use]
pub fn judge<'a>(
    cluster: &HostedCluster,
    certificates: impl IntoIterator<Item = &'a Certificate>,
    now: Timestamp,
) -> Vec<Incident> {
    let (served, stored): (Vec<_>, Vec<_>) =
        certificates.into_iter().partition(|certificate| certificate.is_served());
    let outdated: Vec<_> =
        served.iter().filter_map(|old| Some((*old, successor(old, &stored)?))).collect();
    let pause = cluster.spec.paused_until.as_deref().and_then(|text| text.parse().ok());

    // Many Secrets have a copy of the same CA.
    let mut counted: BTreeSet<_> = outdated.iter().map(|(old, _)| old.id).collect();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for certificate in stored.iter().chain(&served).copied() {
        if counted.insert(certificate.id) && is_overdue(certificate, cluster, pause, now) {
            groups.entry(renewer(certificate, cluster)).or_default().push(certificate);
        }
    }
    let ending = groups.into_iter().filter_map(|(renewer, mut group)| {
        group.sort_by_key(|certificate| certificate.ends);
        of_ending(renewer, &group, cluster, pause, now)
    });
    ending.chain(of_outdated(&outdated, now)).collect()
}

/// Returns the newer certificate that a pod should serve by now.
fn successor<'a>(served: &Certificate, stored: &[&'a Certificate]) -> Option<&'a Certificate> {
    if stored.iter().any(|stored| stored.id == served.id) {
        return None;
    }
    let alike = stored.iter().copied().filter(|stored| stored.subject == served.subject);
    let next = alike.max_by_key(|stored| (stored.hosts == served.hosts, stored.written))?;
    (next.begins > served.begins && served.seen.duration_since(next.written) > RELOAD_GRACE)
        .then_some(next)
}

/// Returns the entries of `spec.configuration.apiServer.servingCerts.namedCertificates`.
pub(crate) fn named(cluster: &HostedCluster) -> &[Value] {
    let server = cluster.spec.configuration.as_ref().and_then(|all| all.other.get("apiServer"));
    server.map_or(&[], |server| items(&server["servingCerts"]["namedCertificates"]))
}

fn renewer(certificate: &Certificate, cluster: &HostedCluster) -> Renewer {
    let mut secrets = named(cluster).iter().map(|entry| &entry["servingCertificate"]["name"]);
    if certificate.place.is_inside {
        Renewer::Tenant
    } else if secrets.any(|name| *name == certificate.place.name) {
        Renewer::User
    } else if certificate.is_rotated {
        Renewer::Rotation
    } else if certificate.is_ca {
        Renewer::Nobody
    } else {
        Renewer::ControlPlaneOperator
    }
}

/// Returns `true` if a pause lasts so long that the certificate cannot be renewed in time.
fn is_held(certificate: &Certificate, pause: Option<PausedUntil>) -> bool {
    pause.is_some_and(|pause| {
        pause.end().is_none_or(|end| {
            end > certificate.seen && certificate.ends.duration_since(end) < DAY * OVERDUE_DAYS
        })
    })
}

fn is_overdue(
    certificate: &Certificate,
    cluster: &HostedCluster,
    pause: Option<PausedUntil>,
    now: Timestamp,
) -> bool {
    let life = certificate.ends.duration_since(certificate.begins);
    let usual = DAY * OVERDUE_DAYS;
    let left = certificate.ends.duration_since(now);
    // A short-lived certificate may have been renewed several times since it was seen.
    let is_late = certificate.ends.duration_since(certificate.seen) < usual.min(life / 10);
    let has_own_life = cluster.metadata.annotations.iter().any(|all| all.contains_key(VALIDITY));
    match renewer(certificate, cluster) {
        Renewer::Rotation => is_late,
        Renewer::Nobody => left < DAY * CA_DAYS,
        Renewer::ControlPlaneOperator if has_own_life && !is_held(certificate, pause) => is_late,
        Renewer::ControlPlaneOperator => left < usual,
        Renewer::User | Renewer::Tenant => {
            Urgency::of_certificate(certificate.begins, certificate.ends, now).is_some()
        }
    }
}

fn of_ending(
    renewer: Renewer,
    group: &[&Certificate],
    cluster: &HostedCluster,
    pause: Option<PausedUntil>,
    now: Timestamp,
) -> Option<Incident> {
    let (first, others) = group.split_first()?;
    let mut object = first.place.clone();
    let is_paused =
        matches!(renewer, Renewer::ControlPlaneOperator | Renewer::User) && is_held(first, pause);
    let (advice, action) = match renewer {
        _ if is_paused => {
            ("the cluster is paused, so HyperShift renews nothing", NextAction::Unpause)
        }
        Renewer::Nobody => (
            "HyperShift never renews a CA; plan its replacement with support",
            NextAction::InspectObject,
        ),
        Renewer::ControlPlaneOperator => (
            "the control-plane operator should have renewed the certificate by now",
            NextAction::ReadRenewalLog,
        ),
        Renewer::User => {
            object.namespace.clone_from(&cluster.metadata.namespace);
            (
                "you have provided this certificate; put a new certificate into this Secret",
                NextAction::InspectObject,
            )
        }
        Renewer::Tenant => (
            "the console and all routes use this certificate; put a new certificate into this Secret",
            NextAction::InspectObject,
        ),
        Renewer::Rotation => (
            "the operator that writes this Secret should have renewed the certificate by now; \
             read its log (for the system-admin certificates, that is control-plane-pki-operator \
             in the same namespace)",
            NextAction::InspectObject,
        ),
    };
    let what = if first.is_ca { "the CA" } else { "the certificate" };
    let mut lines =
        vec![format!("{what} {} of {} {}", first.subject, name(first), end(first, now))];
    if !others.is_empty() {
        let names: BTreeSet<_> = others.iter().map(|other| name(other)).collect();
        lines.push(format!("these expire soon too: {}", some_of(names)));
    }
    lines.push(advice.to_owned());
    let reason = if is_critical(first, now) {
        Reason::CertificateCritical
    } else {
        Reason::CertificateEnding
    };
    let found = Incident::new(reason, object, &lines, Topic::Certificate { is_paused })
        .since(Some(first.ends).filter(|ends| *ends <= now));
    Some(found.with(others.iter().map(|other| &other.place.name)).then(action))
}

fn of_outdated(pairs: &[(&Certificate, &Certificate)], now: Timestamp) -> Option<Incident> {
    let (old, new) = pairs.iter().min_by_key(|(old, _)| old.ends)?;
    let mut lines = vec![
        format!(
            "{} serves the certificate {}, which {}",
            old.place.name,
            old.subject,
            end(old, now)
        ),
        format!("{} has had a newer certificate since {:.0}", name(new), new.written),
    ];
    let others = pairs.iter().map(|(other, _)| &other.place.name);
    let others: BTreeSet<_> = others.filter(|pod| **pod != old.place.name).collect();
    if !others.is_empty() {
        lines.push(format!("restart these pods too, one at a time: {}", some_of(others)));
    }
    let reason = if is_critical(old, now) {
        Reason::CertificateCritical
    } else {
        Reason::CertificateOutdated
    };
    let topic = Topic::Certificate { is_paused: false };
    let found = Incident::new(reason, old.place.clone(), &lines, topic).since(Some(new.written));
    Some(found.with(pairs.iter().map(|(old, _)| &old.place.name)).then(NextAction::RestartPod))
}

fn is_critical(certificate: &Certificate, now: Timestamp) -> bool {
    Urgency::of_certificate(certificate.begins, certificate.ends, now) == Some(Urgency::Critical)
}

fn name(Certificate { place: ObjectName { kind, name, .. }, .. }: &Certificate) -> String {
    format!("{kind} {name}")
}

fn end(&Certificate { ends, .. }: &Certificate, now: Timestamp) -> String {
    if ends > now {
        format!("expires at {ends:.0}, in {}", span(ends.duration_since(now).as_mins()))
    } else {
        format!("expired at {ends:.0}, {}", age(ends, now))
    }
}
