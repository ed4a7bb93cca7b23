//! Properties of the checks that must hold for all rules and payloads.

use hcp_core::{Report, Rule as _, Step};
use hcp_metrics::Labels;
use hcp_metrics::exposition::Format;
use hcp_metrics::lint::{Evidence, Lint, lint};
use hcp_metrics::relabel::{Action, Rule, Rules, Verdict};
use proptest::prelude::*;

fn regex() -> impl Strategy<Value = String> {
    let piece = prop::sample::select(
        &[
            "a",
            "b",
            "ab",
            "a.*",
            ".*",
            ".+",
            "(a|b)",
            "(a|ab|b)",
            "(a| b)",
            " ",
            ";",
            "[^;]*",
            "3",
            "3.0",
            r"\.0",
            "(3|6)",
            r"(\.0)?",
            "a$",
            "^b",
            r"\b",
            "(?i)A",
            "x{0}",
            "(a|b)*",
            "|",
            r"[^\x00-\x{10FFFF}]",
            "é",
            "__name__",
            "le",
        ][..],
    );
    prop_oneof![
        prop::collection::vec(piece, 0..6).prop_map(|pieces| pieces.concat()),
        "[ab|()*?;. \\[\\]\\\\Q^$]{0,12}",
    ]
}

fn rule() -> impl Strategy<Value = Rule> {
    let any = prop::collection::vec(prop::sample::select(&["__name__", "le", "a"][..]), 0..3);
    // Rules that read the same labels are frequent, because only they can shadow each other.
    let sources =
        prop_oneof![3 => Just(vec!["__name__"]), 1 => Just(vec!["__name__", "le"]), 1 => any];
    let separator =
        prop::sample::select(&[None, None, None, None, Some(""), Some("a"), Some("_")][..]);
    let action = prop_oneof![
        4 => Just(Action::Drop),
        2 => Just(Action::Keep),
        2 => prop::sample::select(&Action::ALL[..]),
    ];
    let target = prop::sample::select(&["", "__name__", "a", "le", "${1}"][..]);
    (action, sources, regex(), separator, target).prop_map(
        |(action, sources, regex, separator, target)| {
            let names = matches!(action, Action::LabelDrop | Action::LabelKeep);
            let equal = matches!(action, Action::DropEqual | Action::KeepEqual);
            let mut rule = Rule::new(action);
            if !names {
                rule = rule.with_source_labels(sources).with_target_label(target);
            }
            if !equal {
                rule = rule.with_regex(regex);
            }
            if let Some(separator) = separator.filter(|_| !names && !equal) {
                rule = rule.with_separator(separator);
            }
            if action == Action::HashMod { rule.with_modulus(3) } else { rule }
        },
    )
}

fn name() -> impl Strategy<Value = String> {
    prop_oneof![
        prop::sample::select(&["a", "b", "ab", "aab", "abb", "a3", "A", "é"][..])
            .prop_map(str::to_owned),
        "[abxé3.]{1,4}",
    ]
}

fn labels() -> impl Strategy<Value = Labels> {
    let bound = prop::sample::select(&["", "3", "3.0", "6", "0.3", "+Inf", "a", ";", "b;a"][..]);
    (name(), bound, "[ab; _3]{0,3}").prop_map(|(name, le, a)| {
        [("__name__", name.as_str()), ("le", le), ("a", &a)].into_iter().collect()
    })
}

/// Returns the indexes of the rules with such a finding.
fn of(report: &Report<Lint>, id: &str) -> Vec<usize> {
    let findings = report.findings.iter().filter(|finding| finding.rule.id() == id);
    findings
        .filter_map(|finding| match finding.path.steps() {
            [Step::Index(index), ..] => Some(*index),
            _ => None,
        })
        .collect()
}

/// Returns the rules without the one at `index`.
fn without(rules: &[Rule], index: usize) -> Vec<Rule> {
    let mut rules = rules.to_vec();
    rules.remove(index);
    rules
}

