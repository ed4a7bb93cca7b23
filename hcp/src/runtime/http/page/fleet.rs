//! The page of all clusters: the summary, what needs attention, and then every cluster.

use hcp_core::jiff::{SignedDuration, Timestamp};
use maud::{Markup, html};

use super::filter::Filter;
use super::frame::{accepted, advice, badge, card, frame, gaps, problem, table};
use crate::incidents::Severity;
use crate::status::words::{age, or_dash};
use crate::status::{FleetStatus, SharedProblem, StandbyStatus};

/// The highest numbers of clusters and of problems on the page. The filter finds the others.
const CLUSTERS: usize = 1000;
const PROBLEMS: usize = 50;

pub(crate) fn fleet(fleet: &FleetStatus, filter: &Filter) -> String {
    let shown: Vec<_> = fleet.clusters.iter().filter(|cluster| filter.matches(cluster)).collect();
    let problems: Vec<_> = shown
        .iter()
        .flat_map(|cluster| cluster.problems.iter().map(move |own| (cluster, own)))
        .filter(|(_, own)| !fleet.is_shared(own))
        .collect();
    let is_shown =
        |found: &&SharedProblem| shown.iter().any(|row| found.clusters.contains(&row.cluster));
    let causes: Vec<_> = fleet.shared.iter().filter(is_shown).collect();
    let columns = ["State", "Cluster", "Version", "Rollout", "Node pools", "etcd", "Newest backup"];
    let empty = if fleet.clusters.is_empty() && fleet.standby.is_some() {
        "No hosted cluster runs at this site (this management cluster)."
    } else if fleet.clusters.is_empty() {
        "No hosted clusters were found."
    } else {
        "No cluster matches the filter."
    };
    let body = html! {
        div.title {
            h1 { "Hosted clusters" }
            form role="search" {
                input #filter type="search" name="q" value=(filter.text) aria-label="Filter" placeholder="Filter by name, version or problem";
                input type="hidden" name="severity" value=(filter.severity);
            }
        }
        div #content data-live {
            div.tiles {
                (tile("", "all clusters", fleet.clusters.len(), filter))
                @for severity in Severity::WORST_FIRST { (tile(severity.name(), severity.name(), fleet.count(severity), filter)) }
            }
            @let cards = causes.len() + problems.len();
            @if cards > 0 { h2 { "Needs attention" (count(cards, causes.len() + PROBLEMS)) } }
            @for cause in &causes { (shared(cause, fleet.time)) }
            @for (cluster, own) in problems.iter().take(PROBLEMS) { (problem(own, &link(&cluster.cluster), fleet.time)) }
            @if shown.iter().any(|cluster| !cluster.accepted.is_empty()) { h2 { "Accepted" } }
            @for cluster in &shown { @for known in &cluster.accepted { (accepted(known, &link(&cluster.cluster), fleet.time)) } }
            (advice(fleet.notice_lines()))
            h2 { "Clusters" (count(shown.len(), CLUSTERS)) }
            (table(&columns, &shown[..shown.len().min(CLUSTERS)], empty, |cluster| html! {
                td { (badge(cluster.severity, cluster.severity.name())) }
                td { (link(&cluster.cluster)) }
                @for summary in cluster.summaries() { td { (summary) } }
            }))
            (gaps(&fleet.gaps(false)))
            @if let Some(status) = &fleet.standby { (standby(status, fleet.time)) }
        }
    };
    frame("Hosted clusters", "./", "status.json", fleet, &body)
}

fn shared(SharedProblem { cause, clusters, worst }: &SharedProblem, now: Timestamp) -> Markup {
    let list = html! {
        p.gap { span.muted { "Affected clusters (the details shown are from the first one): " } @for name in clusters { (link(name)) "  " } }
    };
    card(
        worst,
        worst.severity,
        &html! { strong { (cause) " affects " (clusters.len()) " clusters" } },
        &list,
        now,
    )
}

fn standby(status: &StandbyStatus, now: Timestamp) -> Markup {
    let empty = if status.time.is_some() {
        "All clusters in the backup store already run at this site."
    } else {
        "There is no result: the check is still running, or has failed. A failure is listed among \
         the problems on this page."
    };
    let lost = |seconds: u64| format!("{:#}", SignedDuration::from_secs(seconds.cast_signed()));
    html! {
        h2 { "Recovery at this site" @if let Some(time) = status.time { " " span.muted { "checked " (age(time, now)) } } }
        (table(&["Ready", "Cluster", "Data lost", "Findings"], &status.clusters, empty, |found| html! {
            td { @if found.is_ready { (badge(Severity::Ok, "yes")) } @else { (badge(Severity::Warning, "no")) } }
            td { (found.cluster) }
            td { (or_dash(found.data_lost_seconds.map(lost))) }
            td { @for finding in &found.findings { div { (finding) } } }
        }))
        @if status.time.is_some() { p.muted { "Not checked: " (status.not_checked.join(", ")) "." } }
    }
}

fn tile(severity: &str, label: &str, count: usize, filter: &Filter) -> Markup {
    let current = (filter.severity == severity).then_some("true");
    html! { a.tile.(severity).zero[count == 0] href={ "?severity=" (severity) } aria-current=[current] { b { (count) } " " (label) } }
}

fn count(all: usize, limit: usize) -> Markup {
    html! { " " span.muted { @if all > limit { "the first " (limit) " of " } (all) } }
}

fn link(cluster: &str) -> Markup {
    html! { a.name href={ "clusters/" (cluster) } { (cluster) } }
}
