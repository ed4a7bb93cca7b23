//! Finds rules, dashboards and other queries in files.

use std::collections::BTreeSet;

use hcp_core::input::{Document, Input, InputError, InputRule, Place};

use super::found::Found;
use super::obstacle::Obstacle;
use super::passed_over::{PassReason, PassedOver};
use super::query::{Query, Usage, User, UserKind};
use super::selector::Selector;
use super::{grafana, promql, variables};
use crate::label::METRIC_NAME;

/// A text with one of these has rules or a dashboard, so it must be readable.
const SURE_MARKS: [&str; 5] = ["expr:", "\"expr\"", "\"panels\"", "\"templating\"", "match[]"];
/// A text with one of these may have a query.
const WEAK_MARKS: [&str; 5] = ["uery:", "uery\"", "ueries:", "matches:", "\"model\""];
/// The endings of the keys under which other programs keep queries, in lower case.
const QUERY_KEYS: [&str; 7] =
    ["query", "queries", "expr", "expression", "promql", "metric", "matches"];
/// A text under such a key is meant as PromQL if it has one of these.
const PROMQL_MARKS: [&str; 7] =
    ["rate(", "increase(", "sum(", " by (", "_over_time(", "=~\"", "=\""];

impl Usage {
    /// Reads the rules of Prometheus and Grafana, saved answers of `/api/v1/rules`, dashboards of
    /// Grafana and Perses, federations, and PromQL in other objects. They can be inside lists,
    /// ConfigMaps and [wrappers](Document::objects). [`Self::passed_over`] names the rest.
    ///
    /// # Errors
    ///
    /// An error if a document cannot be read, if it has a field `expr` in an unknown place, or if
    /// the input or a file that is named itself has no query.
    pub fn read(input: &Input) -> Result<Self, InputError> {
        let mut found = Found::default();
        for file in input.files() {
            let before = found.count();
            for document in file.documents() {
                found.read_objects(&document?, "")?;
            }
            if found.count() == before {
                if file.is_named() {
                    return Err(file.lacks("query of a rule or dashboard"));
                }
                let mut place = Place::default();
                place.file = file.name().into();
                found.passed_over.push(PassedOver { place, reason: PassReason::NoQuery });
            }
        }
        let usage = found.into_usage();
        if usage.queries.is_empty() {
            return Err(input.lacks("query of a rule or dashboard"));
        }
        Ok(usage)
    }
}

impl Found {
    /// `owner` is the name of the object that the document is in.
    fn read_objects(&mut self, document: &Document, owner: &str) -> Result<(), InputError> {
        for object in document.objects() {
            let object = object?;
            let is_object = object.get("metadata").is_some();
            let owner = if is_object { object.object_name() } else { owner.to_owned() };
            self.read_object(&object, if owner.is_empty() { "a file" } else { &owner })?;
        }
        Ok(())
    }

    fn read_object(&mut self, object: &Document, owner: &str) -> Result<(), InputError> {
        if object.text_at("apiVersion").is_some_and(|version| version.starts_with("loki.")) {
            self.pass_over(object, PassReason::OtherSource);
            return Ok(());
        }
        let body = object.get("spec").or_else(|| object.get("dashboard"));
        let body = body.as_ref().unwrap_or(object);
        match object.kind() {
            // A schema describes fields such as `expr`, but has no queries.
            "CustomResourceDefinition" => Ok(()),
            "ConfigMap" => self.read_config_map(object, owner),
            "GrafanaDashboard" => self.read_embedded(&json_of(object)?, owner),
            "GrafanaLibraryPanel" => {
                let panel = embedded(&json_of(object)?)?.single()?;
                let uid = object.text_at("spec.uid").or_else(|| panel.text_at("uid"));
                self.library.extend(uid.map(str::to_owned));
                grafana::read(&panel, owner, self);
                Ok(())
            }
            _ if grafana::is_dashboard(body) => {
                grafana::read(body, object.text_at("metadata.name").unwrap_or("dashboard"), self);
                Ok(())
            }
            _ => self.search(object, "", owner),
        }
    }

    fn read_config_map(&mut self, object: &Document, owner: &str) -> Result<(), InputError> {
        for (key, value) in object.get("binaryData").iter().flat_map(Document::entries) {
            if key.contains(".json") {
                return Err(mistake(
                    &value,
                    "a dashboard must be a text in data, not in binaryData",
                ));
            }
        }
        let data = object.get("data");
        let mut values = data.iter().flat_map(Document::entries);
        values.try_for_each(|(key, value)| self.read_text(&value, key, owner))
    }

    fn read_embedded(&mut self, value: &Document, owner: &str) -> Result<(), InputError> {
        for document in embedded(value)?.documents() {
            let document = document?;
            // A text alone would be read as itself again.
            if document.text().is_none() {
                self.read_objects(&document, owner)?;
            }
        }
        Ok(())
    }

    /// Reads all queries below the node, so that a mistake above a rule cannot hide it.
    fn search(&mut self, node: &Document, key: &str, owner: &str) -> Result<(), InputError> {
        if node.text().is_some() {
            return self.read_text(node, key, owner);
        }
        if let Some((name, kind, field)) = rule_of(node) {
            self.queries.push(rule(node, name, kind, node.get(field).as_ref()));
            // Without its dash, a rule becomes a part of the one before it.
            return node.repeated_keys().into_iter().next().map_or(Ok(()), Err);
        }
        if self.read_grafana_rule(node.get("grafana_alert").as_ref().unwrap_or(node)) {
            return Ok(());
        }
        if node.get("input_series").is_some() || node.get("promql_expr_test").is_some() {
            self.pass_over(node, PassReason::RuleTest);
            return Ok(());
        }
        if grafana::is_part(node) {
            grafana::read(node, owner, self);
            return Ok(());
        }
        if node.text_at("expr").is_some() {
            return Err(mistake(
                node,
                "this query belongs to no alert, recording rule or dashboard: a rule needs its \
                 name in the key alert or record beside expr",
            ));
        }
        let owner = node.text_at("job_name").unwrap_or(owner);
        node.items().try_for_each(|item| self.search(&item, key, owner))?;
        // The metadata of an object can have an old copy of it. Other metadata is read, because a
        // trigger of KEDA has its query there.
        let is_object = node.get("kind").is_some();
        let mut fields = node
            .entries()
            .filter(|(key, _)| *key != "labels" && !(is_object && *key == "metadata"));
        fields.try_for_each(|(key, child)| self.search(&child, key, owner))
    }

