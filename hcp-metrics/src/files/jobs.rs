//! Reads the labels of a job's targets from its configuration.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use hcp_core::input::Document;

use crate::job::{Discovery, Job, Stage, Target};
use crate::label::Labels;
use crate::relabel::{Action, Rule, Rules, Scratch, Verdict};

/// Reads an item of `scrape_configs`. `relabeling` is `None` if its rules for targets cannot be used.
pub(super) fn scrape_config(config: &Document, name: &str, relabeling: Option<&Rules>) -> Job {
    let mut job = Job::discovered(Discovery::Other);
    job.honor_labels = is_true(config, "honor_labels");
    job.is_defined = true;
    job.settings = settings(&[config]);
    job.url = url(config, relabeling);
    let groups = items(config, "static_configs");
    let is_static = config.entries().all(|(key, _)| !key.ends_with("_sd_configs"));
    let written: Vec<_> =
        groups.iter().flat_map(|group| labels(group.get("labels").as_ref()).into_keys()).collect();
    job.has_unnamed_labels =
        ["file_sd_configs", "http_sd_configs"].iter().any(|key| config.get(key).is_some());
    let initial = written.iter().cloned().chain(["job", "instance"].map(str::to_owned));
    job.initial_labels = (!job.has_unnamed_labels).then(|| initial.collect());
    if let Some(rules) = relabeling.filter(|_| is_static && !groups.is_empty()) {
        let mut targets = Vec::new();
        let mut dropped = Vec::new();
        for (verdict, target) in
            groups.iter().flat_map(|group| static_targets(config, group, name, rules))
        {
            match verdict {
                Verdict::Drop(rule) => dropped.push((rule, target)),
                _ => targets.push(target),
            }
        }
        // The other shards probably scrape the dropped targets.
        let is_shard = rules.steps().iter().any(|step| step.action == Action::HashMod);
        job.dropped = (!is_shard).then_some(dropped);
        if !targets.is_empty() {
            return Job { discovery: Discovery::Static, targets, open: [].into(), ..job };
        }
    }
    job.open = ["instance".to_owned()].into();
    job.set_label("job", name);
    for label in &written {
        forget(&mut job, label);
    }
    relabel(&mut job, relabeling);
    job
}

/// Reads an endpoint of a monitor, or its values in a Helm chart. `object` is the whole document.
pub(super) fn endpoint(config: &Document, object: &Document, relabeling: Option<&Rules>) -> Job {
    let has_pods = ["ServiceMonitor", "PodMonitor"].contains(&object.kind());
    let mut job = Job::discovered(if has_pods { Discovery::Pods } else { Discovery::Other });
    job.honor_labels = is_true(config, "honorLabels") || is_true(config, "honor_labels");
    job.has_unnamed_labels = ["Probe", "ScrapeConfig"].contains(&object.kind());
    let spec = object.get("spec").unwrap_or_else(|| config.clone());
    job.is_defined = has_pods;
    job.settings = settings(&[config, &spec]);
    job.url = url(config, relabeling);
    spec.text_at("jobLabel").unwrap_or_default().clone_into(&mut job.name_source);
    config.text_at("path").unwrap_or_default().clone_into(&mut job.path);
    if object.kind() != "PodMonitor" {
        // prometheus-operator sets this label for endpoints that are nodes.
        job.optional.insert("node".to_owned());
    }
    for label in ["targetLabels", "podTargetLabels"].iter().flat_map(|key| items(&spec, key)) {
        job.open.extend(label.text().map(|name| name.replace(['.', '/', '-'], "_")));
    }
    relabel(&mut job, relabeling);
    job
}

/// Reads what the configuration of a server says about all of its remote writes.
pub(super) fn remote_write(server: &Document, kind: &str) -> Job {
    let global = server.get("global").and_then(|global| global.get("external_labels"));
    let of_operator = server.get("remoteWrite").map(|_| ["prometheus", "prometheus_replica"]);
    Job {
        stage: Stage::RemoteWrite {
            records: kind == "Prometheus" || !items(server, "rule_files").is_empty(),
        },
        targets: vec![labels(global.or_else(|| server.get("externalLabels")).as_ref())],
        open: of_operator.into_iter().flatten().map(str::to_owned).collect(),
        // A series keeps its own label instead of an external label.
        honor_labels: true,
        ..Job::discovered(Discovery::Other)
    }
}

/// Decodes the `$$` with which the OpenTelemetry Collector escapes a dollar sign.
pub(super) fn decode_dollars(rule: &mut Rule) {
    for text in rule.regex.iter_mut().chain(&mut rule.replacement).chain([&mut rule.target_label]) {
        *text = text.replace("$$", "$");
    }
}

