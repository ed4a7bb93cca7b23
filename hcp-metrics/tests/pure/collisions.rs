//! Series that rules make equal are counted and named.

use std::collections::{BTreeMap, BTreeSet};

use hcp_metrics::exposition::{Filter, FilterOptions, Format, ProtobufFilter, filter, samples};
use hcp_metrics::relabel::{Action, Rule, Rules};
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use crate::protobuf::encode::{COUNTER, HISTOGRAM, counter, family, histogram};

fn without(label: &str) -> Rules {
    Rules::compile(&[Rule::new(Action::LabelDrop).with_regex(label)]).expect("a rule")
}

fn line() -> impl Strategy<Value = String> {
    let labels = subsequence(vec!["a", "le", "pod", "\"z\""], 0..=4).prop_shuffle();
    let values = prop::array::uniform4(select(vec![
        "",
        "1",
        "1",
        "1",
        "2",
        "ä",
        "a value that is longer than one block",
        "\\\"",
        "}\n",
    ]));
    (select(vec!["m", "m", "n "]), labels, values).prop_map(|(name, labels, values)| {
        let pairs = labels.iter().zip(values).map(|(label, value)| format!("{label}=\"{value}\""));
        let line = format!("{name}{{{}}} 1\n", pairs.collect::<Vec<_>>().join(","));
        line.replace("le=\"1", "le=\"2") + &line
    })
}

proptest! {
    #[test]
    fn each_repeated_series_of_the_output_is_counted(lines in prop::collection::vec(line(), 0..20), size in 1..200_usize) {
        let (mut filter, mut out) = (Filter::new(without("pod"), FilterOptions::default()), Vec::new());
        for chunk in lines.concat().as_bytes().chunks(size) {
            filter.push(chunk, &mut out)?;
        }
        let counts = filter.finish(&mut out)?;
        let mut distinct = BTreeSet::new();
        for sample in samples(std::str::from_utf8(&out)?, Format::Text) {
            let sample = sample?;
            let labels: BTreeMap<_, _> = sample.labels().filter(|(_, value)| !value.is_empty()).collect();
            distinct.insert(format!("{} {labels:?}", sample.name()));
        }
        prop_assert_eq!((counts.collisions, counts.collisions_unchecked), (counts.samples_kept - distinct.len() as u64, 0));
    }
}

#[test]
fn a_rename_can_collide_with_another_family() {
    let rename = Rule::default().with_target_label("__name__").with_replacement("a");
    let text = b"# TYPE a gauge\na 1\n# TYPE b gauge\nb 2\n";
    let (_, counts) =
        filter(&Rules::compile(&[rename]).unwrap(), &FilterOptions::default(), text).unwrap();
    assert!(counts.to_string().contains("in a; samples that Prometheus discards: 1"), "{counts}");
}

#[test]
fn each_sample_of_a_colliding_histogram_counts_in_protobuf() {
    let body = [
        family("c", COUNTER, &["b=1 a=1", "a=1 b=1 pod=x", "a=2 pod=x"].map(counter)),
        family("h", HISTOGRAM, &["pod=x", "pod=y"].map(|pod| histogram(pod, &[1.0], None))),
    ];
    let mut filter = ProtobufFilter::new(without("pod"), &FilterOptions::default());
    filter.push(&body.concat(), &mut Vec::new()).unwrap();
    let counts = filter.finish().unwrap();
    assert_eq!((counts.collisions, &*counts.collision_names.join(" ")), (1 + 4, "c h"));
}
