//! Identity providers, their redirect URLs, and the user `kubeadmin`.

use std::collections::BTreeMap;

use hcp_core::input::{Document, Input, InputRule};
use hcp_core::oauth::{
    self, KubeadminEffect, Login, OAuthCheck, OAuthRule, OAuthSpec, kubeadmin_effect,
};
use hcp_core::{Finding, JsonPath, Severity};
use serde_json::Value;

use super::{CheckRule, Checks, Fact, Outcome};

const SUBJECT: &str = "identity providers";
/// The types of providers that never send a browser back to the OAuth server.
const WITHOUT_REDIRECT: [&str; 5] = ["BasicAuth", "HTPasswd", "Keystone", "LDAP", "RequestHeader"];

impl Checks {
    pub(super) fn providers(&mut self, input: &Input, objects: &[Document]) -> Outcome {
        let checks = match oauth::check_input(input, None) {
            Err(error) if matches!(error.rule, InputRule::Nothing { .. }) => return Ok(()),
            other => other?,
        };
        self.unreadable.extend(checks.unreadable.iter().map(ToString::to_string));
        let by_place: BTreeMap<_, _> =
            objects.iter().map(|object| (object.place(), object)).collect();
        for check in checks.objects {
            let object = by_place.get(&check.place).map(|object| object.to_json_lossy());
            let place = check.place.to_string();
            self.login(check, &place, &object.unwrap_or_default(), None);
        }
        Ok(())
    }

    /// Adds the result for one object. `live` is the cluster before the change, if that is known.
    pub(super) fn login(
        &mut self,
        check: OAuthCheck,
        place: &str,
        object: &Value,
        live: Option<&Value>,
    ) {
        let kubeadmin = kubeadmin(&check, object, live);
        self.add(SUBJECT, check.findings.findings);
        self.add(SUBJECT, kubeadmin.map(|finding| finding.of(place)));
        let spec = if object["kind"] == "OAuth" { &object["spec"] } else { configuration(object) };
        let providers = spec["identityProviders"].as_array().map_or(&[][..], Vec::as_slice);
        for (provider, url) in check.redirect_urls {
            let needs_none = providers.iter().any(|given| {
                given["name"] == *provider
                    && WITHOUT_REDIRECT.iter().any(|kind| given["type"] == *kind)
            });
            if !needs_none {
                self.facts.push(Fact::RedirectUrl { object: check.object.clone(), provider, url });
            }
        }
    }
}

pub(super) fn configuration(cluster: &Value) -> &Value {
    &cluster["spec"]["configuration"]["oauth"]
}

fn kubeadmin(
    check: &OAuthCheck,
    object: &Value,
    live: Option<&Value>,
) -> Option<Finding<CheckRule>> {
    let is_said = check.findings.findings.iter().any(|found| found.rule == OAuthRule::NoProviders);
    if is_said || object["kind"] == "OAuth" || check.login == Login::ExternalOidc {
        return None;
    }
    // Only the presence of a configuration counts.
    let any = OAuthSpec::default();
    let before = live.is_some_and(|live| !configuration(live).is_null()).then_some(&any);
    let after = (check.login == Login::Providers).then_some(&any);
    let path = JsonPath::fields("spec.configuration.oauth");
    match kubeadmin_effect(before, after, None) {
        KubeadminEffect::Removed => {
            // A file alone may describe a cluster that lost the user long ago.
            let has_user = live.is_some() || !object["status"]["kubeadminPassword"].is_null();
            let severity = if has_user { Severity::Warning } else { Severity::Notice };
            Some(Finding::new(severity, path, CheckRule::KubeadminRemoved))
        }
        KubeadminEffect::NewPassword => Some(Finding::warning(path, CheckRule::KubeadminReturns)),
        _ => None,
    }
}
