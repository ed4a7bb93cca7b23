use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair, date_time_ymd};
use serde_json::{Value, json};

use super::{cluster, minutes_ago, now};
use crate::NextAction::{InspectObject, ReadRenewalLog, RestartPod, Unpause};
use crate::incidents::ObjectName;
use crate::incidents::Reason::{CertificateCritical, CertificateEnding, CertificateOutdated};
use crate::incidents::certificates::{Certificate, judge};

const DAY: i64 = 24;
const YEAR: i64 = 365 * DAY;

/// Returns a certificate in PEM with this life and this time left, in hours. The name `ca` makes a CA.
pub(crate) fn issue(name: &str, life: i64, left: i64) -> String {
    let time = |hours: i64| {
        let seconds = now().as_second() + hours * 3600;
        date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds.try_into().unwrap())
    };
    let mut settings = CertificateParams::new([format!("{name}.test")]).unwrap();
    settings.distinguished_name.push(DnType::CommonName, name);
    settings.not_before = time(left - life);
    settings.not_after = time(left);
    if name == "ca" {
        settings.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    }
    settings.self_signed(&KeyPair::generate().unwrap()).unwrap().pem()
}

/// Reads a Secret that was written so many minutes ago.
pub(crate) fn secret(name: &str, pem: &str, minutes: i64) -> Vec<Certificate> {
    let rotation = json!({ "auth.openshift.io/certificate-not-after": "" });
    let metadata = json!({
        "name": name, "namespace": "clusters-prod", "managedFields": [{ "time": minutes_ago(minutes) }],
        "annotations": (name == "rotated").then_some(rotation),
    });
    let data = json!({ "tls.crt": STANDARD.encode(pem), "tls.key": "", "ca.crt": "" });
    let secret = serde_json::from_value(json!({ "metadata": metadata, "data": data })).unwrap();
    Certificate::all_in(&secret, now()).into_iter().map(Result::unwrap).collect()
}

fn change(prod: &mut Value, words: &str) {
    for word in words.split_whitespace() {
        match word {
            "short" => {
                prod["metadata"]["annotations"]["hypershift.openshift.io/certificate-validity"] =
                    "24h".into();
            }
            "named" => {
                let named = json!([{ "servingCertificate": { "name": "own" } }]);
                prod["spec"]["configuration"] =
                    json!({ "apiServer": { "servingCerts": { "namedCertificates": named } } });
            }
            until => prod["spec"]["pausedUntil"] = until.into(),
        }
    }
}

#[test]
fn a_certificate_is_reported_when_its_renewal_is_overdue() {
    for (name, life, left, state, expected) in [
        ("kas", YEAR, 29 * DAY, "", None),
        ("kas", YEAR, 24 * DAY, "", Some((CertificateEnding, ReadRenewalLog))),
        ("kas", YEAR, DAY, "", Some((CertificateCritical, ReadRenewalLog))),
        ("kas", YEAR, -DAY, "", Some((CertificateCritical, ReadRenewalLog))),
        // Nothing says that this one is meant to be short-lived.
        ("kas", DAY, DAY, "", Some((CertificateCritical, ReadRenewalLog))),
        ("kas", YEAR, 200 * DAY, "true", None),
        ("kas", YEAR, 24 * DAY, "true", Some((CertificateEnding, Unpause))),
        ("kas", YEAR, 24 * DAY, "2026-04-01T00:00:00Z", Some((CertificateEnding, Unpause))),
        ("kas", YEAR, 24 * DAY, "2026-01-01T00:00:00Z", Some((CertificateEnding, ReadRenewalLog))),
        ("kas", DAY, 8, "short", None),
        ("kas", DAY, 1, "short", Some((CertificateCritical, ReadRenewalLog))),
        ("kas", DAY, 20, "short true", Some((CertificateCritical, Unpause))),
        ("rotated", 36, 28, "true", None),
        ("rotated", 36, 2, "", Some((CertificateCritical, InspectObject))),
        ("pprof-cert", 1, -20, "", None),
        ("ca", 10 * YEAR, 100 * DAY, "", None),
        ("ca", 10 * YEAR, 80 * DAY, "true", Some((CertificateEnding, InspectObject))),
        ("own", 45 * DAY, 15 * DAY, "named", None),
        ("own", 90 * DAY, 15 * DAY, "named", Some((CertificateEnding, InspectObject))),
    ] {
        let stored = secret(name, &issue(name, life, left), 60);
        let found = judge(&cluster(|prod| change(prod, state)), &stored, now()).pop();
        let row = format!("{name} {life} {left} {state}: {found:?}");
        assert_eq!(
            found.as_ref().map(|found| (found.reason, found.next_action)),
            expected,
            "{row}"
        );
        let has_age = found.as_ref().is_some_and(|found| found.since.is_some_and(|at| at <= now()));
        assert_eq!(has_age, found.is_some() && left < 0, "{row}");
        let namespace = if name == "own" { "clusters" } else { "clusters-prod" };
        assert!(
            found.is_none_or(|found| found.object == ObjectName::new("Secret", namespace, name)),
            "{row}"
        );
    }
}

