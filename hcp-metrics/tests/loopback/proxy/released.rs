//! The routes and metrics that releases of the proxy have served.

#[path = "../../../../hcp/tests/frozen/mod.rs"]
mod frozen;
#[path = "../../../../hcp/tests/frozen/series.rs"]
mod series;

use hcp_metrics::proxy::Endpoint;

use crate::PROTOBUF;
use crate::encode::{HISTOGRAM, family, histogram};
use crate::proxy::harness::*;

#[tokio::test]
async fn released_routes_and_metrics_are_kept() {
    let native = Fake::start(|head| {
        if !head.contains("protobuf") {
            return Reply::new(TEXT, "h_sum 1\nh_count 3\n").whole();
        }
        Reply::new(PROTOBUF, family("h", HISTOGRAM, &[histogram("", &[1.0], Some(1))])).whole()
    })
    .await;
    let good = Fake::with_text("a 1\n").await;
    let broken = Fake::start(|_| Reply::new(TEXT, "a 1\n").cut_off()).await;
    let targets = [good.target(), broken.target().with_label("pod", "broken")];
    let config =
        patient_config().with_endpoint("merged", Endpoint::new(targets, no_rules())).with_endpoint(
            "c",
            Endpoint::new(
                [native.target(), good.target().with_label("pod", "text")],
                dropping("h_sum"),
            ),
        );
    let proxy = Proxy::start(config).await;

    // Each of these events gives a family its first series.
    let mixed = scrape(&proxy, &[("accept", PROTOBUF)]).await;
    assert!(mixed.good().ends_with("h_count 3\na{pod=\"text\"} 1\n"), "{}", mixed.text());
    for route in ["/healthz", "/metrics/merged"] {
        Scraper::send(proxy.address, ask(route, &[])).await.finish().await.good();
    }
    Scraper::send(proxy.address, ask("/", &[])).await.finish().await;
    let pki = Pki::new();
    let server = pki.server(None);
    std::fs::write(pki.path("proxy.crt"), "").unwrap();
    assert_eq!(proxy.service.reload_certificates(Some(&server)).len(), 1);

    frozen::assert_kept("metrics.txt", series::names_in(&proxy.metrics()));
}
