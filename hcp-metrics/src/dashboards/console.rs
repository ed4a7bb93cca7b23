//! The panels that the console of OpenShift draws.
//!
//! Source: openshift/console and openshift/monitoring-plugin, the component `Card` of dashboards.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Template;

/// The console leaves out a panel of any other type, without a message.
pub(super) const DRAWN: [&str; 5] =
    ["gauge", "grafana-piechart-panel", "graph", "singlestat", "table"];
/// The keys of a dashboard or a row that have rows or panels.
const LISTS: [&str; 2] = ["rows", "panels"];

impl Template {
    /// Returns the template with each panel of the type `timeseries` turned into a `graph`.
    ///
    /// Grafana writes `timeseries` today, but the console of OpenShift draws only the older type.
    #[must_use]
    pub fn for_console(&self) -> Self {
        let mut model = self.model();
        convert(&mut model);
        Self::of_model(&model)
    }
}

fn convert(parent: &mut Value) {
    for list in LISTS {
        for panel in parent.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten() {
            convert(panel);
            if panel["type"] != "timeseries" {
                continue;
            }
            let defaults = &panel["fieldConfig"]["defaults"];
            let unit = defaults["unit"].as_str().unwrap_or("short").to_owned();
            let is_stacked = defaults["custom"]["stacking"]["mode"] == "normal";
            let has_legend = panel["options"]["legend"]["showLegend"] != false;
            panel["type"] = json!("graph");
            panel["stack"] = json!(is_stacked);
            panel["legend"] = json!({ "show": has_legend });
            panel["yaxes"] = json!([{ "format": unit }, { "format": "short" }]);
        }
    }
}

/// Counts the panels of each type, without the rows.
pub(super) fn count_panels<'a>(parent: &'a Value, counts: &mut BTreeMap<&'a str, usize>) {
    for panel in LISTS.iter().filter_map(|list| parent[list].as_array()).flatten() {
        count_panels(panel, counts);
        if let Some(kind) = panel["type"].as_str().filter(|kind| *kind != "row") {
            *counts.entry(kind).or_default() += 1;
        }
    }
}
