//! Protobuf through the proxy, and the fallback to text.

use hcp_metrics::proxy::{Endpoint, FailureSeries};

use crate::PROTOBUF;
use crate::encode::*;
use crate::proxy::harness::*;

const FALLBACKS: &str = "hcp_metrics_proxy_protobuf_fallbacks_total{component=\"c\"}";
const ACCEPT: &[(&str, &str)] = &[("accept", PROTOBUF)];

/// Starts a target that answers with this protobuf if the request accepts it.
async fn target(body: Vec<u8>) -> Fake {
    Fake::start(move |head| {
        if head.contains("protobuf") {
            Reply::new(PROTOBUF, gzip(&body)).encoded("gzip").until_close()
        } else {
            Reply::new(TEXT, "h_sum 1\nh_count 3\n").whole()
        }
    })
    .await
}

fn native(labels: &[&str]) -> Vec<u8> {
    let metrics: Vec<_> = labels.iter().map(|labels| histogram(labels, &[1.0], Some(1))).collect();
    family("h", HISTOGRAM, &metrics)
}

/// Returns families that are longer than a piece of a response.
fn long() -> Vec<u8> {
    (0..8000).flat_map(|number| family(&format!("c{number}"), COUNTER, &[counter("")])).collect()
}

#[tokio::test]
async fn protobuf_stays_protobuf_whatever_the_rules_drop() {
    let target =
        target([long(), family("go", COUNTER, &[counter("")]), native(&[""])].concat()).await;
    let proxy = Proxy::start(endpoint(target.target(), dropping("go"))).await;
    let answer = scrape(&proxy, ACCEPT).await;
    assert_eq!(answer.header("content-type"), PROTOBUF);
    assert!(answer.whole && answer.body == [long(), native(&[""])].concat());

    proxy.service.set_rules("c", dropping("c.*|go|h_sum|h_bucket")).unwrap();
    let only_native = family("h", HISTOGRAM, &[histogram("", &[], Some(1))]);
    assert_eq!(
        scrape(&proxy, ACCEPT).await.body,
        [only_native, untyped("h_count", "", 3.0)].concat()
    );

    let text = Endpoint::new([target.target()], dropping("h_sum")).with_protobuf(false);
    proxy.service.set_config(patient_config().with_endpoint("c", text)).unwrap();
    assert_eq!(scrape(&proxy, ACCEPT).await.good(), "h_count 3\n");
    assert_eq!((proxy.failures().len(), target.requests().len()), (0, 3));
}

#[tokio::test]
async fn a_late_error_is_not_half_a_scrape() {
    let target = target([long(), vec![9, 10]].concat()).await;
    for (kept_bytes, kind) in [(1 << 20, "malformed"), (50_000, "limit_kept_bytes")] {
        let mut limits = patient_limits();
        limits.kept_bytes = kept_bytes;
        let proxy = Proxy::start(endpoint(target.target(), no_rules()).with_limits(limits)).await;
        assert_eq!(scrape(&proxy, ACCEPT).await.status, 502);
        assert_eq!(proxy.failures(), [kind]);
    }
}

#[tokio::test]
async fn targets_are_merged_in_a_format_that_suits_all() {
    let (good, broken, text) =
        (target(native(&[""])).await, target(vec![9]).await, Fake::with_text("a 1\n").await);
    let pod = |fake: &Fake, name: &str| fake.target().with_name(name).with_label("pod", name);
    let both = Endpoint::new([pod(&good, "1"), pod(&good, "2")], no_rules());
    let proxy = Proxy::start(
        patient_config().with_endpoint("c", both).with_failure_series(FailureSeries::HyperShift),
    )
    .await;
    assert_eq!(scrape(&proxy, ACCEPT).await.body, native(&["pod=1", "pod=2"]));

    proxy.service.set_rules("c", rules("[{action: labeldrop, regex: pod}]")).unwrap();
    assert_eq!(scrape(&proxy, ACCEPT).await.body, native(&[""]));

    proxy.service.set_rules("c", dropping("h|h_sum|h_bucket")).unwrap();
    let counts =
        ["pod=1", "pod=2"].map(|pod| message(4, &[labels(pod), message(5, &[double(1, 3.0)])]));
    assert_eq!(scrape(&proxy, ACCEPT).await.body, family("h_count", 3, &counts));

    proxy.service.set_rules("c", no_rules()).unwrap();
    proxy.service.set_targets("c", vec![pod(&good, "1"), pod(&text, "2")]).unwrap();
    assert_eq!(
        scrape(&proxy, ACCEPT).await.good(),
        "h_sum{pod=\"1\"} 1\nh_count{pod=\"1\"} 3\na{pod=\"2\"} 1\n"
    );
    assert_eq!(proxy.metric(FALLBACKS), 1);

    proxy.service.set_targets("c", vec![pod(&good, "1"), pod(&broken, "2")]).unwrap();
    let end = [counter("component=c pod=2"), native(&["pod=1"])].concat();
    assert!(scrape(&proxy, ACCEPT).await.body.ends_with(&end));
}
