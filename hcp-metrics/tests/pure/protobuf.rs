//! The filter for protobuf. The module `real_prometheus` of `hcp-server-tests` compares it with a real Prometheus.

pub(crate) mod encode;

use encode::*;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::{
    ErrorKind, FilterOptions, ProtobufErrorKind as Error, ProtobufFilter, TargetLabels,
};
use hcp_metrics::relabel::{Action, Rule, Rules};

/// Filters the body whole and byte by byte, which must give the same result.
fn filter_with(rules: &[Rule], options: &FilterOptions, body: &[u8]) -> Result<Vec<u8>, Error> {
    let rules = Rules::compile(rules).expect("valid rules");
    let [whole, bytes] = [usize::MAX, 1].map(|size| {
        let (mut filter, mut out) = (ProtobufFilter::new(rules.clone(), options), Vec::new());
        body.chunks(size).try_for_each(|chunk| filter.push(chunk, &mut out))?;
        filter.finish().map(|counts| (out, counts))
    });
    assert_eq!(whole, bytes);
    whole.map(|(out, _)| out).map_err(|error| error.kind)
}

fn filter(rules: &[Rule], body: &[u8]) -> Result<Vec<u8>, Error> {
    filter_with(rules, &FilterOptions::default(), body)
}

fn drop_if(label: &str, regex: &str) -> Rule {
    Rule::new(Action::Drop).with_source_labels([label]).with_regex(regex)
}

fn set(target: &str, source: &str, replacement: &str) -> Rule {
    Rule::new(Action::Replace)
        .with_source_labels([source])
        .with_target_label(target)
        .with_replacement(replacement)
}

fn one(name: &str, labels: &str, bounds: &[f64], is_native: bool) -> Vec<u8> {
    family(name, HISTOGRAM, &[histogram(labels, bounds, is_native.then_some(1))])
}

#[test]
fn an_empty_label_stays_unless_a_rule_sets_or_removes_it() {
    let body = one("h", "a=1 instance= z=", &[0.5], true);
    for (rule, expected) in [
        (Rule::new(Action::LabelDrop).with_regex("a|z"), "instance="),
        (set("z", "a", "$1"), "a=1 instance= z=1"),
    ] {
        assert_eq!(filter(&[rule], &body), Ok(one("h", expected, &[0.5], true)));
    }
}

#[test]
fn rules_see_each_series_of_a_histogram() {
    let all = &[0.5, 1.0];
    let body = one("h", "a=1 b=2", all, true);
    for (rule, expected) in [
        (Rule::drop_names("other"), body.clone()),
        (Rule::drop_names("h.*"), Vec::new()),
        (drop_if("a", "1"), Vec::new()),
        (drop_if("le", r"1\.0"), one("h", "a=1 b=2", &[0.5], true)),
        (drop_if("le", "[01].*"), one("h", "a=1 b=2", &[f64::INFINITY], true)),
        (Rule::drop_names("h"), one("h", "a=1 b=2", all, false)),
        (Rule::keep_names("h"), one("h", "a=1 b=2", &[], true)),
        (set("a", "b", "x$1"), one("h", "a=x2 b=2", all, true)),
        (set("__name__", "__name__", "new_$1"), one("new_h", "a=1 b=2", all, true)),
    ] {
        assert_eq!(filter(std::slice::from_ref(&rule), &body), Ok(expected), "{rule:?}");
    }
}