    /// Returns `false` if the node is not a rule of Grafana.
    fn read_grafana_rule(&mut self, node: &Document) -> bool {
        let data = node.get("data");
        let stages = data.iter().flat_map(Document::items);
        let stages: Vec<_> = stages.filter(|stage| stage.get("refId").is_some()).collect();
        let (name, kind) = match node.text_at("record.metric") {
            Some(metric) => (metric, UserKind::RecordingRule),
            None => (node.text_at("title").unwrap_or("without a title"), UserKind::Alert),
        };
        let mut is_rule = false;
        for stage in stages {
            let Some(model) = stage.get("model") else { continue };
            is_rule = true;
            let source = stage.text_at("datasourceUid").or_else(|| model.text_at("datasource.uid"));
            match model.get("expr").filter(|_| !grafana::has_other_source(&model)) {
                Some(expr) => self.queries.push(rule(node, name, kind, Some(&expr))),
                // Grafana computes these stages from the others.
                None if matches!(source, Some("__expr__" | "-100")) => {}
                None => self.pass_over(&model, PassReason::OtherSource),
            }
        }
        is_rule
    }

    /// Reads a text that is a query, or a file with queries. Most texts are neither.
    fn read_text(&mut self, node: &Document, key: &str, owner: &str) -> Result<(), InputError> {
        let text = node.text().unwrap_or_default();
        let has = |marks: &[&str]| marks.iter().any(|mark| text.contains(mark));
        let mut add = |kind, selectors| {
            let user = User { kind, name: owner.to_owned(), place: node.place() };
            self.queries.push(Query::new(user, text, selectors));
        };
        let key = key.to_ascii_lowercase();
        if key == "match[]" {
            add(UserKind::Federation, parse(text));
        } else if has(&["match[]=", "match%5B%5D="]) {
            let cause = "the match[] selectors for federation are inside a URL, where they are \
                not read; list them under params in the scrape configuration";
            add(UserKind::Federation, Err(Obstacle::Syntax(cause.to_owned())));
        } else if QUERY_KEYS.iter().any(|ending| key.ends_with(ending)) && !has(&SURE_MARKS) {
            let selectors = parse(text);
            let is_metric =
                |one: &Selector| one.name().is_none_or(|name| name.contains(['_', ':']));
            let is_promql = selectors.as_ref().is_ok_and(|all| all.iter().any(is_metric));
            if is_promql || has(&PROMQL_MARKS) {
                add(UserKind::Other, selectors);
            }
        } else if has(&SURE_MARKS) {
            self.read_embedded(node, owner)?;
        } else if has(&WEAK_MARKS) {
            if embedded(node)?.documents().all(|document| document.is_ok()) {
                self.read_embedded(node, owner)?;
            } else {
                self.pass_over(node, PassReason::OtherFormat);
            }
        }
        Ok(())
    }
}

/// Returns the name and the kind of a rule, and the key of its query.
fn rule_of(node: &Document) -> Option<(&str, UserKind, &'static str)> {
    let written = |key, kind| Some((node.text_at(key)?, kind, "expr"));
    // The form of `/api/v1/rules`.
    let served = |kind| Some((node.text_at("name")?, kind, "query"));
    match node.text_at("type").filter(|_| node.get("query").is_some()) {
        Some("alerting") => served(UserKind::Alert),
        Some("recording") => served(UserKind::RecordingRule),
        _ => {
            written("alert", UserKind::Alert).or_else(|| written("record", UserKind::RecordingRule))
        }
    }
}

/// Parses a query outside a dashboard. It can have the parameters of a template.
fn parse(text: &str) -> Result<Vec<Selector>, Obstacle> {
    let text = variables::from_template(text);
    if text.contains('$') {
        promql::parse(&variables::replace(&text, &BTreeSet::new()))
    } else {
        promql::parse(&text)
    }
}

fn rule(node: &Document, name: &str, kind: UserKind, expr: Option<&Document>) -> Query {
    let place = expr.unwrap_or(node).place();
    let text = expr.and_then(Document::text);
    let selectors = text.ok_or(Obstacle::Missing).and_then(parse);
    let mut query = Query::new(
        User { kind, name: name.to_owned(), place },
        text.unwrap_or_default(),
        selectors,
    );
    for (label, value) in node.get("labels").iter().flat_map(Document::entries) {
        // The value of a template is not known.
        let value = value.text().filter(|value| !value.contains("{{") && !value.contains("${"));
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

fn json_of(object: &Document) -> Result<Document, InputError> {
    let json = object.get("spec").and_then(|spec| spec.get("json"));
    json.ok_or_else(|| mistake(object, "the dashboard is not in spec.json"))
}

fn embedded(value: &Document) -> Result<Input, InputError> {
    Input::embedded(value).ok_or_else(|| mistake(value, "expected a text"))
}

fn mistake(at: &Document, cause: &str) -> InputError {
    at.error(InputRule::Value { cause: cause.to_owned() })
}
