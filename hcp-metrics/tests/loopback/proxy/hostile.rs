//! Hostile targets and scrapers, which must not affect anybody else.

use std::time::Duration;

use hcp_metrics::proxy::{
    Dialer, Endpoint, Limits, ProxyConfig, ProxyMetrics, ProxyService, Target,
};
use http_body_util::BodyExt;
use tower_service::Service;

use crate::proxy::harness::*;

/// Starts a proxy for a target that repeats `piece` for ever, and always has data to read.
async fn endless(encoding: &'static str, piece: Vec<u8>, timeout: Duration) -> Proxy {
    let head = Reply::new(TEXT, Vec::new()).encoded(encoding).head("connection: close\r\n");
    let mut limits = patient_limits();
    (limits.timeout, limits.decompressed_bytes, limits.samples) = (timeout, u64::MAX, 9);
    let target = Target::new("http://endless/metrics").expect("a URL");
    let config = endpoint(target, dropping("dropped")).with_limits(limits);
    Proxy::start(config.with_dialer(Endless::dialer(head, piece))).await
}

#[tokio::test]
async fn the_timeout_ends_an_endless_answer() {
    for (encoding, piece) in
        [("gzip", gzip(b"")), ("gzip", gzip(b"dropped 1\n")), ("identity", b"dropped 1\n".to_vec())]
    {
        let proxy = endless(encoding, piece, Duration::from_millis(50)).await;
        scrape(&proxy, &[]).await.bad();
        assert_eq!(proxy.failures(), ["timeout"]);
    }
}

/// All tasks share one thread, so the health check is answered only if the scrape yields.
#[tokio::test]
async fn a_scrape_lets_the_host_work() {
    for (encoding, piece) in [("gzip", gzip(b"")), ("identity", b"dropped 1\n".to_vec())] {
        let proxy = endless(encoding, piece, LONG).await;
        let health = async {
            while proxy.metric("hcp_metrics_proxy_scrapes_in_flight") == 0 {
                tokio::task::yield_now().await;
            }
            Scraper::send(proxy.address, ask("/healthz", &[])).await.finish().await
        };
        tokio::select! {
            answer = scrape(&proxy, &[]) => panic!("it has no end: {answer:?}"),
            health = health => assert_eq!(health.status, 200),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_timeout_covers_the_whole_answer() {
    let lines: Vec<_> = (0..10_000).map(|i| format!("a{{i=\"{i}\"}} 1\n")).collect();
    let text = lines.concat();
    let reply = Reply::new(TEXT, Vec::new()).head("connection: close\r\n");
    let targets = ["1", "2"].map(|pod| {
        Target::new(&format!("http://{pod}/metrics")).expect("a URL").with_label("pod", pod)
    });
    let config = ProxyConfig::default().with_endpoint("c", Endpoint::new(targets, no_rules()));
    let config = config.with_dialer(in_memory([reply, text.into_bytes()].concat()));
    let mut service = ProxyService::new(config, ProxyMetrics::default()).expect("right");
    let answer = service.call(ask("/metrics/c", &[])).await.expect("never fails");
    assert_eq!(answer.status(), 200);
    let mut body = answer.into_body();
    body.frame().await.expect("a piece").expect("in time");
    tokio::time::advance(Limits::default().timeout).await;
    body.frame().await.expect("a piece").expect_err("too late");
}

#[tokio::test]
async fn names_without_samples_count_as_memory() {
    let lines: Vec<_> = (0..200_000).map(|i| format!("# HELP n{i} x\n")).collect();
    let text = lines.concat();
    let bytes = text.len();
    let fake = Fake::with_text(text).await;
    let targets = ["1", "2"].map(|pod| fake.target().with_name(pod).with_label("pod", pod));
    let config = patient_config().with_endpoint("c", Endpoint::new(targets, no_rules()));
    for (allowed, failures) in [(3 * bytes, vec!["limit_kept_bytes"; 2]), (64 * bytes, vec![])] {
        let mut limits = patient_limits();
        limits.kept_bytes = allowed;
        let proxy = Proxy::start(config.clone().with_limits(limits)).await;
        let answer = scrape(&proxy, &[]).await;
        assert_eq!(proxy.failures(), failures, "{}", answer.status);
    }
}

#[tokio::test]
async fn the_timeout_ends_endless_informational_responses() {
    let dialer = Endless::dialer(Vec::new(), b"HTTP/1.1 100 Continue\r\n\r\n".to_vec());
    let target = Target::new("http://endless/metrics")
        .expect("a URL")
        .with_timeout(Duration::from_millis(50));
    let proxy = Proxy::start(endpoint(target, no_rules()).with_dialer(dialer)).await;
    scrape(&proxy, &[]).await.bad();
    assert_eq!(proxy.failures(), ["timeout"]);
}

#[tokio::test(start_paused = true)]
async fn a_target_that_hangs_leaves_time_for_the_others() {
    let dialer = Dialer::new(async |host: String, _| {
        if host == "hangs" {
            std::future::pending::<()>().await;
        }
        let head = Reply::new(TEXT, Vec::new()).head("content-length: 4\r\n");
        Ok(Endless::new(head, b"a 1\n".to_vec()))
    });
    let targets = ["hangs", "good"].map(|pod| {
        Target::new(&format!("http://{pod}/metrics")).expect("a URL").with_label("pod", pod)
    });
    let config = ProxyConfig::default().with_endpoint("c", Endpoint::new(targets, no_rules()));
    let mut service =
        ProxyService::new(config.with_dialer(dialer), ProxyMetrics::default()).expect("right");
    let answer = service.call(ask("/metrics/c", &[])).await.expect("never fails");
    let body = answer.into_body().collect().await.expect("in time").to_bytes();
    assert!(body.ends_with(b"a{pod=\"good\"} 1\n"), "{body:?}");
}

#[tokio::test]
async fn a_target_that_sends_too_much_fails_alone() {
    let samples: Vec<_> = (0..11).map(|i| format!("a{i} 1\n")).collect();
    for (text, kind, status) in [
        (samples.concat(), "samples", 200),
        ("# a comment\n".repeat(1000), "kept_bytes", 200),
        ("# HELP a a\n# HELP b b\n".repeat(20), "kept_bytes", 200),
        // Only the sum is too large.
        (samples[1..].concat(), "samples", 502),
    ] {
        let (evil, good) = (Fake::with_text(text).await, Fake::with_text("ok 1\n").await);
        let targets = [(&evil, "evil"), (&good, "good")]
            .map(|(fake, pod)| fake.target().with_name(pod).with_label("pod", pod));
        let mut limits = patient_limits();
        limits.samples = 10;
        limits.kept_bytes = 20_000;
        let config = patient_config().with_endpoint("c", Endpoint::new(targets, no_rules()));
        let proxy = Proxy::start(config.with_limits(limits)).await;
        assert_eq!(scrape(&proxy, &[]).await.status, status);
        let labels = format!("component=\"c\",target=\"evil\",kind=\"limit_{kind}\"");
        assert_eq!(proxy.metric(&format!("hcp_metrics_proxy_scrape_errors_total{{{labels}}}")), 1);
    }
}
