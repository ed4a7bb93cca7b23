//! Runs the checks of the fuzz targets (`testing/fuzz/`) on their saved corpus, without a fuzzer.

#[path = "../../../testing/fuzz/checks/lexer.rs"]
mod lexer;
#[path = "../../../testing/fuzz/checks/protobuf.rs"]
mod protobuf;
#[cfg(feature = "proxy")]
#[path = "../../../testing/fuzz/checks/proxy.rs"]
mod proxy;
#[path = "../../../testing/fuzz/checks/regex.rs"]
mod regex;
#[path = "../../../testing/fuzz/checks/rules.rs"]
mod rules;

use std::path::Path;

fn replay(target: &str, check: fn(&[u8])) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testing/fuzz/corpus").join(target);
    let mut count = 0;
    for entry in std::fs::read_dir(folder).expect("a saved corpus") {
        let input = std::fs::read(entry.expect("a file").path()).expect("a file");
        check(&input);
        count += 1;
    }
    assert!(count >= 24, "{target}: the corpus has only {count} inputs");
}

#[test]
fn chunks_of_a_body_do_not_change_the_result() {
    replay("lexer", lexer::check);
}

#[test]
fn filtered_protobuf_is_valid_and_whole() {
    replay("protobuf", protobuf::check);
}

#[test]
fn rules_can_be_written_and_read_again() {
    replay("rules", rules::check);
}

#[test]
fn all_ways_to_match_agree() {
    replay("regex", regex::check);
}

#[cfg(feature = "proxy")]
#[test]
fn an_incomplete_exposition_is_never_passed_on_as_complete() {
    replay("proxy", proxy::check);
}
