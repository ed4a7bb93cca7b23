//! The status page: what needs attention first, then every cluster.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::conditions::names::hosted_cluster_conditions::AVAILABLE;
use hcp_core::conditions::names::node_pool_conditions::ALL_NODES_HEALTHY;
use hcp_core::conditions::{Condition, ConditionStatus, find};
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::kube::{Resource, ResourceExt as _};
use hcp_core::pause::{MARKER_ANNOTATION, Marker};
use hcp_core::platform::PlatformType;
use hcp_core::upgrade::obstacle;
use hcp_core::upgrade::rollout::{
    RolloutPolicy, RolloutState, cluster_rollout, pool_rollout, waits_for_nodes,
};
use hcp_etcd::backup::{Backup, Schedule};
use hcp_etcd::kube::Repairer;
use hcp_etcd::{ClusterState, Report};
use hcp_nodepool::kube::STALLED;
use hcp_nodepool::rollout::{Strategy, Update};

use super::id;
use crate::dump::redact;
use crate::html::{HEAD, Html, write_table};

/// The time after which a backup is missing, unless the next one is due before. If a replica is killed, the others wait for an hour.
const LATE: SignedDuration = SignedDuration::from_hours(2);

/// The time after which a bad condition needs attention. Many end by themselves.
const LASTING: Duration = Duration::from_secs(10 * 60);

/// The page. Its text form is HTML.
pub(super) struct Page {
    rows: Vec<Row>,
    /// The problems of the process itself.
    own: Vec<String>,
    is_complete: bool,
    now: Timestamp,
}

/// One hosted cluster.
pub(super) struct Row {
    cluster: String,
    version: String,
    rollout: String,
    pools: String,
    etcd: String,
    backup: String,
    /// `true` if some resources are kept in other etcd clusters, which are neither watched nor saved.
    has_shards: bool,
    is_in_runbook: bool,
    pub(super) attention: Vec<String>,
}

impl Row {
    pub(super) fn new(cluster: &HostedCluster, pools: &[Arc<NodePool>], now: Timestamp) -> Self {
        let policy = RolloutPolicy::default();
        let version = cluster.status.as_ref().and_then(|status| status.version.as_ref());
        let version =
            version.and_then(|it| it.history().iter().find(|update| update.is_completed()));
        let mut attention = Vec::new();
        let mut judge = |what: &str, state: &RolloutState| {
            if needs_attention(state) {
                attention.push(format!("{what}: {state}"));
            }
        };
        let state = cluster_rollout(cluster, None, &policy, now).state;
        let waits = waits_for_nodes(&state, cluster, pools.iter().map(|pool| &**pool));
        if !waits {
            judge("rollout", &state);
        }
        let states = pools.iter().map(|pool| {
            let state = pool_rollout(pool, None, &policy, now).state;
            judge(&format!("node pool {}", pool.name_any()), &state);
            state
        });
        let states: Vec<_> = states.collect();
        let finished = states.iter().filter(|state| state.is_finished()).count();
        let ignored =
            pools.iter().zip(&states).filter(|(pool, state)| is_ignored(pool, state, now));
        attention.extend(ignored.map(|(pool, _)| {
            format!("node pool {}: is not as its spec asks, and no condition says why; look at its spec.pausedUntil and its events", pool.name_any())
        }));
        let stalled = pools.iter().filter_map(|pool| {
            let condition = find(pool.conditions(), STALLED)?;
            (condition.status != ConditionStatus::False)
                .then(|| format!("node pool {}: {}", pool.name_any(), condition.message()))
        });
        attention.extend(stalled);
        let down =
            find(cluster.conditions(), AVAILABLE).filter(|it| it.status != ConditionStatus::True);
        if let Some(down) = down.filter(|_| version.is_some() && !needs_attention(&state)) {
            attention.push(down.to_string());
        }
        // Most conditions are bad during the installation, which has deadlines of its own.
        let conditions = cluster.conditions().iter().filter(|_| version.is_some() || waits);
        // Without nodes, the operators inside the cluster fail.
        let conditions = conditions.filter(|it| !(waits && it.kind.starts_with("ClusterVersion")));
        for condition in conditions.filter(|it| it.may_have_lasted(LASTING, now)) {
            let text = condition.to_string();
            let remedy = obstacle(condition).map(|(_, remedy)| format!("; {remedy}"));
            if (remedy.is_some() || is_bad(condition))
                && attention.iter().all(|it| !it.contains(&text))
            {
                attention.push(text + &remedy.unwrap_or_default());
            }
        }
        attention.extend(slow_deletion(cluster, now));
        for pool in pools {
            // The rollout judges all other conditions of a pool.
            let is_unjudged = |it: &&Condition| {
                ["Conflict", "Skew", "Degraded"].iter().any(|end| it.kind.ends_with(end))
            };
            let bad = pool.conditions().iter().filter(is_unjudged);
            let bad = bad.filter(|it| is_bad(it)).map(ToString::to_string);
            let problems = bad.chain(missing_nodes(pool, now)).chain(slow_deletion(&**pool, now));
            attention.extend(problems.map(|it| format!("node pool {}: {it}", pool.name_any())));
        }
        // A killed runbook leaves the API down, and has stopped the operator that would report it.
        if let Some(Ok(Marker { owner, since, .. })) =
            cluster.annotations().get(MARKER_ANNOTATION).map(|it| Marker::parse(it))
        {
            attention.push(format!(
                "paused by {} since {since:.0}; its conditions may be out of date; during a runbook, the API may be down and no backups are taken: plan it again to see its step",
                owner.as_str()
            ));
        }
        Self {
            cluster: id(cluster),
            version: version
                .map_or_else(|| "not installed".to_owned(), |update| update.version().to_owned()),
            rollout: if waits { "waits for nodes".to_owned() } else { short(&state) },
            pools: format!("{finished} of {} up to date", pools.len()),
            etcd: "not watched".to_owned(),
            backup: "not watched".to_owned(),
            has_shards: cluster.spec.has_etcd_shards(),
            is_in_runbook: is_in_runbook(cluster),
            attention,
        }
    }

