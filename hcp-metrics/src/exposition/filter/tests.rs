//! Runs the check of the fuzz target `marks` on seeded expositions, and on its saved corpus.

#[path = "../../../../testing/fuzz/checks/marks.rs"]
mod marks;

use std::path::Path;

use proptest::prelude::*;
use proptest::sample::{Index, select, subsequence};
use proptest::test_runner::RngSeed;

use crate::{LabelCompat, exposition, relabel};

const METADATA: &[&str] =
    &["", "", "", "# TYPE g gauge\n", "# TYPE h histogram\n", "# HELP g x\n# note\n"];
const HEADS: &[&str] = &[
    "g{",
    "g{",
    "f{",
    "h_bucket{",
    "h_sum{",
    "{\"g\",",
    "a_metric_whose_name_is_longer_than_one_block{",
];
const NAMES: &[&str] =
    &["a", "a_label_whose_name_is_longer_than_one_block", "b", "\"c.d\"", "id", "le", "pod"];
const UNUSUAL_VALUES: &[&str] =
    &["=", ",b=", "} 1", "é", r"\\", r#"\""#, r"x\n", r"\t", "\t", "\n", "x;", "\x7f"];
const SAMPLES: &[&str] = &["0", "12", "-1.5e+09 1700000000000", "0.25 17", "NaN", "+Inf"];
const DAMAGE: &[u8] = b"\"\"\"\\\n\n,={} #a1e.\t\0\xff\xc3";

fn value() -> impl Strategy<Value = String> {
    prop_oneof![
        40 => select(&["", "", "x", "y", "1"][..]).prop_map(str::to_owned),
        // The quotes and the newline come to lie on both sides of each end of a block.
        10 => (0..140_usize).prop_map(|length| "x".repeat(length)),
        1 => select(UNUSUAL_VALUES).prop_map(str::to_owned),
    ]
}

/// Returns lines with the same metric name and label names.
fn siblings() -> impl Strategy<Value = String> {
    let sorted = subsequence(NAMES, 1..=5);
    let names = prop_oneof![4 => sorted.clone(), 1 => sorted.prop_shuffle()];
    let end = select(&["} ", "} ", "} ", "} ", ",} "][..]);
    let lines = prop::collection::vec((prop::array::uniform5(value()), select(SAMPLES)), 1..10);
    (select(METADATA), select(HEADS), names, end, lines).prop_map(
        |(metadata, head, names, end, lines)| {
            let mut text = metadata.to_owned();
            for (values, sample) in lines {
                let label = |(name, value)| format!("{name}=\"{value}\"");
                let labels: Vec<_> = names.iter().zip(values).map(label).collect();
                text.extend([head, &labels.join(","), end, sample, "\n"]);
            }
            text
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        ..crate::test_size::sized(20_000)
    })]

    #[test]
    fn the_exact_lexer_judges_the_marks(
        choices in any::<[u8; 3]>(),
        families in prop::collection::vec(siblings(), 1..6),
        damage in prop::collection::vec((any::<Index>(), select(DAMAGE), 0..3_u8), 0..4),
    ) {
        let mut body = families.concat().into_bytes();
        for (place, byte, kind) in damage {
            let place = place.index(body.len());
            match kind {
                0 => body[place] = byte,
                1 => body.insert(place, byte),
                _ => drop(body.remove(place)),
            }
        }
        marks::check(&[&choices[..], &body].concat());
    }
}

/// The first two lines of a name are read without marks. If the rules drop both, the siblings of
/// two names follow each other in the output.
#[test]
fn neighbouring_siblings_of_two_names_are_no_collision() {
    let lines = |name| {
        ["x", "y", "1", "2"]
            .map(|value| format!("{name}{{a=\"{value}\",b=\"{value}\",c=\"\"}} 1\n"))
    };
    let body = [lines("f"), lines("g"), lines("h")].concat().concat();
    let rules = [
        relabel::Rule::drop_names("x|y").with_source_labels(["a"]),
        relabel::Rule::new(relabel::Action::LabelDrop).with_regex("a"),
    ];
    let rules = relabel::Rules::compile(&rules).unwrap();
    let options = exposition::FilterOptions::default();
    let (_, counts) = exposition::filter(&rules, &options, body.as_bytes()).unwrap();
    assert_eq!((counts.samples_kept, counts.collisions), (6, 0));
}

#[test]
fn the_saved_inputs_of_the_fuzzer_pass() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testing/fuzz/corpus/marks");
    let files: Vec<_> = std::fs::read_dir(folder).unwrap().collect();
    assert!(files.len() >= 24, "the corpus has only {} inputs", files.len());
    for file in files {
        marks::check(&std::fs::read(file.unwrap().path()).unwrap());
    }
}
