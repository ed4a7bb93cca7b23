//! Reads objects from files, and adds the file and the line to errors.

use k8s_openapi::api::core::v1::ConfigMap;

use super::read_rule::ReadRule;
use super::read_value::{ApiObject, ReadError, convert, one};
use crate::input::{Document, Input, InputError, InputRule};
use crate::{Finding, JsonPath, Rule as _};

/// Reads all objects of a YAML stream, and the items of its lists.
///
/// Each object has a result of its own. An error in one document does not affect the others.
#[must_use]
pub fn from_yaml(text: &str) -> Vec<Result<ApiObject, ReadError>> {
    Input::from_text(text).objects().map(|document| object(&document?)).collect()
}

/// Reads hosted clusters, their control planes and node pools, and the objects of `other_kinds`. Each comes with its document.
///
/// All other kinds are ignored, whatever their fields are. Each object has a result of its own.
pub fn from_input(
    input: &Input,
    other_kinds: &[&str],
) -> impl Iterator<Item = Result<(ApiObject, Document), ReadError>> {
    let matters =
        |document: &Document| may_be_ours(document) || other_kinds.contains(&document.kind());
    input.objects().filter(move |document| document.as_ref().map_or(true, matters)).map(
        |document| {
            let document = document?;
            let object = object(&document)?;
            if let ApiObject::Foreign(value) = &object
                && document.kind() == "ConfigMap"
            {
                convert::<ConfigMap>(value)
                    .map_err(|finding| placed(ReadError::about(value, finding), &document))?;
            }
            Ok((object, document))
        },
    )
}

/// Returns `true` also if the kind is missing or misspelt, so that the object is reported.
fn may_be_ours(document: &Document) -> bool {
    let kind = document.kind().to_ascii_lowercase();
    matches!(&*kind, "" | "hostedcluster" | "hostedcontrolplane" | "nodepool")
        || document.text_at("spec.release.image").is_some()
}

fn object(document: &Document) -> Result<ApiObject, ReadError> {
    let value = document.to_json().map_err(|error| {
        ReadError::about(&document.to_json_lossy(), Finding::refusal(error.path, rule(&error.rule)))
    });
    value.and_then(one).map_err(|error| placed(error, document))
}

fn placed(mut error: ReadError, document: &Document) -> ReadError {
    let place = document.place_of(&error.finding.path);
    if error.finding.rule == ReadRule::NotAnObject {
        error.finding.object =
            format!("YAML document {}, {}", place.document, error.finding.object);
    }
    ReadError { place: Some(place.to_string()), ..error }
}

fn rule(rule: &InputRule) -> ReadRule {
    match rule {
        InputRule::Incomplete => ReadRule::Incomplete,
        InputRule::Syntax { cause } => ReadRule::Syntax { cause: cause.clone() },
        other => ReadRule::Syntax { cause: format!("{other} ({})", other.remedy()) },
    }
}

impl From<InputError> for ReadError {
    fn from(error: InputError) -> Self {
        let (place, object) = match error.place.document {
            0 => (error.place.to_string(), String::new()),
            number => (
                format!("{}, column {}", error.place, error.place.column),
                format!("YAML document {number}"),
            ),
        };
        Self { place: Some(place), ..Self::new(object, JsonPath::root(), rule(&error.rule)) }
    }
}
