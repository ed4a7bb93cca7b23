//! Jobs with random targets, rules and queries. The label `case` keeps the jobs of one server apart.

use std::net::SocketAddr;

use fastrand::Rng;
use serde_json::{Value, json};

/// The payload that `breaks` gets.
pub(super) const HEALTHY: &str = r#"app_load 3
app_limit 7
app_calls_total{code="200",path="/a"} 11
app_calls_total{code="200",path="/b"} 13
app_restarts_total{namespace="shop"} 17
app_restarts_total{namespace="system"} 19
go_threads 23
go_info{version="1.24"} 1
# TYPE app_seconds histogram
app_seconds_bucket{le="0.5"} 2
app_seconds_bucket{le="2.5"} 9
app_seconds_bucket{le="+Inf"} 10
app_seconds_sum 29
app_seconds_count 10
"#;

/// The series that only Prometheus gets, as during an incident.
pub(super) const LATER: &str = r#"app_calls_total{code="500",path="/a"} 31
app_calls_total{code="503",path="/a"} 37
app_calls_total{code="500",path="/b"} 41
app_panics_total 43
"#;

/// `@` stands for the matcher of the case.
const QUERIES: [&str; 22] = [
    "up{@}",
    "job:load:sum{@}",
    "app_load{@} > 1",
    "sum(app_load{@})",
    "sum by (instance) (app_load{@})",
    "sum by (env) (go_threads{@})",
    "app_load{@,env='prod'}",
    "app_load{@,job='JOB'}",
    "app_load{@} / app_limit{@}",
    "app_load{@} / on (instance) app_limit{@}",
    "app_load{@} and up{@}",
    "sum by (code) (app_calls_total{@})",
    "sum without (path) (app_calls_total{@})",
    "sum(app_calls_total{@,code=~'5..'})",
    "app_calls_total{@,code='200',path!='/b'}",
    "app_restarts_total{@}",
    "app_restarts_total{@,namespace='shop'}",
    "sum by (namespace) (app_restarts_total{@})",
    "histogram_quantile(0.5, sum by (le) (app_seconds_bucket{@}))",
    "app_seconds_sum{@} / app_seconds_count{@}",
    "count(go_info{@})",
    "absent(app_panics_total{@})",
];

/// Source labels and regexes for `keep` and `drop`.
const FILTERS: [(&str, &str); 14] = [
    ("__name__", "go_.*"),
    ("__name__", "app_.*"),
    ("__name__", ".*_(bucket|total)"),
    ("__name__", "up|job:.*|app_l.*"),
    ("job __name__", "JOB;app_.*"),
    ("job", "other"),
    ("instance", "b:.*"),
    ("env", "prod"),
    ("namespace", "system"),
    ("exported_namespace", "system"),
    ("code", "5.."),
    ("__name__ path", "app_calls_total;/b"),
    ("le", "0.5"),
    ("region", "north"),
];

/// The same for whole targets. No target has the label `code`.
const TARGET_FILTERS: [(&str, &str); 4] =
    [("__meta_host", "b:.*"), ("instance", "a:.*"), ("env", "test"), ("code", "5..")];

/// Sources, regexes, targets and replacements. The first four cannot make series equal or invalid.
const CHANGES: [[&str; 4]; 10] = [
    ["job", ".*", "team", "blue"],
    ["__name__", "app_load", "unit", "cores"],
    ["instance", "(.*):.*", "instance", "$1"],
    ["__name__", "go_(.*)", "__name__", "runtime_$1"],
    ["__name__", "go_(.*)", "__name__", "$1_old"],
    ["__name__", "app_limit", "__name__", "app_load"],
    ["code", "(.)..", "code", "${1}xx"],
    ["env", "test", "env", "prod"],
    ["instance", ".*", "instance", "all"],
    ["path", "(.+)", "route", "$1"],
];

/// The limits, each with a range around what the payload needs.
const LIMITS: [(&str, [u32; 2]); 7] = [
    ("sample_limit", [8, 20]),
    ("sample_limit", [14, 18]),
    ("label_limit", [6, 9]),
    ("label_name_length_limit", [8, 20]),
    ("label_value_length_limit", [15, 20]),
    ("target_limit", [1, 2]),
    ("body_size_limit", [400, 700]),
];