    pub(super) fn set_etcd(&mut self, report: &Report, repairer: Option<Repairer>) {
        let diagnosis = &report.diagnosis;
        let state = diagnosis.cluster.name();
        self.etcd = match diagnosis.cluster {
            ClusterState::Unknown => state.to_owned(),
            _ => format!("{state}, {} may fail", diagnosis.quorum.fault_tolerance().max(0)),
        };
        if self.has_shards {
            self.etcd.push_str("; shards are not watched");
        }
        if !diagnosis.known_bugs.is_empty() {
            self.etcd.push_str("; its version has known bugs");
        }
        let rival = repairer.filter(|repairer| *repairer == Repairer::HyperShift);
        self.etcd.extend(rival.map(|_| "; HyperShift repairs first"));
        if diagnosis.cluster != ClusterState::Healthy || report.plan.is_refusal() {
            self.attention.push(format!("etcd: {diagnosis}\n{}", self.advice(&report.plan, rival)));
        }
        self.attention.extend(report.problem.iter().map(|problem| format!("etcd: {problem}")));
    }

    /// Returns what to do about an etcd that is not healthy. A runbook stops and replaces members on purpose, so a repair would be wrong then.
    fn advice(&self, plan: &impl fmt::Display, rival: Option<Repairer>) -> String {
        match rival {
            _ if self.is_in_runbook => "a restore or a move has not finished; do not repair etcd; if the runbook no longer runs, run it again".to_owned(),
            Some(rival) => format!("{plan}\n{rival}"),
            None => plan.to_string(),
        }
    }

    pub(super) fn set_backup(
        &mut self,
        newest: Option<&Backup>,
        schedule: &Schedule,
        now: Timestamp,
    ) {
        let due = schedule.last(now);
        let before = schedule.last(due - SignedDuration::from_secs(1));
        let needed = before.max(schedule.last(now - LATE));
        self.backup = newest.map_or_else(|| "none".to_owned(), |newest| age(newest.time, now));
        if newest.is_none_or(|newest| newest.time < needed) {
            self.attention.push(format!(
                "backup: the newest is {}, and one was due {}",
                self.backup,
                age(due, now)
            ));
        }
        if self.has_shards {
            self.attention.push(
                "backup: the shards of etcd are not saved; save them in another way".to_owned(),
            );
        }
        if newest.is_some_and(|newest| !newest.unsaved_keys.is_empty()) {
            self.backup.push_str(", but its encryption key is not saved");
        }
    }
}

/// Returns `true` if a runbook has paused the cluster.
pub(super) fn is_in_runbook(cluster: &HostedCluster) -> bool {
    let marker = cluster.annotations().get(MARKER_ANNOTATION).and_then(|it| Marker::parse(it).ok());
    let run = marker.as_ref().and_then(|marker| marker.owner.as_str().strip_prefix("hcp-"));
    cluster.spec.paused_until.is_some()
        && run.is_some_and(|run| u32::from_str_radix(run, 16).is_ok())
}

