//! A real Prometheus judges the sums: the `increase` of each total is that of its raw series.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use fastrand::Rng;
use hcp_metrics::exposition::{Filter, FilterOptions, Format, Sums};
use hcp_metrics::proxy::{
    Endpoint, Limits, ProxyConfig, ProxyMetrics, ProxyService, Target, serve,
};
use hcp_metrics::relabel::{Rule, Rules};
use hcp_testkit::Prometheus;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::bench;
use super::fixture::{Exposition, Fixture};
use crate::changing_target::{ChangingTarget, FAMILIES, RULES, exposition};

const PATIENCE: Duration = Duration::from_secs(300);
/// The number of states of each target. Each job scrapes each state.
const STATES: u32 = 50;
const NAMES: [&str; 4] = ["calls_total", "seconds_bucket", "seconds_sum", "seconds_count"];
/// No input grows this much during the test, so a higher value is from before the test.
const OLD_VALUE: u32 = 10_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prometheus_judges_the_sums_of_4_targets() {
    judge(4).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask test --all"]
async fn prometheus_judges_the_sums_of_16_targets() {
    judge(16).await;
}

#[expect(clippy::print_stdout, reason = "shows the deviations")]
async fn judge(seeds: u64) {
    let fixture = Fixture::start().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let jobs = jobs(seeds, fixture.address, listener.local_addr().expect("an address"));
    let target =
        |seed| Target::new(&format!("http://{}/raw{seed}", fixture.address)).expect("a URL");
    let mut limits = Limits::default();
    limits.timeout = PATIENCE;
    let mut config = ProxyConfig::default().with_limits(limits);
    for seed in 0..seeds {
        let endpoint = Endpoint::new([target(seed)], rules()).with_sums(sums());
        config = config.with_endpoint(seed.to_string(), endpoint);
    }
    let proxy = ProxyService::new(config, ProxyMetrics::default()).expect("a configuration");
    let _serving =
        JoinSet::from_iter([serve(listener, proxy.clone(), None, CancellationToken::new())]);
    let server = Prometheus::start(&bench::program(2), &jobs.to_string()).await.expect("a server");

    let mut rng = Rng::with_seed(1);
    let mut targets: Vec<_> = (0..seeds).map(|seed| ChangingTarget::new(seed, |_| 0)).collect();
    let mut known_inputs = BTreeSet::new();
    // The manual's limit "an unknown input appears with an old value": the restarted proxy has never seen the input.
    let mut seeds_at_limit = BTreeSet::new();
    for state in 0..STATES {
        let mut failing = 0;
        for (seed, changing) in (0..).zip(&mut targets) {
            // Prometheus cannot extrapolate a series with few samples, so the last states are calm.
            if (2..STATES - 8).contains(&state) && rng.u8(..4) == 0 {
                changing.change();
            }
            changing.grow();
            // A restart loses the growth since the last good scrape: 2 % for each state.
            let restart = 10 + seed;
            let is_near_restart = (restart - 1..=restart).contains(&u64::from(state));
            let fails = (2..STATES - 2).contains(&state) && rng.u8(..15) == 0 && !is_near_restart;
            failing += u64::from(fails);
            if !fails && u64::from(state) >= restart {
                for sample in changing.samples() {
                    let is_unknown = known_inputs.insert((seed, sample.path));
                    if is_unknown && u64::from(state) > restart && sample.value > OLD_VALUE {
                        seeds_at_limit.insert(seed);
                    }
                }
            }
            show(&fixture, seed, (!fails).then_some(changing), state);
            if u64::from(state) == restart {
                // Without its target, the endpoint loses its memory, as in a restart.
                for targets in [Vec::new(), vec![target(seed)]] {
                    proxy.set_targets(&seed.to_string(), targets).expect("a component");
                }
            }
        }
        let scraped = format!("count(state == {state}) == {}", 4 * (seeds - failing));
        if failing < seeds {
            server.wait_for(&scraped, PATIENCE, |found| !found.is_empty()).await.expect("scrapes");
        }
    }

    let mut worst = BTreeMap::new();
    for seed in 0..seeds {
        for way in ["replica-a", "replica-b", "stateless"] {
            worst.insert((way, seed), deviation(&server, seed, way).await);
        }
    }
    println!("the largest deviation from the raw series, by way and seed: {worst:?}");
    assert!(seeds_at_limit.len() * 8 <= targets.len(), "too few are judged: {seeds_at_limit:?}");
    for ((way, seed), deviation) in worst {
        let is_right = way != "stateless" && !seeds_at_limit.contains(&seed);
        assert_eq!(deviation <= 0.05, is_right, "{way}, seed {seed}: {deviation}");
    }
}

fn rules() -> Rules {
    Rules::compile(&Rule::list_from_json(RULES).expect("rules")).expect("valid rules")
}

fn sums() -> Sums {
    Sums::of(FAMILIES).expect("a regex")
}

fn jobs(seeds: u64, direct: SocketAddr, proxy: SocketAddr) -> Value {
    let mut jobs = Vec::new();
    for seed in 0..seeds {
        for (way, address, path) in [
            ("raw", direct, "raw"),
            ("stateless", direct, "stateless"),
            ("replica-a", proxy, "metrics/"),
            ("replica-b", proxy, "metrics/"),
        ] {
            jobs.push(json!({
                "job_name": format!("{way}{seed}"),
                "metrics_path": format!("/{path}{seed}"),
                "static_configs": [{ "targets": [address] }],
            }));
        }
    }
    json!({ "global": { "scrape_interval": "300ms" }, "scrape_configs": jobs })
}

/// Shows the series of a target, and their plain sums. Without a target, all scrapes fail.
fn show(fixture: &Fixture, seed: u64, target: Option<&ChangingTarget>, state: u32) {
    let mut raw = b"broken{".to_vec();
    let mut stateless = raw.clone();
    if let Some(target) = target {
        raw = format!("state {state}\n{}", exposition(&target.samples(), Format::Text)).into();
        stateless.clear();
        let mut filter = Filter::new(rules(), FilterOptions::default()).with_sums(sums());
        filter.push(&raw, &mut stateless).expect("an exposition");
        filter.finish(&mut stateless).expect("an exposition");
    }
    fixture.show(&format!("raw{seed}"), Exposition::Text(raw.into()));
    fixture.show(&format!("stateless{seed}"), Exposition::Text(stateless.into()));
}

/// Returns the largest share by which the `increase` of a total differs from that of its raw series.
async fn deviation(server: &Prometheus, seed: u64, way: &str) -> f64 {
    let mut worst = 0.0_f64;
    for name in NAMES {
        // With the offset, each series is extrapolated by half an interval, whenever its job scrapes.
        let increase = |way| {
            format!("sum by (code, le) (increase({name}{{job='{way}{seed}'}}[1h] offset -1m))")
        };
        let query = format!("abs({} / {} - 1)", increase(way), increase("raw"));
        let totals = server.query(&query).await.expect("an answer");
        assert_eq!(totals.len(), if name.ends_with("bucket") { 6 } else { 2 }, "{query}");
        for total in totals {
            let share: f64 = total.samples[0].1.parse().expect("a number");
            assert!(!share.is_nan(), "{query}");
            worst = worst.max(share);
        }
    }
    worst
}
