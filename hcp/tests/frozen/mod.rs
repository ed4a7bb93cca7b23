//! Compares what the code has today with a list that a release has frozen.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

/// Fails if `present` lacks a line of `tests/data/released/FILE`. Additions are allowed.
///
/// Writes the list for the next release to `target/tmp/released/PACKAGE/FILE`.
pub(crate) fn assert_kept(file: &str, present: impl IntoIterator<Item = String>) {
    let present: BTreeSet<_> = present.into_iter().collect();
    let next =
        Path::new(concat!(env!("CARGO_TARGET_TMPDIR"), "/released/", env!("CARGO_PKG_NAME")));
    fs::create_dir_all(next).unwrap();
    let text: String = present.iter().flat_map(|line| [line, "\n"]).collect();
    fs::write(next.join(file), text).unwrap();

    let released = fs::read_to_string(Path::new("tests/data/released").join(file)).unwrap();
    assert!(!released.is_empty(), "{file} is empty");
    let lost: Vec<_> = released.lines().filter(|line| !present.contains(*line)).collect();
    assert!(
        lost.is_empty(),
        "these released entries of {file} are gone; bring them back, see docs/COMPATIBILITY.md:\n{}",
        lost.join("\n")
    );
}
