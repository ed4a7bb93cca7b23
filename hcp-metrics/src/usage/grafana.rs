//! Finds the queries of a dashboard of Grafana or Perses.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::input::Document;

use super::found::Found;
use super::obstacle::Obstacle;
use super::passed_over::PassReason;
use super::perses::{self, Plugin};
use super::query::{Query, User, UserKind};
use super::selector::Selector;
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
    /// The variables whose values the dashboard lists.
    listed: BTreeMap<String, Vec<String>>,
    found: &'a mut Found,
}

pub(super) fn is_dashboard(document: &Document) -> bool {
    ["panels", "rows", "templating", "elements"].iter().any(|key| document.get(key).is_some())
}

/// Returns `true` for a dashboard, a library panel or a plugin of Perses within another document.
pub(super) fn is_part(node: &Document) -> bool {
    let has = |key| node.get(key).is_some();
    has("panels")
        || has("templating")
        || (has("uid") && has("model"))
        || node.text_at("plugin.kind").is_some()
}

/// Adds the queries of a dashboard. Every field `expr` counts, wherever a version of Grafana puts it.
/// `name` is for a dashboard without a title.
pub(super) fn read(document: &Document, name: &str, found: &mut Found) {
    let classic = document.get("templating").and_then(|templating| templating.get("list"));
    let lists = [classic, document.get("variables")];
    let listed: BTreeMap<_, _> =
        lists.iter().flatten().flat_map(Document::items).filter_map(|one| listed(&one)).collect();
    let is_numeric = |values: &[String]| values.iter().all(|value| value.parse::<f64>().is_ok());
    let numbers = listed
        .iter()
        .filter(|(_, values)| is_numeric(values))
        .map(|(name, _)| name.clone())
        .collect();
    let title = ["title", "display.name"].iter().find_map(|key| document.text_at(key));
    Dashboard { title: title.unwrap_or(name), numbers, listed, found }.visit(document, "", "");
}

/// Returns `true` if a query of Grafana has a data source that does not use PromQL.
pub(super) fn has_other_source(query: &Document) -> bool {
    source_of(query).is_some_and(|source| OTHER_SOURCES.contains(&source))
}

/// Returns the type of the data source that a node chooses. It is empty if it is not known.
fn source_of(node: &Document) -> Option<&str> {
    // The schema v2 has the type in `group`, and had it in `kind` before.
    let of_v2 = ["group", "kind", "spec.query.group", "spec.query.kind"];
    let mut types = of_v2.iter().filter_map(|key| node.text_at(key));
    types.find(|name| *name == "prometheus" || OTHER_SOURCES.contains(name)).or_else(|| {
        node.get("datasource").filter(|own| !own.is_null())?;
        Some(node.text_at("datasource.type").unwrap_or_default())
    })
}

/// A variable of an unknown type counts, too, so that its query is not lost.
fn is_query_variable(node: &Document) -> bool {
    match node.text_at("type") {
        // The condition of a panel's alert has this type, too.
        Some("query") => node.get("evaluator").is_none(),
        Some(
            "adhoc" | "constant" | "custom" | "datasource" | "groupby" | "interval" | "switch"
            | "textbox",
        ) => false,
        Some(_) => node.get("name").is_some() && node.get("query").is_some(),
        None => node.kind() == "QueryVariable",
    }
}

