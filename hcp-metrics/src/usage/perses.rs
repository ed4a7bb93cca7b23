//! The queries of Perses. Source: Perses, the plugins for Prometheus.

use hcp_core::input::Document;

use super::query::UserKind;

/// The query of a plugin.
pub(super) enum Plugin {
    /// PromQL for the series that it reads, or `None` if the text is missing.
    Prometheus(UserKind, Option<String>),
    OtherSource,
}

/// Returns `None` for a plugin without a query, such as a chart.
pub(super) fn read(plugin: &Document) -> Option<Plugin> {
    let label = plugin.text_at("spec.labelName");
    let by_label = |series: &str| format!("group by ({}) ({series})", label.unwrap_or_default());
    let matchers = || {
        let list = plugin.get("spec").and_then(|spec| spec.get("matchers"));
        let items: Vec<_> = list.iter().flat_map(Document::items).collect();
        let texts: Vec<_> = items.iter().filter_map(Document::text).collect();
        let all = || format!("{{{}!=\"\"}}", label.unwrap_or("__name__"));
        if texts.is_empty() { all() } else { texts.join(" or ") }
    };
    Some(match plugin.kind() {
        "PrometheusPromQLVariable" => {
            Plugin::Prometheus(UserKind::Variable, plugin.text_at("spec.expr").map(by_label))
        }
        "PrometheusLabelValuesVariable" | "PrometheusLabelNamesVariable" => {
            Plugin::Prometheus(UserKind::Variable, Some(by_label(&matchers())))
        }
        "PrometheusDatasource" => return None,
        kind if kind.starts_with("Prometheus") => {
            let text = plugin.text_at("spec.query").or_else(|| plugin.text_at("spec.expr"));
            Plugin::Prometheus(UserKind::Panel, text.map(str::to_owned))
        }
        kind if kind.ends_with("Query") => Plugin::OtherSource,
        _ => return None,
    })
}