pub(super) struct GeneratedJob {
    pub(super) name: String,
    /// The item of `scrape_configs`, without rules for samples.
    pub(super) plain: Value,
    pub(super) with_rules: Value,
    /// The job before a change. `breaks` then judges only that change.
    pub(super) base: Option<Value>,
    /// The families that a proxy adds up, after it has applied the rules.
    pub(super) sums: Option<&'static str>,
    /// A second job, which both servers have.
    pub(super) neighbour: Option<Value>,
    pub(super) remote_write: Option<Value>,
    /// `false` if the configuration for `breaks` has `file_sd_configs`.
    pub(super) has_known_labels: bool,
    pub(super) queries: Vec<String>,
}

impl GeneratedJob {
    /// Returns a job without rules and queries.
    pub(super) fn plain(name: String, plain: Value) -> Self {
        Self {
            name,
            with_rules: plain.clone(),
            plain,
            base: None,
            sums: None,
            neighbour: None,
            remote_write: None,
            has_known_labels: true,
            queries: Vec::new(),
        }
    }

    /// Returns `true` if the job or its base has a limit. A limit can be judged only with all series.
    pub(super) fn has_limit(&self) -> bool {
        let has = |job: &Value| LIMITS.iter().any(|(key, _)| !job[key].is_null());
        has(&self.with_rules) || self.base.as_ref().is_some_and(has)
    }

    pub(super) fn new(seed: u64, address: SocketAddr, receiver: &str) -> Self {
        let mut rng = Rng::with_seed(seed);
        let name = format!("j{seed}");
        let namespace = pick(&mut rng, &["", "monitoring"]);
        let group = |host: &&str| {
            let env = pick(&mut rng, &["prod", "prod", "test"]);
            json!({ "targets": [address], "labels": { "__meta_host": host, "env": env, "namespace": namespace } })
        };
        let groups: Vec<_> =
            ["a:80", "b:80"][..=usize::from(!seed.is_multiple_of(3))].iter().map(group).collect();
        let plain = json!({
            "job_name": name,
            "honor_labels": rng.bool(),
            "static_configs": groups,
            "relabel_configs": [
                { "source_labels": ["__meta_host"], "target_label": "instance" },
                { "target_label": "case", "replacement": name },
            ],
        });
        let is_remote = rng.u8(..6) == 0;
        let mut with_rules = plain.clone();
        let count = if is_remote { rng.usize(0..=1) } else { rng.usize(1..=3) };
        with_rules["metric_relabel_configs"] =
            (0..count).map(|_| rule(&mut rng, &name, is_remote)).collect();
        let remote_write =
            is_remote.then(|| remote_write(&name, receiver, &rule(&mut rng, &name, true)));
        let query = |_| pick(&mut rng, &QUERIES).replace('@', "case='JOB'").replace("JOB", &name);
        let mut queries: Vec<_> = (0..4).map(query).collect();
        // `honor_labels` matters only to this metric, which chance alone would seldom combine with such a rule.
        if with_rules["metric_relabel_configs"].to_string().contains("namespace") {
            queries[0] = format!("app_restarts_total{{case='{name}'}}");
        }
        let has_known_labels = rng.u8(..5) > 0;
        if rng.u8(..6) == 0 {
            let (source, regex) = pick(&mut rng, &TARGET_FILTERS);
            let action = pick(&mut rng, &["keep", "drop"]);
            let rule = json!({ "action": action, "source_labels": [source], "regex": regex });
            let rules = with_rules["relabel_configs"].as_array_mut().expect("a list");
            rules.insert(rng.usize(..=rules.len()), rule);
        }
        let mut base = None;
        if !is_remote {
            if rng.u8(..4) == 0 {
                limit(&mut rng, &mut with_rules);
            }
            if seed % 5 >= 3 {
                base = Some(with_rules.clone());
                change(&mut rng, &name, &mut with_rules);
            }
        }
        Self {
            with_rules,
            base,
            remote_write,
            has_known_labels,
            queries,
            ..Self::plain(name, plain)
        }
    }