/// A dropped target gets the labels that it would have if no rule dropped targets.
///
/// Source: Prometheus, `scrape/target.go`, `PopulateLabels`.
fn static_targets(
    config: &Document,
    group: &Document,
    name: &str,
    rules: &Rules,
) -> Vec<(Verdict, Target)> {
    let mut common = Labels::from_iter([
        ("job", name),
        ("__metrics_path__", config.text_at("metrics_path").unwrap_or("/metrics")),
        ("__scheme__", config.text_at("scheme").unwrap_or("http")),
    ]);
    for (parameter, values) in config.get("params").iter().flat_map(Document::entries) {
        if let Some(first) = values.items().next() {
            common.set(&format!("__param_{parameter}"), first.text().unwrap_or_default());
        }
    }
    common.extend(labels(group.get("labels").as_ref()));
    let target = |address: &Document| {
        let mut labels = common.clone();
        labels.set("__address__", address.text()?);
        let verdict = rules.apply(&mut labels.clone());
        let mut scratch = Scratch::default();
        for step in rules.steps() {
            step.apply(&mut labels, &mut scratch);
        }
        labels.settle();
        let public = labels.iter().filter(|(name, _)| !name.starts_with("__"));
        let all = [("instance", labels.get("__address__")?)].into_iter().chain(public);
        Some((verdict, all.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()))
    };
    items(group, "targets").iter().filter_map(target).collect()
}

/// Follows the rules for targets that are not known.
fn relabel(job: &mut Job, relabeling: Option<&Rules>) {
    let Some(rules) = relabeling else {
        job.has_unnamed_labels = true;
        return forget(job, "job");
    };
    job.earlier.0.push(rules.clone());
    for (step, rule) in rules.steps().iter().zip(rules.rules()) {
        let is_constant =
            step.action == Action::Replace && step.sources.is_empty() && step.pattern.is_match("");
        let constant =
            rule.replacement.as_deref().filter(|text| is_constant && !text.contains('$'));
        if step.action == Action::LabelMap || step.has_target_template() {
            job.has_unnamed_labels = true;
        } else if matches!(step.action, Action::LabelDrop | Action::LabelKeep) {
            let names = job.open.iter().chain(job.targets.iter().flat_map(Target::keys));
            let removed: Vec<_> =
                names.filter(|name| *name != "instance" && !step.ignores(name)).cloned().collect();
            for name in removed {
                job.set_label(&name, "");
            }
        } else if !step.action.is_filter() && !step.target.starts_with("__") {
            match constant {
                Some(value) => job.set_label(&step.target, value),
                None => forget(job, &step.target),
            }
        }
    }
    if !job.open.contains("pod") {
        job.discovery = Discovery::Other;
    }
}

/// Returns a hash of the settings that find the targets.
fn settings(maps: &[&Document]) -> u64 {
    let mut hasher = DefaultHasher::new();
    for map in maps {
        let mut entries: Vec<_> = map.entries().collect();
        entries.retain(|(key, _)| {
            key.ends_with("_sd_configs") || ["selector", "namespaceSelector"].contains(key)
        });
        entries.sort_by_key(|(key, _)| *key);
        for (key, value) in entries {
            (key, sorted_json(&value)).hash(&mut hasher);
        }
    }
    hasher.finish()
}

/// Returns a hash of the settings, labels and rules that choose the URL of a scrape.
fn url(config: &Document, relabeling: Option<&Rules>) -> u64 {
    let is_part = |label: &str| {
        ["__address__", "__metrics_path__"].contains(&label) || label.starts_with("__param_")
    };
    let mut hasher = DefaultHasher::new();
    let path = ["metrics_path", "metricsPath", "path"].iter().find_map(|key| config.text_at(key));
    path.unwrap_or("/metrics").hash(&mut hasher);
    config.get("params").as_ref().map(sorted_json).hash(&mut hasher);
    let mut written = BTreeSet::new();
    for group in items(config, "static_configs") {
        written.extend(labels(group.get("labels").as_ref()));
    }
    written.retain(|(label, _)| is_part(label));
    written.hash(&mut hasher);
    for rule in relabeling.iter().flat_map(|rules| rules.rules()) {
        if is_part(&rule.target_label) {
            format!("{rule:?}").hash(&mut hasher);
        }
    }
    hasher.finish()
}

/// Returns the first scrape interval in these maps, or the default of Prometheus or its operator.
pub(super) fn interval(maps: &[Document], is_scrape_config: bool) -> String {
    let keys = ["scrape_interval", "scrapeInterval", "interval"];
    let mut written = maps.iter().flat_map(|map| keys.map(|key| map.text_at(key))).flatten();
    let default = if is_scrape_config { "1m" } else { "30s" };
    written.find(|text| !text.is_empty()).unwrap_or(default).to_owned()
}

fn sorted_json(value: &Document) -> String {
    let mut json = value.to_json_lossy();
    json.sort_all_objects();
    json.to_string()
}

fn forget(job: &mut Job, label: &str) {
    job.optional.remove(label);
    job.open.insert(label.to_owned());
    for target in &mut job.targets {
        target.remove(label);
    }
}

fn labels(map: Option<&Document>) -> Target {
    let entries = map.into_iter().flat_map(Document::entries);
    entries.filter_map(|(name, value)| Some((name.to_owned(), value.text()?.to_owned()))).collect()
}

fn items(parent: &Document, key: &str) -> Vec<Document> {
    parent.get(key).iter().flat_map(Document::items).collect()
}

fn is_true(parent: &Document, key: &str) -> bool {
    parent
        .text_at(key)
        .is_some_and(|text| ["true", "yes", "on", "y"].contains(&&*text.to_lowercase()))
}
