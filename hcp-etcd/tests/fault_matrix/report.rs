//! The table of results, as it is printed and kept in `docs/FAULT-MATRIX.md`.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use crate::arena::{Failure, Shown};

pub(crate) struct Finished {
    pub(crate) name: &'static str,
    pub(crate) verdict: Result<Shown, Failure>,
    pub(crate) took: Duration,
}

const INTRODUCTION: &str = "\
# Fault matrix

Each row makes one fault in a real etcd cluster, while a client writes and the recovery executor may repair. The clusters have TLS and
three members, or five if the row says so.

In every row, no acknowledged write was lost: the test reads each acknowledged key with a linearizable read. If the cluster has no
quorum at the end, nothing was touched. No member was removed if that could have cost the quorum.

In the row `joins over a slow link`, the link gets fast again after 24 seconds, or when the member is promoted. If a link stays slow,
the leader may resend the same entries without end. The executor counts this traffic as progress, and waits until its deadline.

The table leaves out waiting, and the stopping of processes. On a slow machine, the diagnosis and the steps can differ. The test
`fault_matrix` of `hcp-etcd` prints the table, and fails if a fault ends in another way than here.

";

/// Returns a line about a finished row, which is printed during the run.
pub(crate) fn line(row: &Finished) -> String {
    let seconds = row.took.as_secs_f64();
    match &row.verdict {
        Ok(shown) => {
            let writes = shown.writes.map_or_else(String::new, |(acknowledged, lost)| {
                format!(", {acknowledged} writes acknowledged, {lost} lost")
            });
            format!("test {} ... ok ({seconds:.1} s{writes})", row.name)
        }
        Err(error) => {
            let causes = std::iter::successors(error.source(), |cause| cause.source());
            let causes: Vec<_> = causes.map(ToString::to_string).collect();
            let causes = causes.join(": ");
            format!("test {} ... FAILED ({seconds:.1} s): {error}: {causes}", row.name)
        }
    }
}

/// Returns the table, without anything that varies between runs.
pub(crate) fn table(rows: &[Finished]) -> String {
    let mut table =
        String::from("| fault | diagnosis | what was done | end |\n| --- | --- | --- | --- |\n");
    for row in rows {
        let shown = match &row.verdict {
            Ok(shown) => shown.clone(),
            Err(error) => Shown { end: format!("FAILED: {error}"), ..Shown::default() },
        };
        let actions = if shown.actions.is_empty() {
            "nothing".to_owned()
        } else {
            shown.actions.join(" → ")
        };
        let diagnosis = shown.diagnosis.iter().map(|(_, seen)| seen.as_str());
        let diagnosis: Vec<_> = diagnosis.filter(|seen| !seen.is_empty()).collect();
        let _ = writeln!(
            table,
            "| {} | {} | {actions} | {} |",
            row.name,
            diagnosis.join(", then "),
            shown.end
        );
    }
    table
}

/// Compares the table with the documentation, or rewrites it.
#[expect(clippy::disallowed_methods, reason = "a test reads its environment")]
pub(crate) fn check_docs(rows: &[Finished]) -> Result<(), String> {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/FAULT-MATRIX.md");
    let now = format!("{INTRODUCTION}{}", table(rows));
    if std::env::var("UPDATE_DOCS").is_ok_and(|v| v == "1") {
        return std::fs::write(&file, now).map_err(|e| format!("{}: {e}", file.display()));
    }
    let kept = std::fs::read_to_string(&file).map_err(|e| format!("{}: {e}", file.display()))?;
    let (kept, now) = (ends(&kept), ends(&now));
    if kept == now {
        return Ok(());
    }
    let mut text =
        String::from("docs/FAULT-MATRIX.md differs from this run (UPDATE_DOCS=1 rewrites it):\n");
    for (fault, end) in now.difference(&kept) {
        let _ = writeln!(text, "+ {fault}: {end}");
    }
    for (fault, end) in kept.difference(&now) {
        let _ = writeln!(text, "- {fault}: {end}");
    }
    Err(text)
}

/// Returns the first and the last column of a table. The columns in between depend on the speed of the machine.
fn ends(table: &str) -> BTreeSet<(&str, &str)> {
    let rows = table.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |"));
    rows.filter_map(|row| Some((row.split_once(" | ")?.0, row.rsplit_once(" | ")?.1))).collect()
}

/// Returns the last line, which continuous integration reads.
pub(crate) fn closing_line(all: usize, failed: usize) -> String {
    let verdict = if failed == 0 { "ok" } else { "FAILED" };
    format!(
        "test result: {verdict}. {} passed; {failed} failed; 0 ignored",
        all.saturating_sub(failed)
    )
}
