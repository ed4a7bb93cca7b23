//! Finds rules and dashboards in files.

use hcp_core::input::{Document, Input, InputError, InputRule};

use super::obstacle::Obstacle;
use super::query::{Query, Usage, User, UserKind};
use super::{grafana, promql};
use crate::label::METRIC_NAME;

impl Usage {
    /// Reads rule files, `PrometheusRules` and Grafana dashboards, also from lists, ConfigMaps and `GrafanaDashboards`. Other documents
    /// are ignored, unless they have a field `expr`.
    ///
    /// # Errors
    ///
    /// An error if a document cannot be read, if it has queries in an unknown place, or if the input has no query at all.
    pub fn read(input: &Input) -> Result<Self, InputError> {
        let mut usage = Self { queries: Vec::new(), guesses: false };
        for document in input.documents() {
            for object in document?.objects() {
                usage.read_object(&object?)?;
            }
        }
        if usage.queries.is_empty() {
            return Err(input.lacks("query of a rule or dashboard"));
        }
        Ok(usage)
    }

    fn read_object(&mut self, object: &Document) -> Result<(), InputError> {
        match object.kind() {
            "ConfigMap" => self.read_config_map(object),
            "GrafanaDashboard" => match object.get("spec").and_then(|spec| spec.get("json")) {
                Some(json) => self.read_embedded(&json),
                None => Err(mistake(object, "the dashboard is not in spec.json")),
            },
            _ => self.read_document(object),
        }
    }

    fn read_config_map(&mut self, object: &Document) -> Result<(), InputError> {
        for (key, value) in object.get("binaryData").iter().flat_map(Document::entries) {
            if key.contains(".json") {
                return Err(mistake(
                    &value,
                    "a dashboard must be a text in data, not in binaryData",
                ));
            }
        }
        for (_, value) in object.get("data").iter().flat_map(Document::entries) {
            // Other values need not be YAML.
            let marks = ["expr:", "\"expr\"", "\"panels\"", "\"templating\""];
            if value.text().is_some_and(|text| marks.iter().any(|mark| text.contains(mark))) {
                self.read_embedded(&value)?;
            }
        }
        Ok(())
    }

    fn read_embedded(&mut self, value: &Document) -> Result<(), InputError> {
        let input = Input::embedded(value).ok_or_else(|| mistake(value, "expected a text"))?;
        input.documents().try_for_each(|document| self.read_document(&document?))
    }

    fn read_document(&mut self, document: &Document) -> Result<(), InputError> {
        let body = document.get("spec").or_else(|| document.get("dashboard"));
        let body = body.as_ref().unwrap_or(document);
        if grafana::is_dashboard(body) {
            grafana::read(body, &mut self.queries);
            return Ok(());
        }
        self.read_rules(document)
    }

    /// Reads all rules below the node, so that a mistake in the levels above a rule cannot hide it.
    fn read_rules(&mut self, node: &Document) -> Result<(), InputError> {
        let kinds = [("alert", UserKind::Alert), ("record", UserKind::RecordingRule)];
        if let Some((name, kind)) =
            kinds.into_iter().find_map(|(key, kind)| Some((node.text_at(key)?, kind)))
        {
            self.queries.push(rule(node, name, kind));
            // Without its dash, a rule becomes a part of the one before it.
            return node.repeated_keys().into_iter().next().map_or(Ok(()), Err);
        }
        if node.text_at("expr").is_some() {
            return Err(mistake(
                node,
                "this query belongs to no alert, recording rule or dashboard",
            ));
        }
        let fields = node.entries().filter(|(key, _)| !["metadata", "labels"].contains(key));
        node.items()
            .chain(fields.map(|(_, child)| child))
            .try_for_each(|child| self.read_rules(&child))
    }
}

fn rule(node: &Document, name: &str, kind: UserKind) -> Query {
    let place = node.get("expr").as_ref().unwrap_or(node).place();
    let text = node.text_at("expr");
    let selectors = text.ok_or(Obstacle::Missing).and_then(promql::parse);
    let mut query = Query::new(
        User { kind, name: name.to_owned(), place },
        text.unwrap_or_default(),
        selectors,
    );
    for (label, value) in node.get("labels").iter().flat_map(Document::entries) {
        // The value of a template is not known.
        let value = value.text().filter(|value| !value.contains("{{"));
        query.writes.extend(value.map(|value| (label.to_owned(), value.to_owned())));
    }
    let names: &[_] = if kind == UserKind::Alert {
        &[(METRIC_NAME, "ALERTS"), ("alertname", name)]
    } else {
        &[(METRIC_NAME, name)]
    };
    query.writes.extend(names.iter().map(|&(label, value)| (label.to_owned(), value.to_owned())));
    query
}

fn mistake(at: &Document, cause: &str) -> InputError {
    at.error(InputRule::Value { cause: cause.to_owned() })
}
