//! Generated days with fixed seeds. `testing/hcp-testkit/DAYS.md` explains them.

use std::path::Path;

use hcp_testkit::days::{RealWorld, in_parallel};

/// Seeds of the manual's table, a recorded mass deletion (1), a healthy day with S3 (7), and a
/// recorded clean-up before a loss (3,000,001).
const SEEDS: &[u64] =
    &[10_000_007, 10_000_012, 1_000_001, 1_000_002, 3_000_001, 21, 1, 3, 7, 24, 371, 649];
/// A day spends most of its time waiting.
const JOBS: usize = 4;

#[test]
fn generated_days_keep_the_invariants() {
    let hcpctl = Path::new(env!("CARGO_BIN_EXE_hcpctl"));
    let reports = in_parallel(SEEDS, JOBS, |day| RealWorld::play(hcpctl, &day));
    let mut failures = Vec::new();
    for report in reports.iter().filter(|report| !report.faults.is_empty()) {
        println!("{}", report.transcript.join("\n"));
        failures.push(format!("{report}\n  repeat: {}", RealWorld::command(hcpctl, &report.day)));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));

    // A change of the generator gives the seeds other days.
    assert!(reports.iter().any(|report| report.restores == 0), "no day is without a restore");
    assert!(reports.iter().any(|report| report.restores > 1), "no day has a second restore");
    assert!(reports.iter().any(|report| report.day.settings.is_s3), "no day has S3");
}