/// Returns the name and the values of a variable that lists all its values.
fn listed(variable: &Document) -> Option<(String, Vec<String>)> {
    let body = variable.get("spec").unwrap_or_else(|| variable.clone());
    let kind = variable.text_at("type").or_else(|| body.text_at("plugin.kind"));
    let values: Vec<_> = match kind.unwrap_or_else(|| variable.kind()) {
        "constant" | "ConstantVariable" => vec![body.text_at("query")?.trim().to_owned()],
        "custom" | "interval" | "CustomVariable" | "IntervalVariable" => {
            let options = body.text_at("query")?.split(',');
            // An option is `VALUE` or `TEXT : VALUE`.
            let values = options.map(|option| option.rsplit(" : ").next().unwrap_or(option));
            values.map(|value| value.trim().to_owned()).collect()
        }
        "StaticListVariable" => {
            let options = body.get("plugin")?.get("spec")?.get("values")?;
            let value =
                |one: Document| one.text().or_else(|| one.text_at("value")).map(str::to_owned);
            options.items().map(value).collect::<Option<_>>()?
        }
        _ => return None,
    };
    let has_more = body.text_at("auto") == Some("true")
        || ["allValue", "customAllValue"]
            .iter()
            .any(|key| body.text_at(key).is_some_and(|all| !all.is_empty()))
        || values.iter().any(|value| value.contains('$'));
    let name = body.text_at("name")?.to_owned();
    (!has_more && !values.is_empty()).then_some((name, values))
}

impl Dashboard<'_> {
    /// `title` and `source` are the nearest title and type of data source above the node.
    fn visit(&mut self, node: &Document, title: &str, source: &str) {
        let title = ["title", "name", "spec.display.name", "spec.name"]
            .iter()
            .find_map(|key| node.text_at(key))
            .unwrap_or(title);
        let source = source_of(node).unwrap_or(source);
        if let Some(plugin) = node.get("plugin").as_ref().and_then(perses::read) {
            return match plugin {
                Plugin::Prometheus(kind, text) => {
                    self.add(self.user(kind, title, node), text.as_deref());
                }
                Plugin::OtherSource => self.found.pass_over(node, PassReason::OtherSource),
            };
        }
        if let Some(uid) = node.text_at("uid").filter(|_| node.get("model").is_some()) {
            self.found.library.insert(uid.to_owned());
        }
        if let Some(panel) = node.get("libraryPanel").filter(|panel| !panel.is_null()) {
            let uid = panel.text_at("uid").unwrap_or_default().to_owned();
            self.found.references.push((self.user(UserKind::Panel, title, &panel), uid));
        }
        if !OTHER_SOURCES.contains(&source) {
            self.take(node, title);
        } else if node.get("expr").is_some() || node.get("refId").is_some() {
            self.found.pass_over(node, PassReason::OtherSource);
        }
        for child in node.items() {
            self.visit(&child, title, source);
        }
        for (key, child) in node.entries() {
            // A panel of Perses needs no title, because it has a key.
            self.visit(&child, if child.kind() == "Panel" { key } else { title }, source);
        }
    }

    fn user(&self, kind: UserKind, title: &str, at: &Document) -> User {
        User { kind, name: format!("{}: {title}", self.title), place: at.place() }
    }

    fn take(&mut self, node: &Document, title: &str) {
        if let Some(expr) = node.get("expr").filter(|expr| !expr.is_null()) {
            self.add(self.user(UserKind::Panel, title, &expr), expr.text());
        } else if is_query_variable(node) {
            let fields = [
                "query",
                "query.query",
                "spec.query.spec.query",
                "spec.query.spec.__legacyStringValue",
            ];
            let text = fields.iter().find_map(|field| node.text_at(field)).map(variable_query);
            self.add(self.user(UserKind::Variable, title, node), text.as_deref());
        }
    }

    /// Leaves out an empty query, which Grafana does not send.
    fn add(&mut self, user: User, text: Option<&str>) {
        if text.is_none_or(|text| !text.trim().is_empty()) {
            let selectors = text.ok_or(Obstacle::Missing).and_then(|text| self.parse(text));
            self.found.queries.push(Query::new(user, text.unwrap_or_default(), selectors));
        }
    }

    fn parse(&self, text: &str) -> Result<Vec<Selector>, Obstacle> {
        let parse = |text: &str| promql::parse(&variables::replace(text, &self.numbers));
        let text = &variables::from_template(text);
        parse(text).or_else(|obstacle| {
            let queries = variables::expand(text, &self.listed).ok_or(obstacle)?;
            let selectors: Result<Vec<_>, _> = queries.iter().map(|query| parse(query)).collect();
            Ok(selectors?.concat())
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