    /// Returns a job whose only change is to scrape a page that has other metrics than the payload.
    pub(super) fn with_other_url(seed: u64, address: SocketAddr) -> Self {
        let job = Self::new(seed, address, "");
        let mut with_rules = job.plain.clone();
        if seed.is_multiple_of(2) {
            with_rules["metrics_path"] = "/counters".into();
        } else {
            let rule = json!({ "target_label": "__metrics_path__", "replacement": "/counters" });
            with_rules["relabel_configs"].as_array_mut().expect("a list").push(rule);
        }
        Self { with_rules, base: Some(job.plain.clone()), remote_write: None, ..job }
    }
}

fn limit(rng: &mut Rng, job: &mut Value) {
    let (key, [least, most]) = pick(rng, &LIMITS);
    let amount = rng.u32(least..=most);
    job[key] = if key == "body_size_limit" { format!("{amount}B").into() } else { amount.into() };
}

/// Changes a job as a commit would: a rule, a regex, a limit, or the targets.
fn change(rng: &mut Rng, name: &str, job: &mut Value) {
    let kind = rng.u8(..12);
    let key = if kind >= 10 { "relabel_configs" } else { "metric_relabel_configs" };
    let rules = job[key].as_array_mut().expect("a list");
    let any = rng.usize(..rules.len());
    match kind {
        0..=4 => rules.insert(rng.usize(..=rules.len()), rule(rng, name, false)),
        5 => drop(rules.remove(any)),
        6 | 7 => {
            let more =
                pick(rng, &["go_info", "app_limit", "app_panics_total", "503", "unused", "/a"]);
            rules[any]["regex"] =
                format!("{}|{more}", rules[any]["regex"].as_str().expect("a regex")).into();
        }
        8 => limit(rng, job),
        9 => job["honor_labels"] = (job["honor_labels"] == false).into(),
        10 => {
            rules.push(json!({ "action": "labeldrop", "regex": pick(rng, &["env", "namespace"]) }));
        }
        _ => {
            let label = pick(rng, &["env", "namespace", "team", "job"]);
            rules.push(json!({ "target_label": label, "replacement": "other" }));
        }
    }
}

/// Returns a remote write that applies a rule to the series of one case.
pub(super) fn remote_write(case: &str, receiver: &str, rule: &Value) -> Value {
    let own = json!({ "action": "keep", "source_labels": ["case"], "regex": case });
    json!({
        "name": format!("to-{case}"),
        "url": format!("{receiver}/api/v1/write"),
        "write_relabel_configs": [own, rule],
        "queue_config": { "max_shards": 1, "batch_send_deadline": "1s" },
        "metadata_config": { "send": false },
    })
}

/// A receiver refuses batches with equal series by chance, so `is_remote` leaves such rules out.
fn rule(rng: &mut Rng, job: &str, is_remote: bool) -> Value {
    match rng.u8(..10) {
        kind @ 0..=4 => {
            let (sources, regex) = pick(rng, &FILTERS);
            let action = if kind == 0 || (is_remote && kind == 1) { "keep" } else { "drop" };
            json!({ "action": action, "source_labels": sources.split(' ').collect::<Vec<_>>(), "regex": regex.replace("JOB", job) })
        }
        5..=7 => {
            let [source, regex, target, replacement] =
                pick(rng, if is_remote { &CHANGES[..4] } else { &CHANGES });
            json!({ "source_labels": [source], "regex": regex, "target_label": target, "replacement": replacement })
        }
        _ => {
            let labels = ["env", "version", "unused", "instance", "path", "namespace", "job"];
            json!({ "action": "labeldrop", "regex": pick(rng, if is_remote { &labels[..3] } else { &labels }) })
        }
    }
}

pub(super) fn pick<T: Copy>(rng: &mut Rng, items: &[T]) -> T {
    items[rng.usize(..items.len())]
}
