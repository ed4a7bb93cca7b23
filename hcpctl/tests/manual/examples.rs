//! The pages show the real code and the real output of the examples of the four primitives.
#![expect(dead_code, reason = "`cargo xtask test` runs the `main` of each example")]

// Cargo builds no examples of other packages for a test, so they are modules here.
#[path = "../../../hcp-etcd/examples/diagnose.rs"]
mod diagnose;
#[path = "../../../hcp-metrics/examples/filter.rs"]
mod filter;
#[path = "../../../hcp-nodepool/examples/plan.rs"]
mod plan;
#[path = "../../../hcp-core/examples/skew.rs"]
mod skew;

use std::error::Error;
use std::fs;
use std::path::Path;

use hcp_testkit::manual::Block;

use super::pages;

type Sample = fn(&mut Vec<u8>) -> Result<(), Box<dyn Error>>;

const SAMPLES: [(&str, Sample); 4] = [
    ("cargo run -p hcp-core --example skew", skew::sample),
    ("cargo run -p hcp-nodepool --example plan", plan::sample),
    ("cargo run -p hcp-metrics --example filter", filter::sample),
    ("cargo run -p hcp-etcd --example diagnose", diagnose::sample),
];

#[test]
fn the_first_examples_print_what_the_pages_show() {
    let pages = pages();
    for (command, sample) in SAMPLES {
        let mut printed = Vec::new();
        sample(&mut printed).unwrap();
        let printed = String::from_utf8(printed).unwrap();
        let mut shown_in = Vec::new();
        for page in &pages {
            let calls = page.blocks.iter().flat_map(Block::calls);
            for call in calls.filter(|call| call.command == command) {
                assert!(call.matches(&printed), "{}\n$ {command}\n{printed}", page.path);
                shown_in.push(page.path.as_str());
            }
        }
        assert!(shown_in.contains(&"docs/GET-STARTED.md"), "the tutorial lacks `{command}`");
    }
}

/// For a missing anchor, mdBook shows an empty block without an error.
#[test]
fn each_included_part_of_an_example_exists() {
    let mut found = 0;
    for page in pages() {
        for block in &page.blocks {
            let Some(target) = block.code.trim().strip_prefix("{{#include ") else { continue };
            let (file, anchor) = target.trim_end_matches('}').split_once(':').unwrap();
            let is_linked = page.links.iter().any(|link| link.text == file);
            assert!(is_linked, "{} must link to {file} for readers outside the book", page.path);
            let path = Path::new("..").join(&page.path).with_file_name(file);
            let source = fs::read_to_string(path).unwrap();
            for mark in [format!("// ANCHOR: {anchor}\n"), format!("// ANCHOR_END: {anchor}\n")] {
                assert!(source.contains(&mark), "{}: {file} lacks {mark}", page.path);
            }
            found += 1;
        }
    }
    assert!(found > 0, "no page includes an example");
}