impl Page {
    pub(super) fn new(
        mut rows: Vec<Row>,
        own: Vec<String>,
        is_complete: bool,
        now: Timestamp,
    ) -> Self {
        rows.sort_by(|a, b| a.cluster.cmp(&b.cluster));
        Self { rows, own, is_complete, now }
    }

    /// Returns the number of problems of each cluster, and those of the process under an empty name.
    pub(super) fn counts(&self) -> impl Iterator<Item = (&str, usize)> {
        let clusters = self.rows.iter().map(|row| (&*row.cluster, row.attention.len()));
        clusters.chain([("", self.own.len())])
    }
}

/// Returns `true` if a person must look at a rollout.
const fn needs_attention(state: &RolloutState) -> bool {
    matches!(
        state,
        RolloutState::Refused(_)
            | RolloutState::Failed(_)
            | RolloutState::Unhealthy(_)
            | RolloutState::Stuck(_)
    )
}

/// Returns `true` if a condition has the wrong status for its name. Newer operators add conditions.
fn is_bad(Condition { kind, status, .. }: &Condition) -> bool {
    let ends = |all: &[&str]| all.iter().any(|end| kind.ends_with(end));
    match status {
        ConditionStatus::True => ends(&["Degraded", "Conflict"]),
        _ if ends(&["Succeeding"]) => true,
        ConditionStatus::False => {
            kind.starts_with("Valid")
                || ends(&["Available", "Reachable", "Ready", "Found", "Succeeded", "Skew"])
                || ends(&["Created"])
        }
        _ => false,
    }
}

/// Describes a pool that has had too few nodes for some time.
fn missing_nodes(pool: &NodePool, now: Timestamp) -> Option<String> {
    let wanted = pool.spec.auto_scaling.as_ref().map(|it| it.min).or(pool.spec.replicas)?;
    let present = pool.status.as_ref()?.replicas.unwrap_or(0);
    let bad = |kind| {
        find(pool.conditions(), kind)
            .filter(|it| it.status == ConditionStatus::False && it.may_have_lasted(LASTING, now))
    };
    // `Ready` of a pool that is updated in place does not depend on its nodes. A rollout only explains some unhealthy ones.
    let update = Strategy::of(pool).unwrap_or_default().update;
    // The autoscaler may want more than the minimum. Only the message shows how many machines there are.
    let is_in_place = matches!(update, Update::InPlace { .. });
    let sick = bad(ALL_NODES_HEALTHY).filter(|_| is_in_place && pool.spec.auto_scaling.is_some());
    let all = wanted.max(present.saturating_add(sick.map_or(0, machines_in)));
    let is_short = present.saturating_add_unsigned(update.resolve(all.unsigned_abs()).1) < all;
    let ready = bad("Ready").or_else(|| bad(ALL_NODES_HEALTHY).filter(|_| is_short))?;
    // On this platform, the operator counts no nodes.
    if pool.spec.platform.kind == PlatformType::None {
        None
    } else if present < wanted {
        Some(format!("{present} of {wanted} nodes; {ready}"))
    } else {
        // Only the condition shows how many nodes the autoscaler wants.
        pool.spec.auto_scaling.as_ref().map(|_| ready.to_string())
    }
}

/// Returns the number of machines that a condition complains about. Older operators only list them.
fn machines_in(condition: &Condition) -> i32 {
    let text = condition.message();
    let listed = text.lines().filter(|line| line.starts_with("Machine ")).count();
    let counted = text.split_once(" of ").and_then(|(number, _)| number.parse().ok());
    counted.unwrap_or_else(|| listed.try_into().unwrap_or(i32::MAX))
}

/// Returns `true` if the operator should have worked on a pool by now. It reports many of its errors only in events.
fn is_ignored(pool: &NodePool, state: &RolloutState, now: Timestamp) -> bool {
    let edits =
        pool.managed_fields().iter().filter(|it| it.subresource.as_deref() != Some("status"));
    let edited = edits.filter_map(|it| Some(it.time.as_ref()?.0)).max();
    let present = pool.status.as_ref().and_then(|it| it.replicas).unwrap_or(0);
    let is_off = pool.spec.replicas.is_some_and(|it| it != present)
        || pool.spec.auto_scaling.as_ref().is_some_and(|it| !(it.min..=it.max).contains(&present));
    let is_off = is_off && find(pool.conditions(), "Ready").is_none_or(|it| !is_bad(it));
    edited.is_some_and(|it| it < now - LASTING)
        && pool.spec.platform.kind != PlatformType::None
        && (*state == RolloutState::Unproven || state.is_finished() && is_off)
}

