//! Finds the queries of a Grafana dashboard.

use std::collections::BTreeSet;

use hcp_core::input::Document;

use super::obstacle::Obstacle;
use super::query::{Query, User, UserKind};
use super::{promql, variables};

/// Types of data sources that certainly do not use PromQL.
const OTHER_SOURCES: [&str; 8] = [
    "loki",
    "tempo",
    "elasticsearch",
    "influxdb",
    "graphite",
    "mysql",
    "grafana-postgresql-datasource",
    "cloudwatch",
];

struct Dashboard<'a> {
    title: &'a str,
    /// The variables whose values are all numbers.
    numbers: BTreeSet<String>,
    queries: &'a mut Vec<Query>,
}

pub(super) fn is_dashboard(document: &Document) -> bool {
    ["panels", "rows", "templating", "elements"].iter().any(|key| document.get(key).is_some())
}

/// Adds the queries of a dashboard. Every field `expr` counts, wherever a version of Grafana puts it.
pub(super) fn read(document: &Document, queries: &mut Vec<Query>) {
    let list = document.get("templating").and_then(|templating| templating.get("list"));
    let numbers =
        list.iter().flat_map(Document::items).filter_map(|variable| numeric(&variable)).collect();
    let title = document.text_at("title").unwrap_or("dashboard");
    Dashboard { title, numbers, queries }.visit(document, "", "");
}

/// A variable of an unknown type counts, too, so that its query is not lost.
fn is_query_variable(node: &Document) -> bool {
    match node.text_at("type") {
        Some("query") => true,
        Some(
            "adhoc" | "constant" | "custom" | "datasource" | "groupby" | "interval" | "switch"
            | "textbox",
        ) => false,
        Some(_) => node.get("name").is_some() && node.get("query").is_some(),
        None => node.kind() == "QueryVariable",
    }
}

fn numeric(variable: &Document) -> Option<String> {
    let is_listed = matches!(variable.text_at("type")?, "constant" | "custom");
    let is_numeric =
        variable.text_at("query")?.split(',').all(|value| value.trim().parse::<f64>().is_ok());
    variable.text_at("name").filter(|_| is_listed && is_numeric).map(str::to_owned)
}

impl Dashboard<'_> {
    /// `title` and `source` are the nearest title and type of data source above the node.
    fn visit(&mut self, node: &Document, title: &str, source: &str) {
        let title = ["title", "name", "spec.name"]
            .iter()
            .find_map(|key| node.text_at(key))
            .unwrap_or(title);
        let own = node.get("datasource").filter(|own| !own.is_null());
        let source = own.as_ref().map_or(source, |own| own.text_at("type").unwrap_or_default());
        if !OTHER_SOURCES.contains(&source) {
            self.take(node, title);
        }
        for child in node.items().chain(node.entries().map(|(_, child)| child)) {
            self.visit(&child, title, source);
        }
    }

    fn take(&mut self, node: &Document, title: &str) {
        let user = |kind, at: &Document| User {
            kind,
            name: format!("{}: {title}", self.title),
            place: at.place(),
        };
        let query = if let Some(expr) = node.get("expr").filter(|expr| !expr.is_null()) {
            self.query(user(UserKind::Panel, &expr), expr.text())
        } else if is_query_variable(node) {
            let fields = [
                "query",
                "query.query",
                "spec.query.spec.query",
                "spec.query.spec.__legacyStringValue",
            ];
            let text = fields.iter().find_map(|field| node.text_at(field)).map(variable_query);
            self.query(user(UserKind::Variable, node), text.as_deref())
        } else {
            node.get("libraryPanel")
                .and_then(|panel| self.query(user(UserKind::Panel, &panel), None))
        };
        self.queries.extend(query);
    }

    /// Returns `None` for an empty query, which Grafana does not send.
    fn query(&self, user: User, text: Option<&str>) -> Option<Query> {
        let Some(text) = text else { return Some(Query::new(user, "", Err(Obstacle::Missing))) };
        (!text.trim().is_empty()).then(|| {
            Query::new(user, text, promql::parse(&variables::replace(text, &self.numbers)))
        })
    }
}

/// Returns PromQL that reads the same series as the query of a variable. Source: Grafana, "Prometheus template variables".
fn variable_query(text: &str) -> String {
    let call = text.trim().strip_suffix(')').and_then(|call| call.split_once('('));
    match call.map(|(function, arguments)| (function.trim(), arguments.trim())) {
        Some(("label_values", arguments)) => match arguments.rsplit_once(',') {
            Some((series, label)) => format!("group by ({}) ({series})", label.trim()),
            None => format!("group by ({arguments}) ({{{arguments}!=\"\"}})"),
        },
        Some(("label_names", "")) => "{__name__!=\"\"}".to_owned(),
        Some(("label_names" | "query_result", query)) => query.to_owned(),
        Some(("metrics", regex)) => format!("{{__name__=~`.*(?:{regex}).*`,__name__!=\"\"}}"),
        _ => text.to_owned(),
    }
}
