//! Real servers judge `breaks`: a query that is called safe has the same result with and without the rules.
//!
//! One server has no rules, one has the rules, one has their bases, and one receives remote write. A result is its
//! values, with the labels that the query names. A change is safe if it keeps the result of its base, or only restores series.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use hcp_core::input::Input;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::{Format, Sums, samples};
use hcp_metrics::files::RuleFiles;
use hcp_metrics::proxy::{ProxyMetrics, ProxyService, serve};
use hcp_metrics::sets::Component;
use hcp_metrics::usage::{Breaks, Scrape, Usage};
use hcp_testkit::Prometheus;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::fixture::{Exposition, Fixture};
use super::generated_job::{GeneratedJob, HEALTHY, LATER};
use super::{bench, known_harms, now, summed_job};

const PATIENCE: Duration = Duration::from_secs(600);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prometheus_judges_100_jobs() {
    judge(100).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask test --all"]
async fn prometheus_judges_500_jobs() {
    judge(500).await;
}

/// The servers, by the jobs that they have.
struct Servers {
    plain: Prometheus,
    ruled: Prometheus,
    based: Prometheus,
    receiver: Prometheus,
}

#[expect(clippy::print_stdout, reason = "shows the verdicts and the shares")]
async fn judge(count: u64) {
    let fixture = Fixture::start().await;
    let receiver = start(&json!({})).await;
    let harmful = known_harms::jobs(fixture.address, &receiver.url());
    let mut generated: Vec<_> =
        (0..count).map(|seed| GeneratedJob::new(seed, fixture.address, &receiver.url())).collect();
    generated.extend((0..count / 5).map(|seed| summed_job::job(seed, fixture.address)));
    let seeds = count..count + count / 20;
    generated.extend(seeds.map(|seed| GeneratedJob::with_other_url(seed, fixture.address)));
    let jobs: Vec<_> = generated.iter().chain(&harmful).collect();
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let proxy = listener.local_addr().expect("an address");
    let config = summed_job::proxy(&jobs, fixture.address);
    let service = ProxyService::new(config, ProxyMetrics::default()).expect("a configuration");
    let _serving = JoinSet::from_iter([serve(listener, service, None, CancellationToken::new())]);
    let file = tempfile::NamedTempFile::new().expect("a file");
    let servers = Servers::start(&jobs, &fixture, proxy, receiver, file.path()).await;

    let mut tally = BTreeMap::<_, usize>::new();
    for job in &jobs {
        for query in &job.queries {
            let is_same = servers.keep_result(job, &summed_job::with_difference(query)).await;
            let breaks = verdict(job, &summed_job::with_increase(query));
            // Only the discovery knows its targets, and their labels.
            let is_unchecked =
                !breaks.for_targets.is_empty() || !breaks.unchecked_limits.is_empty();
            let passes = breaks.is_safe() && (job.has_known_labels || !is_unchecked);
            let is_broken = !breaks.broken.is_empty() || !breaks.failing_jobs.is_empty();
            let outcome = match (passes, is_broken, is_same) {
                (true, _, true) => "safe",
                (true, _, false) => "missed",
                (false, false, _) => "not decided",
                (false, true, true) => "false alarm",
                (false, true, false) => "broken",
            };
            if outcome != "safe" {
                let [new, old] = [Some(&job.with_rules), job.base.as_ref()];
                println!(
                    "{}",
                    json!([outcome, is_same, query, job.sums, new, old, breaks.to_string()])
                );
            }
            let is_harmful = harmful.iter().any(|one| one.name == job.name);
            assert!(!(is_harmful && is_same), "the servers show no harm in {}", job.name);
            *tally.entry((kind(job), outcome)).or_default() += 1;
        }
    }
    println!("queries by the kind of job and the outcome: {tally:?}");
    assert!(tally.keys().all(|(_, outcome)| *outcome != "missed"));
    // A verdict is of no use if it seldom says "safe".
    for (kind, one_in) in [("rules", 10), ("limits", 5), ("change", 5), ("sums", 5)] {
        let [safe, broken, open, wrong] = ["safe", "broken", "not decided", "false alarm"]
            .map(|outcome| tally.get(&(kind, outcome)).copied().unwrap_or(0));
        assert!(
            broken > safe / 10 && one_in * (open + wrong) < safe + broken + open + wrong,
            "{kind}"
        );
    }
}

fn kind(job: &GeneratedJob) -> &'static str {
    match job {
        GeneratedJob { has_known_labels: false, .. } => "unknown labels",
        GeneratedJob { sums: Some(_), .. } => "sums",
        _ if job.with_rules.to_string().contains("/counters") => "another URL",
        GeneratedJob { base: Some(_), .. } => "change",
        _ if job.has_limit() => "limits",
        _ => "rules",
    }
}