/// Describes a deletion that has taken more than an hour.
fn slow_deletion(object: &impl Resource, now: Timestamp) -> Option<String> {
    let since = object.meta().deletion_timestamp.as_ref()?.0;
    (now.duration_since(since).as_hours() > 0)
        .then(|| format!("is being deleted since {since:.0}; look at its conditions and machines"))
}

/// The state without its reason.
fn short(state: &RolloutState) -> String {
    let text = state.to_string();
    text.split([':', ';']).next().unwrap_or_default().to_owned()
}

/// Says how long ago something was, in the largest unit that fits.
fn age(time: Timestamp, now: Timestamp) -> String {
    let minutes = now.duration_since(time).as_mins();
    match minutes {
        ..=0 => "now".to_owned(),
        1..=119 => format!("{minutes} min ago"),
        120..=2879 => format!("{} h ago", minutes / 60),
        _ => format!("{} days ago", minutes / 1440),
    }
}

impl fmt::Display for Page {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let now = Timestamp::from_second(self.now.as_second()).unwrap_or(self.now);
        let title = "Hosted clusters";
        write!(f, "{HEAD}<title>{title}</title>\n<h1>{title}</h1>\n<p>{now}")?;
        if !self.is_complete {
            f.write_str(" <strong>Not all clusters are read yet.</strong>")?;
        }
        f.write_str("</p>\n")?;
        let of = |row: &Row| {
            row.attention.iter().map(|what| (row.cluster.clone(), what.clone())).collect::<Vec<_>>()
        };
        let own = self.own.iter().map(|what| ("this process".to_owned(), what.clone()));
        let attention: Vec<_> = own.chain(self.rows.iter().flat_map(of)).collect();
        write_table(
            f,
            "Needs attention",
            ["Cluster", "What"],
            &attention,
            |f, (cluster, what)| {
                write!(
                    f,
                    "{}<td style=\"white-space: pre-wrap\">{}",
                    Html(cluster),
                    Html(&redact::text(what))
                )
            },
        )?;
        let columns = ["Cluster", "Version", "Rollout", "Node pools", "etcd", "Newest backup"];
        write_table(f, "All clusters", columns, &self.rows, |f, row| {
            let Row { cluster, version, rollout, pools, etcd, backup, .. } = row;
            let cells = [cluster, version, rollout, pools, etcd, backup];
            let cells = cells.map(|cell| Html(cell).to_string());
            f.write_str(&cells.join("<td>"))
        })
    }
}

#[cfg(test)]
mod tests {
    use hcp_core::jiff::civil::time;
    use hcp_core::upgrade::Fleet;
    use serde_json::json;

    use super::*;

    const SAMPLE: &str = include_str!("../../../examples/data/preflight.yaml");

    fn row(text: &str) -> Row {
        let fleet = Fleet::from_yaml(text).unwrap();
        let prod = fleet.clusters().next().unwrap();
        let pools: Vec<_> = prod.node_pools.into_iter().cloned().map(Arc::new).collect();
        let now = "2026-03-01T12:00:00Z".parse().unwrap();
        Row::new(prod.hosted_cluster.unwrap(), &pools, now)
    }

    #[test]
    fn a_rollout_that_waits_for_a_person_needs_attention() {
        let first = "- {type: AutoscalingEnabled,";
        let stalled = "- {type: RolloutStalled, status: \"True\", reason: a, message: a budget blocks a drain}";
        let text = SAMPLE.replacen(first, &format!("{stalled}\n    {first}"), 1);
        let attention = row(&text).attention.join("\n");
        assert!(attention.contains("prod-workers: a budget blocks a drain"), "{attention}");
    }

    #[test]
    fn a_lost_encryption_key_needs_attention_though_the_cluster_is_available() {
        let next = "- {type: Degraded,";
        let lost =
            "- {type: ValidAWSKMSConfig, status: \"False\", reason: AWSError, message: disabled}";
        let attention = row(&SAMPLE.replacen(next, &format!("{lost}\n    {next}"), 1)).attention;
        assert!(attention.concat().contains("disabled; restore the access"), "{attention:?}");
        assert_eq!(row(SAMPLE).attention, [""; 0]);
        let unknown =
            "- {type: AWSEndpointAvailable, status: \"False\", reason: AWSError, message: gone}";
        let attention = row(&SAMPLE.replacen(next, &format!("{unknown}\n    {next}"), 1)).attention;
        assert_eq!(attention, ["AWSEndpointAvailable is False (AWSError): gone"]);
    }

