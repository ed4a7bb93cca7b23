//! Checks all OAuth configurations in files.

use super::check::validate;
use super::document::{OAuthDocumentError, read};
use super::idp_condition::valid_idp_configuration;
use super::namespaces::{Namespaces, is_reference};
use super::outcome::{Login, OAuthCheck, OAuthChecks};
use super::policy::Policy;
use super::redirect::{RedirectBase, redirect_url};
use super::types::OAuthSpec;
use crate::JsonPath;
use crate::input::{Document, Input, InputError, InputRule};

const OAUTH: &str = "spec.configuration.oauth";

/// Checks every `HostedCluster`, `HostedControlPlane` and `OAuth`. An object that cannot be read does not affect the others.
///
/// References are checked if the input has any Secret or ConfigMap. A Secret gets only a notice if
/// an `ExternalSecret` or a `SealedSecret` creates it, or if the input has no Secret at all.
/// Redirect URLs come from `base`, or else from the status of each object.
///
/// # Errors
///
/// Returns an error if there is nothing to check.
pub fn check_input(input: &Input, base: Option<&RedirectBase>) -> Result<OAuthChecks, InputError> {
    let (mut checks, mut namespaces, mut objects) =
        (OAuthChecks::default(), Namespaces::default(), Vec::new());
    for object in input.objects() {
        match object {
            Ok(object) => match object.kind() {
                "HostedCluster" | "HostedControlPlane" | "OAuth" => objects.push(object),
                kind if is_reference(kind) => namespaces.add(&object.to_json_lossy()),
                "" if ["items", "spec"].iter().any(|key| object.get(key).is_some()) => {
                    checks.unreadable.push(object.error(InputRule::NoKind));
                }
                _ => {}
            },
            Err(error) => checks.unreadable.push(error),
        }
    }
    if objects.is_empty() && checks.unreadable.is_empty() {
        return Err(input.lacks("HostedCluster, HostedControlPlane or OAuth"));
    }
    for object in objects {
        match check(&object, &mut namespaces, base) {
            Ok(check) => checks.objects.push(check),
            Err(error) => checks.unreadable.push(error),
        }
    }
    Ok(checks)
}

fn check(
    object: &Document,
    namespaces: &mut Namespaces,
    base: Option<&RedirectBase>,
) -> Result<OAuthCheck, InputError> {
    let (at, spec) = configuration(object)?;
    let login = match (object.text_at("spec.configuration.authentication.type"), &spec) {
        (Some("OIDC"), _) => Login::ExternalOidc,
        (_, Some(_)) => Login::Providers,
        (_, None) => Login::Kubeadmin,
    };
    let references = namespaces.visible_to(object.kind(), object.text_at("metadata.namespace"));
    let policy = Policy::default().with_at(at);
    let mut findings =
        spec.as_ref().map(|spec| validate(spec, &policy, references)).unwrap_or_default();
    for finding in &mut findings.findings {
        finding.object = object.place_of(&finding.path).to_string();
    }
    let used = spec.filter(|_| login == Login::Providers);
    let own = object
        .text_at("status.oauthCallbackURLTemplate")
        .map(|text| RedirectBase::Template(text.to_owned()));
    let url = |name| redirect_url(base.or(own.as_ref())?, name).ok();
    let names =
        used.iter().flat_map(OAuthSpec::providers).filter_map(|provider| provider.name.as_deref());
    Ok(OAuthCheck {
        object: object.object_name(),
        place: object.place(),
        login,
        has_references: references.is_some(),
        findings,
        condition: used.as_ref().map(valid_idp_configuration),
        redirect_urls: names.map(|name| (name.to_owned(), url(name))).collect(),
    })
}

/// Reads the configuration of an object, and returns it with its path.
fn configuration(object: &Document) -> Result<(JsonPath, Option<OAuthSpec>), InputError> {
    let error = |path, rule| InputError { place: object.place_of(&path), path, rule };
    if let Some(repeated) = object.repeated_keys().into_iter().next() {
        return Err(repeated);
    }
    let belongs = if object.kind() == "OAuth" { "spec" } else { OAUTH };
    let at = JsonPath::fields(belongs);
    if let Some(path) = misplaced(object, &JsonPath::root(), &at) {
        return Err(error(path, InputRule::Misplaced { belongs }));
    }
    let found = belongs.split('.').try_fold(object.clone(), |value, key| value.get(key));
    let found = found.filter(|value| !value.is_null()).map(|value| (at.clone(), value));
    let Some((at, value)) = found.or_else(|| of_v1alpha1(object)) else { return Ok((at, None)) };
    let spec = read(&value.to_json_lossy(), &at).map_err(|wrong| match wrong {
        OAuthDocumentError::Type { place, source } => {
            error(place, InputRule::Value { cause: source.to_string() })
        }
        other => object.error(InputRule::Value { cause: other.to_string() }),
    })?;
    Ok((at, Some(spec)))
}

/// Finds the configuration where `v1alpha1` embeds it as a whole object.
fn of_v1alpha1(object: &Document) -> Option<(JsonPath, Document)> {
    object.text_at("apiVersion").filter(|version| version.ends_with("/v1alpha1"))?;
    let items = object.get("spec")?.get("configuration")?.get("items")?;
    let (index, item) = items.items().enumerate().find(|(_, item)| item.kind() == "OAuth")?;
    Some((
        JsonPath::fields("spec.configuration.items").index(index).field("spec"),
        item.get("spec")?,
    ))
}

/// Finds a configuration outside its right place. The API server drops it.
fn misplaced(value: &Document, path: &JsonPath, right: &JsonPath) -> Option<JsonPath> {
    let mut sections = value.entries().filter(|(key, value)| {
        *key != "status" && (value.is_list() || value.entries().next().is_some())
    });
    sections.find_map(|(key, value)| {
        let path = Some(path.field(key)).filter(|path| path != right)?;
        let is_oauth =
            ["oauth", "identityProviders"].iter().any(|name| name.eq_ignore_ascii_case(key));
        if is_oauth { Some(path) } else { misplaced(&value, &path, right) }
    })
}