impl Servers {
    /// Returns when all servers have scraped the counters before and after their growth.
    async fn start(
        jobs: &[&GeneratedJob],
        fixture: &Fixture,
        proxy: SocketAddr,
        receiver: Prometheus,
        rule_file: &Path,
    ) -> Self {
        let counters = |steps| Exposition::Text(summed_job::payload(steps, true).into());
        fixture.show("metrics", Exposition::Text(format!("{LATER}{HEALTHY}").into()));
        fixture.show("counters", counters(0));
        let recorded = [recording(""), json!({ "record": "evaluated", "expr": "time()" })];
        let groups = json!({ "groups": [{ "name": "all", "rules": recorded }] });
        std::fs::write(rule_file, groups.to_string()).expect("a file");

        let neighbours = || jobs.iter().filter_map(|job| job.neighbour.clone());
        let ruled = |job: &&GeneratedJob| match job.sums {
            Some(_) => summed_job::through_proxy(job, proxy),
            None => job.with_rules.clone(),
        };
        let run = async |scrapes: Vec<Value>, remotes: Vec<&Value>| {
            let server = start(&config(&rule_file.to_string_lossy(), &scrapes, remotes)).await;
            settle(&server, scrapes.iter().map(|scrape| length(&scrape["static_configs"])).sum())
                .await;
            server
        };
        let (plain, ruled, based) = tokio::join!(
            run(jobs.iter().map(|job| job.plain.clone()).chain(neighbours()).collect(), Vec::new()),
            run(
                jobs.iter().map(ruled).chain(neighbours()).collect(),
                jobs.iter().filter_map(|job| job.remote_write.as_ref()).collect()
            ),
            run(jobs.iter().filter_map(|job| job.base.clone()).collect(), Vec::new()),
        );
        fixture.show("counters", counters(1));
        let grown = format!("min(timestamp(up{{job=~'s[0-9]+'}})) > {}", now() + 1);
        for server in [&plain, &ruled] {
            server.wait_for(&grown, PATIENCE, |found| !found.is_empty()).await.expect("scrapes");
        }
        tokio::time::timeout(PATIENCE, deliver(&ruled)).await.expect("remote write");
        Self { plain, ruled, based, receiver }
    }

    /// Returns `true` if the rules, or their change, do not make the result of a query worse.
    async fn keep_result(&self, job: &GeneratedJob, query: &str) -> bool {
        let server = if job.remote_write.is_some() { &self.receiver } else { &self.ruled };
        let new = result(server, query).await;
        let is_whole = new == result(&self.plain, query).await;
        if job.base.is_none() {
            return is_whole;
        }
        if is_whole || new == result(&self.based, query).await {
            return true;
        }
        // A change can also restore some series, and lose none.
        let stored = async |server: &Prometheus| {
            let all = format!("{{case='{}',__name__!~'scrape_.*|job:.*'}} != 0", job.name);
            let series = server.query(&all).await.expect("an answer").into_iter();
            series.map(|one| (one.labels, one.samples[0].1.clone())).collect::<BTreeSet<_>>()
        };
        stored(&self.based).await.is_subset(&stored(&self.ruled).await)
    }
}

fn recording(matcher: &str) -> Value {
    json!({ "record": "job:load:sum", "expr": format!("sum by (job, case) (app_load{{{matcher}}})") })
}

fn config<'a>(
    rule_file: &str,
    jobs: impl IntoIterator<Item = &'a Value>,
    remotes: impl IntoIterator<Item = &'a Value>,
) -> Value {
    json!({
        "global": { "scrape_interval": "10s", "evaluation_interval": "2s", "external_labels": { "region": "north" } },
        "rule_files": [rule_file],
        "scrape_configs": Vec::from_iter(jobs),
        "remote_write": Vec::from_iter(remotes),
    })
}

/// Returns the configuration that `breaks` gets.
fn shown(job: &GeneratedJob, scrape: &Value) -> RuleFiles {
    let mut scrape = scrape.clone();
    if !job.has_known_labels {
        scrape["static_configs"] = json!([]);
        scrape["file_sd_configs"] = json!([{ "files": ["targets.json"] }]);
    }
    let config = config("rules.yml", job.neighbour.iter().chain([&scrape]), &job.remote_write);
    RuleFiles::find_jobs(&Input::from_text(&config.to_string())).expect("rules")
}

