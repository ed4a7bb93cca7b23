//! Moments that `tests/hypershift/life.rs` has recorded beside the real operators.

use std::collections::BTreeSet;
use std::fs::File;

use flate2::read::GzDecoder;
use serde_json::Value;

use crate::healthy_moment::wrong_verdicts_from_files;

#[test]
fn normal_work_raises_an_alarm_only_when_it_is_overdue() {
    let file = File::open(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/healthy-life.jsonl.gz"));
    let lines = std::io::read_to_string(GzDecoder::new(file.unwrap())).unwrap();
    let moments: Vec<Value> = lines.lines().map(|line| line.parse().unwrap()).collect();
    let wrong: Vec<_> = moments.iter().flat_map(wrong_verdicts_from_files).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    let stages: BTreeSet<_> = moments.iter().map(|moment| moment["stage"].as_str()).collect();
    assert_eq!(stages.len(), 10, "{stages:?}");
}