#[test]
fn series_that_no_histogram_can_have_become_metrics_of_their_own() {
    let totals = |suffix| {
        [
            untyped(&format!("h_sum{suffix}"), "a=1", 1.25),
            untyped(&format!("h_count{suffix}"), "a=1", 3.0),
        ]
        .concat()
    };
    let buckets = |name, all: &[&str]| {
        let bucket = |pairs: &&str| message(4, &[labels(pairs), message(3, &[double(1, 3.0)])]);
        family(name, COUNTER, &all.iter().map(bucket).collect::<Vec<_>>())
    };
    let both = &["a=1 le=1.0", "a=1 le=+Inf"];
    for (rule, expected) in [
        (Rule::drop_names("h_sum"), [untyped("h_count", "a=1", 3.0), buckets("h_bucket", both)]),
        (Rule::drop_names("h_bucket"), [totals(""), vec![]]),
        (Rule::keep_names("h_bucket"), [vec![], buckets("h_bucket", both)]),
        (drop_if("le", r"\+Inf"), [totals(""), buckets("h_bucket", &both[..1])]),
        (
            Rule::new(Action::LabelDrop).with_regex("le"),
            [totals(""), buckets("h_bucket", &["a=1"; 2])],
        ),
        (
            set("b", "le", "$1"),
            [totals(""), buckets("h_bucket", &["a=1 b=1.0 le=1.0", "a=1 b=+Inf le=+Inf"])],
        ),
        (set("__name__", "__name__", "${1}_old"), [totals("_old"), buckets("h_bucket_old", both)]),
    ] {
        let result = filter(std::slice::from_ref(&rule), &one("h", "a=1", &[1.0], false));
        assert_eq!(result, Ok(expected.concat()), "{rule:?}");
    }
    let with_native = filter(&[Rule::drop_names(".*_bucket")], &one("h", "a=1", &[1.0], true));
    assert_eq!(with_native, Ok([one("h", "a=1", &[], true), totals("")].concat()));
}

#[test]
fn options_change_what_the_rules_see() {
    let body = one("h", "pod=x", &[0.5, 1.0], true);
    let mut native = FilterOptions::default();
    native.always_scrape_classic_histograms = false;
    assert_eq!(filter_with(&[Rule::drop_names("h_bucket")], &native, &body), Ok(body.clone()));
    assert_eq!(filter_with(&[Rule::drop_names("h")], &native, &body), Ok(Vec::new()));

    let raw = FilterOptions::default().with_compat(LabelCompat::Raw);
    assert_eq!(
        filter_with(&[drop_if("le", r"1\.0")], &raw, &body),
        Ok(one("h", "pod=x", &[0.5], true))
    );

    for (label, honor, expected) in [
        ("job", false, "pod=x job=p"),
        ("pod", false, "exported_pod=x pod=p"),
        ("pod", true, "pod=x"),
    ] {
        let options = FilterOptions::default()
            .with_target_labels(TargetLabels::new([(label, "p")]).with_honor(honor));
        assert_eq!(filter_with(&[], &options, &body), Ok(one("h", expected, &[0.5, 1.0], true)));
    }
}

#[test]
fn a_malformed_body_is_an_error() {
    let counters = |metric| family("c", COUNTER, &[metric]);
    for (body, expected) in [
        (b"up 1\ngo_threads 9\n".repeat(20), Error::Malformed),
        (vec![0xff; 11], Error::Malformed),
        (counters(message(4, &[message(3, &[number(1, 1)])])), Error::Malformed),
        (counters(message(4, &[message(1, &[message(1, &[vec![0xff]])])])), Error::Malformed),
        (counters(vec![0x22, 9, 0]), Error::Malformed),
        (counters(counter("a=1 a=2")), Error::Invalid(ErrorKind::DuplicateLabel)),
        (one("h", "le=1", &[1.0], false), Error::Invalid(ErrorKind::DuplicateLabel)),
        (family("c", 6, &[counter("")]), Error::Invalid(ErrorKind::UnknownType)),
        (family("", COUNTER, &[counter("")]), Error::LateHeader),
        (family("c", COUNTER, &[counter(""), number(3, 1)]), Error::LateHeader),
    ] {
        assert_eq!(filter(&[], &body), Err(expected), "{}", body.escape_ascii());
    }
    let body = one("h", "a=1", &[0.5, 1.0], true);
    for cut in 1..body.len() {
        assert_eq!(filter(&[], &body[..cut]), Err(Error::Truncated), "{cut}");
    }
}

#[test]
fn limits_hold_and_a_dropped_family_is_not_read() {
    let mut options = FilterOptions::default().with_max_line_bytes(50);
    options.max_family_bytes = 100;
    let long =
        family("c", COUNTER, &[counter(""), counter(&format!("a={:60}", 1).replace(' ', "0"))]);
    let many = family("c", COUNTER, &vec![counter("a=1"); 9]);
    for (body, error) in [(long, Error::MetricTooLong), (many, Error::FamilyTooLong)] {
        assert_eq!(filter_with(&[], &options, &body), Err(error));
        let rules = [Rule::drop_names("c")];
        assert_eq!(filter_with(&rules, &options, &body), Ok(Vec::new()));
        assert_eq!(filter_with(&rules, &options, &body[..body.len() - 1]), Err(Error::Truncated));
    }
}
