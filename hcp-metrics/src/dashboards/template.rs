//! Templates for dashboards.

use std::collections::{BTreeMap, BTreeSet};

use super::{ConfigMap, DashboardError, NameStyle};
use crate::HostedClusterRef;

/// The template of this crate.
const SHIPPED: &str = include_str!("default.json");

/// The JSON of a Grafana dashboard with placeholders for a hosted cluster.
///
/// The placeholders are `__NAME__`, `__NAMESPACE__`, `__CONTROL_PLANE_NAMESPACE__` and `__CLUSTER_ID__`. Every string of the JSON can contain them, keys
/// included.
///
/// Source: HyperShift, `hostedcluster_controller.go`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    text: String,
}

/// An error from [`Template::parse`] or [`TemplateSource::read`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TemplateError {
    /// The ConfigMap does not exist. HyperShift then logs a warning and creates no dashboards.
    #[error(
        "no template for dashboards; create the ConfigMap monitoring-dashboard-template in the operator's \
         namespace, or use Template::shipped()"
    )]
    NoConfigMap,
    /// The ConfigMap has no key `template`.
    #[error(
        "the ConfigMap monitoring-dashboard-template has no key template; put the JSON of the dashboard under this key"
    )]
    NoKey,
    /// The text is not valid JSON.
    #[error(
        "the dashboard template is not valid JSON at line {line}, column {column} of the \
         template's own text: {message}; export the dashboard again"
    )]
    Json {
        /// The line, counted from 1.
        line: usize,
        /// The column, counted from 1.
        column: usize,
        /// The message of the parser.
        message: String,
    },
    /// The JSON is not an object.
    #[error(
        "the dashboard template is not a JSON object; export the whole JSON model of the dashboard"
    )]
    NotAnObject,
}

/// The ConfigMap `monitoring-dashboard-template`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TemplateSource<'a> {
    /// The ConfigMap does not exist.
    NoConfigMap,
    /// The ConfigMap has no key `template`.
    NoKey,
    /// The text under the key `template`.
    Text(&'a str),
}

impl<'a> TemplateSource<'a> {
    /// The name of the ConfigMap. It belongs in the namespace of the operator.
    pub const CONFIG_MAP: &'static str = "monitoring-dashboard-template";
    /// The key in the ConfigMap.
    pub(crate) const KEY: &'static str = "template";

    /// Looks for the template in the `data` of the ConfigMap. Use `None` if the ConfigMap does not exist.
    #[must_use]
    pub fn from_data(data: Option<&'a BTreeMap<String, String>>) -> Self {
        match data.map(|data| data.get(Self::KEY)) {
            None => Self::NoConfigMap,
            Some(None) => Self::NoKey,
            Some(Some(text)) => Self::Text(text),
        }
    }

    /// Parses the template.
    ///
    /// # Errors
    ///
    /// Returns an error if the ConfigMap or the key is missing, or if the text is not a JSON object.
    pub fn read(self) -> Result<Template, TemplateError> {
        match self {
            Self::NoConfigMap => Err(TemplateError::NoConfigMap),
            Self::NoKey => Err(TemplateError::NoKey),
            Self::Text(text) => Template::parse(text),
        }
    }
}

impl Template {
    /// Returns the template of this crate. It shows CPU, memory, the API server and etcd.
    ///
    /// Its panels are for Grafana. The console of OpenShift needs [`Self::for_console`].
    #[must_use]
    pub fn shipped() -> Self {
        Self { text: SHIPPED.to_owned() }
    }

    /// Parses a template.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not a JSON object.
    pub fn parse(text: &str) -> Result<Self, TemplateError> {
        match serde_json::from_str::<serde_json::Value>(text) {
            Ok(value) if value.is_object() => Ok(Self { text: text.to_owned() }),
            Ok(_) => Err(TemplateError::NotAnObject),
            Err(error) => {
                let whole = error.to_string();
                let message = whole.split(" at line ").next().unwrap_or_default().to_owned();
                Err(TemplateError::Json { line: error.line(), column: error.column(), message })
            }
        }
    }

    pub(super) fn of_model(model: &serde_json::Value) -> Self {
        Self { text: format!("{model:#}\n") }
    }

    pub(super) fn model(&self) -> serde_json::Value {
        // Every constructor has made sure that the text is JSON.
        serde_json::from_str(&self.text).unwrap_or_default()
    }

