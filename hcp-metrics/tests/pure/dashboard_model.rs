//! Checks that the shipped dashboard fits Grafana's JSON model.
//!
//! `data/grafana-dashboard.schema.json` is a JSON Schema for the part of that model that the dashboard uses. The schema names the
//! published types from which it was written. The TypeScript compiler accepts the dashboard for these types, too.
//!
//! The schema uses only keywords that [`Schema::check`] knows. Any other keyword fails the test, so that no rule is ignored. Some rules
//! cannot be expressed in a schema: `dashboards.rs` tests the grid and that ids are distinct, and a test below checks queries and
//! variables.
#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

use std::collections::BTreeSet;

use hcp_metrics::HostedClusterRef;
use hcp_metrics::dashboards::Template;
use serde_json::{Value, json};

/// A JSON Schema.
struct Schema(Value);

impl Schema {
    fn grafana() -> Self {
        Self(serde_json::from_str(include_str!("../data/grafana-dashboard.schema.json")).unwrap())
    }

    /// Returns an error for each place at which `value` does not fit the schema.
    fn errors(&self, value: &Value) -> Vec<String> {
        let mut errors = Vec::new();
        self.check(&self.0, value, "", &mut errors);
        errors
    }

    fn check(&self, schema: &Value, value: &Value, at: &str, errors: &mut Vec<String>) {
        for (keyword, wanted) in schema.as_object().unwrap() {
            let holds = match keyword.as_str() {
                "$comment" | "$defs" => true,
                "$ref" => {
                    let pointer = wanted.as_str().unwrap().strip_prefix('#').unwrap();
                    self.check(self.0.pointer(pointer).unwrap(), value, at, errors);
                    true
                }
                "anyOf" => return self.any_of(wanted, value, at, errors),
                "properties" | "additionalProperties" | "required" | "items" => {
                    self.within(keyword, schema, value, at, errors);
                    true
                }
                _ => holds(keyword, wanted, value),
            };
            if !holds {
                errors.push(format!("{at}: {value} violates {keyword} {wanted}"));
            }
        }
    }

    /// Adds the errors of the alternative that fits `value` best.
    fn any_of(&self, wanted: &Value, value: &Value, at: &str, errors: &mut Vec<String>) {
        let nearest = wanted.as_array().unwrap().iter().map(|schema| {
            let mut errors = Vec::new();
            self.check(schema, value, at, &mut errors);
            errors
        });
        errors.extend(nearest.min_by_key(Vec::len).unwrap());
    }

    fn within(
        &self,
        keyword: &str,
        schema: &Value,
        value: &Value,
        at: &str,
        errors: &mut Vec<String>,
    ) {
        let (fields, list) = (value.as_object(), value.as_array());
        match keyword {
            "properties" => {
                for (name, schema) in schema[keyword].as_object().unwrap() {
                    if let Some(value) = fields.and_then(|fields| fields.get(name)) {
                        self.check(schema, value, &format!("{at}/{name}"), errors);
                    }
                }
            }
            "required" => {
                let names =
                    schema[keyword].as_array().unwrap().iter().map(|name| name.as_str().unwrap());
                let missing =
                    names.filter(|name| fields.is_some_and(|fields| !fields.contains_key(*name)));
                errors.extend(missing.map(|name| format!("{at}: {name} is missing")));
            }
            "additionalProperties" => {
                assert_eq!(schema[keyword], false, "no other value is known");
                let names = fields.into_iter().flat_map(|fields| fields.keys());
                let unknown = names.filter(|name| schema["properties"].get(name).is_none());
                errors.extend(unknown.map(|name| format!("{at}: {name} is unknown")));
            }
            _ => {
                for (index, value) in list.into_iter().flatten().enumerate() {
                    self.check(&schema[keyword], value, &format!("{at}/{index}"), errors);
                }
            }
        }
    }
}

