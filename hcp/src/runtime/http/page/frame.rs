//! The parts that all pages share. The script replaces each element with the attribute `data-live`.

use hcp_core::Printable;
use hcp_core::jiff::Timestamp;
use maud::{DOCTYPE, Markup, PreEscaped, html};

use crate::incidents::Severity;
use crate::incidents::words::span;
use crate::status::evidence::SHOWN;
use crate::status::{AcceptedProblem, FleetStatus, ProblemEvidence, ProblemStatus};

/// The number of objects that are listed below a message.
const LISTED: usize = 12;

/// Returns a whole page. `root` and `json` are relative links, so that the page also works below a proxy's path.
pub(super) fn frame(
    title: &str,
    root: &str,
    json: &str,
    fleet: &FleetStatus,
    body: &Markup,
) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · " (fleet.severity()) }
                link rel="icon" href="data:,";
                link rel="stylesheet" href={ (root) "page.css" };
                script defer src={ (root) "page.js" } {}
                noscript { meta http-equiv="refresh" content="30"; }
            }
            body {
                header { nav {
                    a.brand href=(root) { "hcp" }
                    span #time data-live { "As of " (fleet.time.strftime("%F %T UTC")) }
                    a #refresh href="" { "Refresh" }
                    a href=(json) { "JSON" }
                    a href={ (root) "metrics" } { "Metrics" }
                } }
                main {
                    p #offline .banner role="alert" hidden { strong { "Stale data. " } "This page cannot be refreshed." }
                    div #notices data-live { (notices(fleet)) }
                    (body)
                }
            }
        }
    };
    // Markup is escaped already. Some characters would still reverse the text around them.
    page.into_string()
        .split('\n')
        .map(|line| Printable::new(line).to_string())
        .collect::<Vec<_>>()
        .join("\n")
}

fn notices(fleet: &FleetStatus) -> Markup {
    html! {
        @if !fleet.is_complete {
            p.banner { strong { "Not all clusters are read yet." } }
        } @else if fleet.is_stale {
            p.banner { strong { "Stale data. " } "A cluster may have problems that this page does not show. \
                The cause is under \"Management cluster\" below." }
        }
        @for own in &fleet.problems { (problem(own, &html! { strong { "Management cluster" } }, fleet.time)) }
    }
}

/// Shows a severity by colour, shape and word.
pub(super) fn badge(severity: Severity, word: &str) -> Markup {
    html! { span.badge.(severity) { (word) } }
}

pub(super) fn problem(problem: &ProblemStatus, subject: &Markup, now: Timestamp) -> Markup {
    card(problem, problem.severity, subject, &html! {}, now)
}

pub(super) fn accepted(known: &AcceptedProblem, subject: &Markup, now: Timestamp) -> Markup {
    card(
        &known.problem,
        Severity::Unknown,
        subject,
        &html! { p { strong { (known.acceptance) } } },
        now,
    )
}

pub(super) fn advice(lines: impl IntoIterator<Item = impl std::fmt::Display>) -> Markup {
    html! { @for line in lines { p.gap { strong { "Notice: " } (line.to_string()) } } }
}

/// Shows a problem in the colour of `tone`. The page of one cluster gives no `subject`, and shows all evidence.
pub(super) fn card(
    problem: &ProblemStatus,
    tone: Severity,
    subject: &Markup,
    footer: &Markup,
    now: Timestamp,
) -> Markup {
    // A short first line only names the object, and the second line has the cause.
    let is_short = problem.description().lines().next().is_some_and(|line| line.len() < 120);
    let shown = if is_short { 2 } else { 1 };
    let mut lines = problem.description().splitn(shown + 1, '\n');
    let evidence: Vec<_> = lines.by_ref().take(shown).collect();
    let rest = lines.next().unwrap_or_default();
    let reports = &problem.evidence[..problem.evidence.len().min(SHOWN)];
    let (first_reports, other_reports) = reports.split_at(reports.len().min(1));
    html! {
        article.problem.(tone) {
            div.head {
                (badge(tone, problem.severity.name())) (subject) span.muted title=[problem.reason.alert()] { (problem.reason) }
                @if let Some(since) = problem.since {
                    time.muted.next datetime=(since) title={ "since " (since.strftime("%F %T UTC")) } { "for " (span(now.duration_since(since).as_mins().max(0))) }
                } @else {
                    span.muted.next title="No object records the beginning of this problem" { "age unknown" }
                }
            }
            h3 { (problem.headline) }
            @for line in evidence { p.evidence { (line.trim_start()) } }
            @for report in first_reports { (quotation(report)) }
            div.head {
                @if let Some(object) = &problem.object { span.object { (object) } }
                @else if let Some(pool) = &problem.node_pool { span.object { "NodePool " (pool) } }
                @if let Some(command) = &problem.command { span.next { span.muted { "Next " } code { (command) } } }
            }
            @if !(rest.is_empty() && other_reports.is_empty()) {
                details open[subject.0.is_empty()] {
                    summary { "More evidence" }
                    @if !rest.is_empty() { p { (rest) } }
                    @for report in other_reports { (quotation(report)) }
                    @if problem.evidence.len() > SHOWN { p.muted { "The JSON has more messages." } }
                }
            }
            (footer)
        }
        "\n"
    }
}

/// Shows a message once, with the list of the objects that report it.
fn quotation(ProblemEvidence { message, objects }: &ProblemEvidence) -> Markup {
    html! {
        blockquote {
            p { (message) }
            ul {
                @for object in objects.iter().take(LISTED) { li { (object.kind) " " (object.name) } }
                @if objects.len() > LISTED { li { "and " (objects.len() - LISTED) " more" } }
            }
        }
    }
}

/// Lists the checks that are missing.
pub(super) fn gaps(lines: &[String]) -> Markup {
    html! {
        @if !lines.is_empty() {
            details.muted.gap {
                summary { "Some things were not checked" }
                @for line in lines { p { strong { "Not checked: " } (line) } }
            }
        }
    }
}

/// Returns a table, or the text `empty` if there are no items.
pub(super) fn table<T>(
    columns: &[&str],
    items: &[T],
    empty: &str,
    cells: impl Fn(&T) -> Markup,
) -> Markup {
    html! {
        div.card {
            @if items.is_empty() { p.muted { (empty) } } @else {
                table {
                    thead { tr { @for column in columns { th scope="col" { (column) } } } }
                    tbody { @for item in items { "\n" tr { (labelled(&cells(item), columns)) } } }
                }
            }
        }
    }
}

/// Gives each cell the name of its column, which a narrow page shows in place of the table's head.
fn labelled(cells: &Markup, columns: &[&str]) -> Markup {
    let cells = cells.0.split("<td").skip(1).zip(columns);
    let parts = cells.flat_map(|(rest, column)| ["<td data-label=\"", column, "\"", rest]);
    PreEscaped(parts.collect())
}
