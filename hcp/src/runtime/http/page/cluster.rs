//! The page of one cluster.

use hcp_core::jiff::Timestamp;
use hcp_etcd::diagnosis::MemberState;
use maud::{Markup, html};

use super::frame::{accepted, advice, badge, frame, gaps, problem, table};
use super::upgrade::upgrade;
use crate::incidents::Severity;
use crate::status::words::{UNKNOWN_AGE, age, contents, or_dash, size};
use crate::status::{ClusterStatus, EtcdStatus, FleetStatus, PoolStatus};

/// The highest number of boxes in the picture of a pool. In a larger pool, a box stands for several nodes.
const BOXES: u32 = 40;
/// The number of backups on the page. The JSON has all.
const BACKUPS: usize = 10;

pub(crate) fn cluster(fleet: &FleetStatus, status: &ClusterStatus) -> String {
    let [version, rollout, pools, etcd, backup] = status.summaries();
    let backups = status.backups.as_ref().map_or(&[][..], |backups| &backups.list);
    let body = html! {
        div #content .stale[fleet.is_stale] data-live {
            a href="../../" { "← All clusters" }
            div.title {
                h1 { (status.cluster) } (badge(status.severity, status.severity.name()))
                // For a dump, this command would ask whichever cluster is current.
                @if !fleet.is_from_files { code.next { (fleet.status_command(&status.cluster)) } }
            }
            p.muted { "Version " (version) " · rollout " (rollout) " · control plane in " (status.control_plane_namespace) }
            @for own in &status.problems { (problem(own, &html! {}, fleet.time)) }
            @for known in &status.accepted { (accepted(known, &html! {}, fleet.time)) }
            (advice(&status.notices))
            (gaps(&status.gaps(false)))
            @if let Some(chain) = status.deletion_under_way() {
                h2 { "Deletion " span.muted { "each object waits for the deletion of the next one" } }
                div.card { p.lines { (chain) } }
            }
            @if let Some(progress) = &status.upgrade { (upgrade(progress)) }
            h2 { "etcd " span.muted { (etcd) } }
            @if let Some(etcd) = &status.etcd { (members(etcd)) }
            h2 { "Node pools " span.muted { (pools) } }
            (table(&["Pool", "Version", "Rollout", "Nodes"], &status.node_pools, "This cluster has no node pools.", |pool| html! {
                td.name { (pool.name) } td { (or_dash(pool.version.as_ref())) } td { (pool.rollout) } td { (picture(pool)) }
            }))
            h2 { "Backups " span.muted { @if !backups.is_empty() { (backups.len()) ", the newest " } (backup) } }
            @for gap in &status.backup_gaps { p { strong { "Not saved: " } (gap) } }
            (table(&["Taken", "Contents", "Member", "Revision", "Size"], &backups[..backups.len().min(BACKUPS)], "No backup is known.", |backup| html! {
                @if backup.has_time() { (moment(backup.time, fleet.time)) } @else { td { (UNKNOWN_AGE) } }
                td { (contents(backup)) } td { (backup.member) } td { (backup.revision) } td { (size(backup.size)) }
            }))
            h2 { "Recent actions" }
            (table(&["Time", "Action", "Details"], &status.actions, "No action is known.", |action| html! {
                (moment(action.time, fleet.time)) td { (action.reason) } td { (action.message) }
            }))
        }
    };
    frame(&status.cluster, "../../", &format!("../{}/status.json", status.cluster), fleet, &body)
}

fn members(etcd: &EtcdStatus) -> Markup {
    html! {
        (table(&["Member", "State", "Version", "Revision", "Size (of quota)"], &etcd.members, "There is no recent probe.", |member| html! {
            @let severity = if member.state == MemberState::Healthy { Severity::Ok } else { Severity::Warning };
            td { span.name { (member.name) } @if member.is_leader { span.muted { " leader" } } }
            td { (badge(severity, member.state.name())) }
            td { (or_dash(member.version.as_ref())) } td { (or_dash(member.revision)) } td { (member.space()) }
        }))
        @if let Some(plan) = &etcd.plan {
            p.muted {
                @if etcd.repairs { "Automatic repairs are on. The plan: " } @else { "Automatic repairs are off. If they were on, the plan would be: " }
                strong { (plan.action) } "."
            }
        }
    }
}

/// Draws a box for each node.
fn picture(&PoolStatus { wanted, ready, updated, .. }: &PoolStatus) -> Markup {
    let new = updated.unwrap_or(0).min(ready);
    let old_label = if updated.is_some() { "to update" } else { "ready" };
    let groups = [
        ("new", "up to date", new),
        ("old", old_label, ready - new),
        ("missing", "not in service", wanted.saturating_sub(ready)),
    ];
    let nodes_per_box = wanted.max(ready).div_ceil(BOXES).max(1);
    html! {
        div.nodes aria-hidden="true" { @for (class, _, count) in groups { @for _ in 0..count.div_ceil(nodes_per_box) { i.(class) {} } } }
        div.legend {
            @for (class, label, count) in groups { @if count > 0 { span { i.(class) {} (count) " " (label) } } }
            @if wanted.max(ready) == 0 { "no nodes" }
        }
    }
}

fn moment(time: Timestamp, now: Timestamp) -> Markup {
    html! { td.time { (time.strftime("%F %T")) " " span.muted { (age(time, now)) } } }
}