    #[test]
    fn an_upgrade_does_not_hide_a_degraded_cluster() {
        let text = SAMPLE.replacen("state: Completed", "state: Partial", 1).replacen(
            r#"Degraded, status: "False""#,
            r#"Degraded, status: "True""#,
            1,
        );
        // The upgrade is within its deadline.
        let text = text.replace("2026-02-01T09:14", "2026-03-01T11:30");
        let attention = row(&text.replace("2026-02-01T10:02", "2026-03-01T11:35")).attention;
        assert!(attention.iter().any(|it| it.starts_with("Degraded is True")), "{attention:?}");
    }

    #[test]
    fn missing_nodes_and_a_slow_deletion_need_attention() {
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let mut pool =
            serde_json::to_value(fleet.clusters().next().unwrap().node_pools[0]).unwrap();
        pool["spec"]["replicas"] = 30.into();
        pool["status"]["conditions"] = json!([{ "type": "Ready", "status": "False" }]);
        pool["metadata"]["deletionTimestamp"] = "2026-03-01T10:00:00Z".into();
        let pool: NodePool = serde_json::from_value(pool).unwrap();
        let at = |time: &str| format!("2026-03-01T{time}:00Z").parse().unwrap();
        assert_eq!(missing_nodes(&pool, at("12:00")).unwrap(), "3 of 30 nodes; Ready is False");
        assert!(
            slow_deletion(&pool, at("10:59")).is_none()
                && slow_deletion(&pool, at("11:00")).is_some()
        );
    }

    #[test]
    fn a_rollout_in_place_does_not_hide_dead_nodes() {
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let mut pool = json!(fleet.clusters().next().unwrap().node_pools[0]);
        pool["spec"]["management"] = json!({ "upgradeType": "InPlace" });
        pool["status"]["conditions"] = json!([{ "type": "AllNodesHealthy", "status": "False" }]);
        for (ready, is_missing) in [(2, false), (1, true)] {
            pool["status"]["replicas"] = ready.into();
            let pool = serde_json::from_value(pool.clone()).unwrap();
            assert_eq!(missing_nodes(&pool, Timestamp::UNIX_EPOCH).is_some(), is_missing);
        }
        pool["spec"]["autoScaling"] = json!({ "min": 1, "max": 30 });
        for (message, is_missing) in [
            ("1 of 2 machines are not healthy", false),
            ("19 of 20 machines are not healthy", true),
            ("Machine a: NodeConditionsFailed\nMachine b: NodeConditionsFailed", true),
        ] {
            pool["status"]["conditions"][0]["message"] = message.into();
            let pool = serde_json::from_value(pool.clone()).unwrap();
            assert_eq!(missing_nodes(&pool, Timestamp::UNIX_EPOCH).is_some(), is_missing);
        }
    }

    #[test]
    fn a_fresh_error_dead_nodes_of_an_autoscaled_pool_and_shards_need_attention() {
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let prod = fleet.clusters().next().unwrap();
        let (mut cluster, mut pool) =
            (json!(prod.hosted_cluster.unwrap()), json!(prod.node_pools[0]));
        let now = "2026-03-01T12:00:00Z";
        cluster["status"]["conditions"] = json!([{
            "type": "ReconciliationSucceeded", "status": "False", "message": "no DNS", "lastTransitionTime": now,
        }]);
        let managed =
            json!({ "storage": { "type": "PersistentVolume" }, "shards": [{ "name": "events" }] });
        cluster["spec"]["etcd"] = json!({ "managementType": "Managed", "managed": managed });
        pool["spec"]["autoScaling"] = json!({ "min": 2, "max": 30 });
        pool["status"]["conditions"] =
            json!([{ "type": "Ready", "status": "False", "message": "3 of 20" }]);
        let (now, pool) = (now.parse().unwrap(), serde_json::from_value(pool).unwrap());
        let mut row = Row::new(&serde_json::from_value(cluster).unwrap(), &[Arc::new(pool)], now);
        row.set_backup(None, &Schedule::daily(time(3, 0, 0, 0)), now);
        for expected in ["no DNS", "3 of 20", "shards of etcd are not saved"] {
            assert!(row.attention.concat().contains(expected), "{:?}", row.attention);
        }
    }

