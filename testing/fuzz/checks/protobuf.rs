//! The filter for protobuf gives the same result for all chunks, writes only valid protobuf, and notices a missing end.

use std::sync::LazyLock;

use hcp_metrics::exposition::{Counts, FilterOptions, ProtobufError, ProtobufFilter, TargetLabels};
use hcp_metrics::relabel::{Rule, Rules};

static RULES: LazyLock<[Rules; 4]> = LazyLock::new(|| {
    [
        "[]",
        r#"[{"action": "drop", "source_labels": ["__name__"], "regex": "go.*|.*s"},
            {"action": "drop", "source_labels": ["le", "quantile"], "regex": ";?[01].*"}]"#,
        r#"[{"action": "labeldrop", "regex": "[a-h].*"},
            {"source_labels": ["pod", "__name__"], "target_label": "__name__"}]"#,
        r#"[{"action": "drop", "source_labels": ["__name__"], "regex": ".*_(sum|count|bucket)"}]"#,
    ]
    .map(|text| Rules::compile(&Rule::list_from_json(text).expect("rules")).expect("valid rules"))
});

/// The first byte chooses the rules and options, and the second one the size of chunks.
pub(crate) fn check(data: &[u8]) {
    let [choice, size, body @ ..] = data else { return };
    let has = |bit: u8| choice & (1 << bit) != 0;
    let rules = &RULES[usize::from(choice & 3)];
    let mut plain = FilterOptions::default().with_max_line_bytes(usize::MAX);
    plain.always_scrape_classic_histograms = !has(2);
    let target = has(3).then(|| TargetLabels::new([("pod", "p")]));
    let options = plain.clone().with_target_labels(target).with_max_line_bytes(if has(4) {
        64
    } else {
        1 << 20
    });

    let whole = filter(rules, &options, body, usize::MAX);
    assert_eq!(whole, filter(rules, &options, body, usize::from(*size) + 1), "the chunks matter");
    let Ok((out, counts)) = whole else { return };
    assert_eq!(counts.samples_in, counts.samples_kept + counts.samples_dropped());
    let (again, read) = filter(&RULES[0], &plain, &out, usize::MAX).expect("valid output");
    assert_eq!((&again, read.samples_in), (&out, counts.samples_kept));
    if let Some((_, cut)) = out.split_last() {
        assert!(filter(rules, &options, cut, usize::MAX).is_err(), "half a family is accepted");
    }
}

fn filter(
    rules: &Rules,
    options: &FilterOptions,
    body: &[u8],
    size: usize,
) -> Result<(Vec<u8>, Counts), ProtobufError> {
    let (mut filter, mut out) = (ProtobufFilter::new(rules.clone(), options), Vec::new());
    body.chunks(size).try_for_each(|chunk| filter.push(chunk, &mut out))?;
    Ok((out, filter.finish()?))
}
