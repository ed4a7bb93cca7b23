//! The routes and metrics that releases have served.

use super::http::get;
use crate::frozen::assert_kept;
use crate::series::names_in;

/// Add new routes here. They are frozen at the next release.
const ROUTES: &[&str] = &[
    "/",
    "/clusters/clusters/prod",
    "/clusters/clusters/prod/status.json",
    "/livez",
    "/metrics",
    "/page.css",
    "/page.js",
    "/readyz",
    "/status.json",
];

/// Needs a runtime that has a problem, has probed and backed up `clusters/prod`, and whose proxy
/// has been scraped.
pub(super) async fn routes_and_metrics_are_kept(port: u16, metrics: &str) {
    let mut routes = Vec::new();
    for route in ROUTES {
        let answer = get(port, route).await;
        assert!(answer.starts_with("HTTP/1.1 200"), "{route}: {answer}");
        let kind = answer.lines().find_map(|line| line.strip_prefix("content-type: ")).unwrap();
        routes.push(format!("{route} {}", kind.split(';').next().unwrap()));
    }
    assert_kept("routes.txt", routes);

    // `hcp-metrics` has the list for the proxy. One of its metrics shows the prefix here.
    let mut names = names_in(metrics);
    names.retain(|name| {
        !name.starts_with("hcp_metrics_proxy_") || name == "hcp_metrics_proxy_scrapes_total"
    });
    assert_kept("metrics.txt", names);

    for (query, is_listed) in [("q=prod", true), ("q=other", false), ("severity=ok", false)] {
        let answer = get(port, &format!("/status.json?{query}")).await;
        assert_eq!(answer.contains(r#""cluster":"clusters/prod""#), is_listed, "{query}: {answer}");
    }
}