#[test]
fn certificates_with_one_renewer_give_one_incident_that_says_which_and_when() {
    let ca = issue("ca", 10 * YEAR, 50 * DAY);
    let stored = [
        ("kas", issue("kas", YEAR, 20 * DAY)),
        ("etcd", issue("etcd", YEAR, DAY)),
        ("a", ca.clone()),
        ("b", ca),
    ];
    let stored = stored.map(|(name, pem)| secret(name, &pem, 60)).concat();
    let found = judge(&cluster(|_| ()), &stored, now());
    let texts: Vec<_> = found.iter().map(|found| found.message.as_str()).collect();
    assert_eq!(
        texts,
        [
            "the CA CN=ca of Secret a expires at 2026-04-20T12:00:00Z, in 50 days\n\
             HyperShift never renews a CA; plan its replacement with support",
            "the certificate CN=etcd of Secret etcd expires at 2026-03-02T12:00:00Z, in 24 h\n\
             these expire soon too: Secret kas\nthe control-plane operator should have renewed the certificate by now",
        ]
    );
}

#[test]
fn an_old_ca_in_a_bundle_is_no_problem_and_garbage_is_an_error() {
    let bundle = issue("ca", YEAR, -DAY) + &issue("ca", YEAR, 300 * DAY);
    assert_eq!(judge(&cluster(|_| ()), &secret("bundle", &bundle, 60), now()), []);
    let place = ObjectName::new("Secret", "a", "b");
    for text in ["text", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"] {
        let error = Certificate::from_pem(&place, text.as_bytes(), now()).unwrap_err();
        assert!(error.to_string().starts_with("Secret a/b has a certificate that cannot be read"));
    }
}

#[test]
fn a_pod_that_serves_an_older_certificate_than_its_secret_is_named() {
    let new = issue("konnectivity", YEAR, YEAR - 1);
    let old = |left| issue("konnectivity", YEAR, left);
    for (served, written, expected) in [
        (new.clone(), 60, None),
        (old(29 * DAY), 1, None),
        (old(29 * DAY), 60, Some(CertificateOutdated)),
        (old(20 * DAY), 60, Some(CertificateOutdated)),
        (old(DAY), 60, Some(CertificateCritical)),
        (issue("other", YEAR, 100 * DAY), 60, None),
    ] {
        let pod = ObjectName::new("Pod", "clusters-prod", "kube-apiserver-a");
        let mut all = secret("konnectivity-server", &new, written);
        all.push(Certificate::from_pem(&pod, served.as_bytes(), now()).unwrap());
        let found = judge(&cluster(|_| ()), &all, now());
        assert!(found.iter().all(|found| found.since == Some(minutes_ago(written))), "{found:?}");
        let found: Vec<_> =
            found.iter().map(|found| (found.reason, found.next_action, &found.object)).collect();
        assert_eq!(found, Vec::from_iter(expected.map(|reason| (reason, RestartPod, &pod))));
    }
}