/// Returns the labels that the rules leave, or `None` if they drop the series.
fn outcome(rules: &Rules, labels: &Labels) -> Option<Labels> {
    let mut labels = labels.clone();
    (rules.apply(&mut labels) == Verdict::Keep).then_some(labels)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(crate::repeats(200, 800)))]

    #[test]
    fn findings_without_a_payload_are_true_for_all_series(
        rules in prop::collection::vec(rule(), 1..5),
        series in prop::collection::vec(labels(), 1..24),
    ) {
        let Ok(compiled) = Rules::compile(&rules) else { return Ok(()) };
        let report = lint(&compiled);
        let same = |other: &[Rule]| {
            let other = Rules::compile(other).unwrap();
            series.iter().find(|labels| outcome(&compiled, labels) != outcome(&other, labels)).cloned()
        };
        let nothing_passes = |index: usize| {
            let dropped = |labels: &Labels| outcome(&compiled, labels).is_none();
            prop_assert!(series.iter().all(dropped), "{:?} {}", rules, index);
            Ok(())
        };
        for index in ["never-matches", "shadowed"].into_iter().flat_map(|id| of(&report, id)) {
            match rules[index].action {
                Action::Keep if of(&report, "never-matches").contains(&index) => nothing_passes(index)?,
                // This rule removes every label, but a later rule can set some.
                Action::LabelKeep => {}
                _ => prop_assert_eq!(same(&without(&rules, index)), None, "{:?} {}", rules, index),
            }
        }
        for index in of(&report, "keeps-nothing") {
            nothing_passes(index)?;
        }
        for index in of(&report, "unreachable") {
            prop_assert_eq!(same(&rules[..index]), None, "{:?} {}", rules, index);
        }
    }

    #[test]
    fn dead_and_repeated_alternatives_can_be_removed(
        branches in prop::collection::vec(regex(), 2..5),
        wide in any::<bool>(),
        series in prop::collection::vec(labels(), 1..24),
    ) {
        let list = |branches: &[String]| {
            let regex = format!("(?:{})", branches.join("|"));
            let rule = Rule::drop_names(regex);
            Rules::compile(&[if wide { rule.with_source_labels(["__name__", "le"]) } else { rule }])
        };
        let Ok(rules) = list(&branches) else { return Ok(()) };
        for finding in lint(&rules).findings {
            let (Lint::DeadAlternative { alternative: text, offset: at, .. }
            | Lint::RepeatedAlternative { alternative: text, offset: at, .. }) = finding.rule.clone()
            else {
                continue;
            };
            let regex = rules.rules()[0].regex.clone().unwrap();
            prop_assert!(regex[at..].starts_with(text.as_str()));
            // A class without members replaces the alternative.
            let none = [&regex[..at], r"[^\x00-\x{10FFFF}]", &regex[at + text.len()..]].concat();
            let mut rule = rules.rules()[0].clone();
            rule.regex = Some(none);
            let Ok(other) = Rules::compile(&[rule]) else { continue };
            for labels in &series {
                prop_assert_eq!(outcome(&rules, labels), outcome(&other, labels), "{:?} {}", regex, finding);
            }
        }
    }

    #[test]
    fn the_findings_do_not_depend_on_the_chunks_of_a_payload(
        rules in prop::collection::vec(rule(), 0..4),
        lines in prop::collection::vec(prop_oneof![
            4 => (name(), "[ab]{0,2}", "(1|3|3.0|\\+Inf)")
                .prop_map(|(name, a, le)| format!("{{\"{name}\",a=\"{a}\",le=\"{le}\"}} 1\n")),
            1 => "(# TYPE [ab]{1,2} (histogram|counter|gauge)\n)",
            1 => "[ab{}\"=, 1\n#]{0,10}",
        ], 0..12),
        cut in any::<prop::sample::Index>(),
    ) {
        let Ok(rules) = Rules::compile(&rules) else { return Ok(()) };
        let text = lines.concat();
        let (head, tail) = text.as_bytes().split_at(cut.index(text.len() + 1));
        let whole = {
            let mut evidence = Evidence::new(rules.clone(), Format::Text);
            evidence.observe(text.as_bytes()).and_then(|()| evidence.finish())
        };
        let mut evidence = Evidence::new(rules, Format::Text);
        let pieces = evidence.observe(head).and_then(|()| evidence.observe(tail));
        prop_assert_eq!(pieces.and_then(|()| evidence.finish()), whole);
    }
}