fn verdict(job: &GeneratedJob, query: &str) -> Breaks {
    let mut rules = vec![json!({ "alert": "A", "expr": query })];
    rules.extend(query.starts_with("job:").then(|| recording(&format!("case='{}'", job.name))));
    let usage =
        Usage::read(&Input::from_text(&json!({ "rules": rules }).to_string())).expect("queries");
    let mut files = shown(job, &job.with_rules);
    let mut payload = HEALTHY.to_owned();
    if let Some(sums) = job.sums {
        files.set_sums(&Sums::of(sums).expect("a regex"));
        payload = summed_job::payload(0, false);
    } else if job.has_limit() {
        payload.insert_str(0, LATER);
    }
    let scrape = Scrape::parse_with(Component::Other, payload.as_bytes(), LabelCompat::Raw);
    let scrapes = [scrape.expect("a payload").with_name(&job.name)];
    let breaks = match &job.base {
        Some(base) => usage.breaks_since(&shown(job, base), &files, &scrapes),
        None => usage.breaks_in(&files, &scrapes),
    };
    breaks.expect("a verdict")
}

async fn start(config: &Value) -> Prometheus {
    Prometheus::start_with_features(
        &bench::program(2),
        &config.to_string(),
        &["remote-write-receiver"],
    )
    .await
    .expect("a server")
}

/// Waits until each target has been scraped, and the recording rule has seen all of them.
async fn settle(server: &Prometheus, configured: usize) {
    let wait = async |query: String| {
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        while server.query(&query).await.expect("an answer").is_empty() {
            ticks.tick().await;
        }
    };
    let both = async {
        let targets = active_targets(server, configured).await;
        wait(format!("count(up) == {targets}")).await;
        wait(format!("evaluated > {}", now() + 1)).await;
    };
    tokio::time::timeout(PATIENCE, both).await.expect("scrapes and evaluations");
}

/// Waits until the server has discovered all targets, and counts the targets that the rules keep.
async fn active_targets(server: &Prometheus, configured: usize) -> usize {
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    loop {
        ticks.tick().await;
        let found: Value = server.api("/api/v1/targets", &[]).await.expect("targets");
        let active = length(&found["activeTargets"]);
        if active + length(&found["droppedTargets"]) == configured {
            return active;
        }
    }
}

fn length(list: &Value) -> usize {
    list.as_array().map_or(0, Vec::len)
}

/// Waits until each queue has sent a later sample than all present samples, or has dropped all samples.
async fn deliver(sender: &Prometheus) {
    let mut ticks = tokio::time::interval(Duration::from_secs(2));
    let mut goal = None;
    loop {
        ticks.tick().await;
        let text = String::from_utf8(sender.own_metrics("text/plain").await.expect("metrics"))
            .expect("text");
        let mut queues = BTreeMap::<String, BTreeMap<String, f64>>::new();
        for sample in samples(&text, Format::Text).flatten() {
            if let Some(name) = sample.name().strip_prefix("prometheus_remote_storage_") {
                let queue =
                    sample.labels().find(|(label, _)| label == "remote_name").unwrap_or_default().1;
                *queues
                    .entry(queue.into_owned())
                    .or_default()
                    .entry(name.to_owned())
                    .or_default() += sample.value();
            }
        }
        let all = queues.remove("").expect("totals");
        let (time, written) = *goal
            .get_or_insert_with(|| (all["highest_timestamp_in_seconds"], all["samples_in_total"]));
        let is_done = |queue: &BTreeMap<String, f64>| {
            let value = |name: &str| queue.get(name).copied().unwrap_or(0.0);
            value("queue_highest_sent_timestamp_seconds") > time
                || (value("samples_dropped_total") > written
                    && value("samples_total") + value("samples_pending") < 1.0)
        };
        if queues.values().all(is_done) {
            return;
        }
    }
}

async fn result(server: &Prometheus, query: &str) -> Option<Vec<String>> {
    let is_named = |label: &str| {
        query.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == label)
    };
    let mut rows = Vec::new();
    // Rules can make a query fail, as with a match of many series to many.
    for mut series in server.query(query).await.ok()? {
        series.labels.retain(|label, _| is_named(label));
        rows.push(format!("{:?} {}", series.labels, series.samples[0].1));
    }
    rows.sort();
    Some(rows)
}