/// Returns `true` if `value` fits a keyword that concerns only this value. Bounds for other types always hold.
fn holds(keyword: &str, wanted: &Value, value: &Value) -> bool {
    let bound = wanted.as_f64().unwrap_or_default();
    let length = |length: usize| u32::try_from(length).map_or(f64::INFINITY, f64::from);
    let text = value.as_str().map(|text| length(text.chars().count()));
    let list = value.as_array().map(|list| length(list.len()));
    match keyword {
        "type" => match wanted {
            Value::Array(types) => types.iter().any(|wanted| is_a(wanted, value)),
            wanted => is_a(wanted, value),
        },
        "enum" => wanted.as_array().unwrap().contains(value),
        "const" => wanted == value,
        "minimum" => value.as_f64().is_none_or(|number| number >= bound),
        "maximum" => value.as_f64().is_none_or(|number| number <= bound),
        "minLength" => text.is_none_or(|length| length >= bound),
        "maxLength" => text.is_none_or(|length| length <= bound),
        "minItems" => list.is_none_or(|length| length >= bound),
        "maxItems" => list.is_none_or(|length| length <= bound),
        other => panic!("keyword {other} is unknown"),
    }
}

fn is_a(wanted: &Value, value: &Value) -> bool {
    match wanted.as_str().unwrap() {
        "object" => value.is_object(),
        "array" => value.is_array(),
        "string" => value.is_string(),
        "boolean" => value.is_boolean(),
        "number" => value.is_number(),
        "integer" => value.is_i64() || value.is_u64(),
        other => panic!("type {other} is unknown"),
    }
}

fn shipped() -> Value {
    let cluster = HostedClusterRef::new("clusters", "prod", "6b6cbd9e-91a3-4b0a-9fbd-0d0a3a6f2c11");
    serde_json::from_str(&Template::shipped().fill(&cluster)).unwrap()
}

#[test]
fn the_shipped_dashboard_fits_grafanas_model() {
    assert_eq!(Schema::grafana().errors(&shipped()), [""; 0]);
}

/// After any of these changes, Grafana does not load the dashboard, or shows nothing.
#[test]
fn errors_are_reported_at_their_place() {
    for (pointer, name, value, error) in [
        ("", "schemaVersion", json!("41"), "/schemaVersion: \"41\" violates type \"integer\""),
        ("", "uid", json!("short"), "/uid: \"short\" violates minLength 8"),
        ("", "rows", json!([]), ": rows is unknown"),
        ("/time", "from", Value::Null, "/time/from: null violates type \"string\""),
        (
            "/templating/list/0",
            "type",
            json!("data"),
            "/templating/list/0/type: \"data\" violates enum",
        ),
        ("/templating/list/0", "current", json!({}), "/templating/list/0/current: text is missing"),
        (
            "/panels/0",
            "collapsed",
            json!("no"),
            "/panels/0/collapsed: \"no\" violates type \"boolean\"",
        ),
        (
            "/panels/1",
            "type",
            json!("graph"),
            "/panels/1/type: \"graph\" violates const \"timeseries\"",
        ),
        ("/panels/1/gridPos", "w", json!(25), "/panels/1/gridPos/w: 25 violates maximum 24"),
        ("/panels/1", "targets", json!([]), "/panels/1/targets: [] violates minItems 1"),
        ("/panels/1/targets/0", "query", json!("up"), "/panels/1/targets/0: query is unknown"),
        (
            "/panels/1/targets/0/datasource",
            "uid",
            json!("a"),
            "/panels/1/targets/0/datasource/uid: \"a\" violates const",
        ),
        (
            "/panels/1/options/tooltip",
            "sort",
            json!("up"),
            "/panels/1/options/tooltip/sort: \"up\" violates enum",
        ),
    ] {
        let mut dashboard = shipped();
        dashboard.pointer_mut(pointer).unwrap()[name] = value;
        let errors = Schema::grafana().errors(&dashboard);
        assert!(errors.iter().any(|found| found.starts_with(error)), "{error}: {errors:?}");
    }
}

#[test]
fn queries_of_a_panel_are_distinct_and_use_variables_that_exist() {
    let dashboard = shipped();
    let variables: BTreeSet<_> = dashboard["templating"]["list"]
        .as_array()
        .unwrap()
        .iter()
        .map(|variable| format!("${{{}}}", variable["name"].as_str().unwrap()))
        .collect();
    for panel in dashboard["panels"].as_array().unwrap() {
        let mut ids = BTreeSet::new();
        for target in panel["targets"].as_array().into_iter().flatten() {
            assert!(ids.insert(target["refId"].as_str().unwrap()), "{panel}");
            assert!(variables.contains(target["datasource"]["uid"].as_str().unwrap()), "{panel}");
        }
    }
}