    #[test]
    fn a_pool_that_does_not_grow_needs_attention_though_its_conditions_are_good() {
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let mut pool = json!(fleet.clusters().next().unwrap().node_pools[1]);
        pool["metadata"]["managedFields"] =
            json!([{ "time": "2026-03-01T12:00:00Z", "subresource": "scale" }]);
        let bounds = json!({ "min": 30, "max": 40 });
        for numbers in [(json!(30), json!(null)), (json!(0), json!(null)), (json!(null), bounds)] {
            pool["spec"]["replicas"] = numbers.0;
            pool["spec"]["autoScaling"] = numbers.1;
            let pool = serde_json::from_value(pool.clone()).unwrap();
            let at = |now: &str| is_ignored(&pool, &RolloutState::Finished, now.parse().unwrap());
            assert_eq!([at("2026-03-01T12:09:00Z"), at("2026-03-01T12:11:00Z")], [false, true]);
        }
    }

    #[test]
    fn a_cluster_needs_no_attention_because_its_nodes_were_stopped() {
        let text = SAMPLE.replace(
            r#"ClusterVersionSucceeding, status: "True""#,
            r#"ClusterVersionSucceeding, status: "False""#,
        );
        let stopped = row(&text.replace("replicas: 3", "replicas: 0"));
        assert_eq!((&*stopped.rollout, stopped.attention.len()), ("waits for nodes", 0));
        let broken = row(&text);
        assert_eq!((&*broken.rollout, broken.attention.len()), ("stuck", 1));
    }

    #[test]
    fn a_daily_backup_is_missed_on_the_same_day() {
        let key = json!([{ "provider": "aescbc", "name": "key-1" }]);
        let backup = json!({
            "format": 1, "cluster": "clusters/prod", "time": "2026-03-01T03:00:00Z", "cluster_id": "c494b4b56931f010",
            "revision": 9, "keys": 1, "size": 1, "sha256": "ab".repeat(32), "member": "etcd-0", "etcd_version": "3.5.33",
            "encryption_keys": key, "unsaved_keys": key, "file": "a.db",
        });
        let backup: Backup = serde_json::from_value(backup).unwrap();
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let prod = fleet.clusters().next().unwrap().hosted_cluster.unwrap();
        let row = |now: &str| {
            let now = now.parse().unwrap();
            let mut row = Row::new(prod, &[], now);
            row.attention.clear();
            row.set_backup(Some(&backup), &Schedule::daily(time(3, 0, 0, 0)), now);
            row
        };
        let waiting = row("2026-03-02T04:59:00Z");
        assert_eq!(waiting.backup, "25 h ago, but its encryption key is not saved");
        assert_eq!(waiting.attention, Vec::<String>::new());
        let late = ["backup: the newest is 26 h ago, and one was due 2 h ago"];
        assert_eq!(row("2026-03-02T05:01:00Z").attention, late);
    }

    #[test]
    fn a_cluster_that_a_runbook_has_paused_needs_attention() {
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let mut prod = fleet.clusters().next().unwrap().hosted_cluster.unwrap().clone();
        let marker = json!({ "owner": "hcp-1", "since": "2026-03-01T11:00:00Z" });
        prod.annotations_mut().insert(MARKER_ANNOTATION.to_owned(), marker.to_string());
        let attention = Row::new(&prod, &[], Timestamp::MAX).attention.join("\n");
        assert!(attention.contains("paused by hcp-1"), "{attention}");
    }

    #[test]
    fn no_repair_of_etcd_is_advised_during_a_runbook() {
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let mut prod = json!(fleet.clusters().next().unwrap().hosted_cluster.unwrap());
        prod["spec"]["pausedUntil"] = "true".into();
        for (owner, expected) in [("hcp-1", "a restore or a move"), ("sre", "replace etcd-1")] {
            let marker = json!({ "owner": owner, "since": "2026-03-01T11:00:00Z" });
            prod["metadata"]["annotations"][MARKER_ANNOTATION] = marker.to_string().into();
            let row = Row::new(&serde_json::from_value(prod.clone()).unwrap(), &[], Timestamp::MAX);
            let advice = row.advice(&"replace etcd-1", None);
            assert!(advice.starts_with(expected), "{advice}");
        }
    }
}