    /// Returns the ConfigMap [`TemplateSource::CONFIG_MAP`], from which the operator in this
    /// namespace makes the dashboards of all clusters.
    #[must_use]
    pub fn config_map(&self, namespace: &str) -> serde_json::Value {
        serde_json::json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": { "name": TemplateSource::CONFIG_MAP, "namespace": namespace },
            "data": { TemplateSource::KEY: self.text },
        })
    }

    /// Returns texts such as `__CLUSTER_NAME__` that look like a placeholder, but are not one. They are probably misspelt.
    #[must_use]
    pub fn unknown_placeholders(&self) -> BTreeSet<String> {
        let mut unknown = BTreeSet::new();
        each_piece(&self.text, |piece| {
            if let Piece::Literal(literal) = piece {
                let text = decode(literal);
                let mut rest = text.as_str();
                while let Some((_, token, after)) = next_token(rest) {
                    if Placeholder::named(token).is_none() {
                        unknown.insert(token.to_owned());
                    }
                    rest = after;
                }
            }
        });
        unknown
    }

    /// Replaces the placeholders by the values of a hosted cluster, and returns the JSON.
    ///
    /// The result is valid JSON for all values. A value in a quoted part of a query, as in `up{_id="__CLUSTER_ID__"}`, is also escaped for the query.
    #[must_use]
    pub fn fill(&self, cluster: &HostedClusterRef) -> String {
        let mut json = String::with_capacity(self.text.len());
        each_piece(&self.text, |piece| match piece {
            Piece::Literal(literal) if literal.contains("__") => {
                let filled = substitute(&decode(literal), cluster);
                json.push_str(&serde_json::Value::from(filled).to_string());
            }
            Piece::Literal(text) | Piece::Other(text) => json.push_str(text),
        });
        json
    }

    /// Creates the ConfigMap with the dashboard of a hosted cluster.
    ///
    /// # Errors
    ///
    /// Returns an error if the names or the id of the cluster are invalid, or if the name of the ConfigMap would be too long.
    pub fn render(
        &self,
        cluster: &HostedClusterRef,
        style: NameStyle,
    ) -> Result<ConfigMap, DashboardError> {
        cluster.validate()?;
        let name = style.name(cluster);
        if name.len() > 253 {
            return Err(DashboardError::NameTooLong { name });
        }
        Ok(ConfigMap::new(name, self.fill(cluster)))
    }
}

/// A piece of JSON.
enum Piece<'a> {
    /// A string with its quotes and escapes.
    Literal(&'a str),
    /// The text between two strings.
    Other(&'a str),
}

/// Splits valid JSON into pieces.
fn each_piece<'a>(text: &'a str, mut take: impl FnMut(Piece<'a>)) {
    let mut rest = text;
    while let Some(start) = rest.find('"') {
        let (other, literal) = rest.split_at(start);
        take(Piece::Other(other));
        let (literal, after) = literal.split_at(literal_len(literal));
        take(Piece::Literal(literal));
        rest = after;
    }
    take(Piece::Other(rest));
}

/// Returns the length of the JSON string at the start of `text`, with its quotes.
fn literal_len(text: &str) -> usize {
    let mut escaped = false;
    for (at, byte) in text.bytes().enumerate().skip(1) {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

/// Removes the quotes and escapes of a JSON string.
fn decode(literal: &str) -> String {
    serde_json::from_str(literal).unwrap_or_default()
}

/// Returns the text before the first token of the form `__WORD__`, the token, and the text after it.
fn next_token(text: &str) -> Option<(&str, &str, &str)> {
    let is_word = |word: &str| {
        word.starts_with(|c: char| c.is_ascii_uppercase())
            && word.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'_')
    };
    for (start, _) in text.match_indices("__") {
        let inner = &text[start + 2..];
        if let Some(length) = inner.find("__").filter(|length| is_word(&inner[..*length])) {
            let end = start + length + 4;
            return Some((&text[..start], &text[start..end], &text[end..]));
        }
    }
    None
}

/// Replaces the placeholders in a text.
fn substitute(text: &str, cluster: &HostedClusterRef) -> String {
    let mut filled = String::with_capacity(text.len() + 64);
    let mut quotes = Quotes::default();
    let mut rest = text;
    while let Some((before, token, after)) = next_token(rest) {
        quotes.pass(before);
        filled.push_str(before);
        match Placeholder::named(token) {
            Some(placeholder) if quotes.open => {
                filled.push_str(&escape(&placeholder.value(cluster)));
            }
            Some(placeholder) => filled.push_str(&placeholder.value(cluster)),
            None => filled.push_str(token),
        }
        rest = after;
    }
    filled + rest
}

/// Escapes a value for a string in double quotes in a query.
fn escape(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// Tracks the double quotes in a text.
#[derive(Default)]
struct Quotes {
    open: bool,
    escaped: bool,
}

impl Quotes {
    fn pass(&mut self, text: &str) {
        for byte in text.bytes() {
            match byte {
                _ if self.escaped => self.escaped = false,
                b'\\' if self.open => self.escaped = true,
                b'"' => self.open = !self.open,
                _ => {}
            }
        }
    }
}

#[derive(Clone, Copy)]
enum Placeholder {
    Name,
    Namespace,
    ControlPlaneNamespace,
    ClusterId,
}

impl Placeholder {
    fn named(token: &str) -> Option<Self> {
        Some(match token {
            "__NAME__" => Self::Name,
            "__NAMESPACE__" => Self::Namespace,
            "__CONTROL_PLANE_NAMESPACE__" => Self::ControlPlaneNamespace,
            "__CLUSTER_ID__" => Self::ClusterId,
            _ => return None,
        })
    }

    fn value(self, cluster: &HostedClusterRef) -> String {
        match self {
            Self::Name => cluster.name.clone(),
            Self::Namespace => cluster.namespace.clone(),
            Self::ControlPlaneNamespace => cluster.control_plane_namespace(),
            Self::ClusterId => cluster.cluster_id.clone(),
        }
    }
}
