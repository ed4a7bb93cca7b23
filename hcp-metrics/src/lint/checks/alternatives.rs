//! Finds alternatives that match nothing, or only what earlier alternatives match.

use std::ops::Range;

use hcp_core::Severity;

use super::super::Lint;
use super::super::alternatives::{Alternative, Choice};
use super::super::findings::Findings;
use super::super::language::{Language, Search, search};
use super::super::subject::Subject;
use super::matches::{COMPARE, WHITESPACE, blank, without_whitespace};
use crate::relabel::{Field, Pattern};

/// A regex with more alternatives is not checked.
const MOST: usize = 256;

pub(super) fn check(subject: &Subject<'_>, findings: &mut Findings) {
    if subject.languages().is_none() || findings.never_matches(subject.index) {
        return;
    }
    let text = subject.regex();
    // Outer groups come first, because nothing inside a dead alternative needs a finding of its own.
    let choices: Vec<_> =
        Choice::all(text).iter().rev().map(|choice| choice.alternatives(text)).collect();
    if choices.iter().map(Vec::len).sum::<usize>() > MOST {
        return;
    }
    let mut useless: Vec<Range<usize>> = Vec::new();
    for mut choice in choices {
        choice.retain(|a| !useless.iter().any(|range| range.contains(&a.offset)));
        useless.extend(check_choice(subject, &choice, findings));
    }
}

/// Checks the alternatives of one group, and returns the places of the useless ones.
fn check_choice(
    subject: &Subject<'_>,
    choice: &[Alternative],
    findings: &mut Findings,
) -> Vec<Range<usize>> {
    let mut useless = Vec::new();
    let mut useful: Vec<(&Alternative, Language)> = Vec::new();
    for alternative in choice {
        let Some(language) = Language::parse(&alternative.alone) else { continue };
        let found = dead(subject, alternative, &language)
            .map(|lint| (Severity::Warning, lint))
            .or_else(|| {
                let lint = repeated(subject, alternative, &language, &useful)?;
                Some((Severity::Notice, lint))
            });
        match found {
            Some((severity, lint)) => {
                findings.add(severity, (subject.index, Field::Regex), lint);
                let at = alternative.offset;
                useless.push(at..at + alternative.text.len().max(1));
            }
            None => useful.push((alternative, language)),
        }
    }
    useless
}

fn dead(subject: &Subject<'_>, alternative: &Alternative, language: &Language) -> Option<Lint> {
    let plain = subject.plain.as_ref()?;
    if search(&[language, plain], &[]) != Search::Nothing {
        return None;
    }
    let (reason, remedy) = if blank(&alternative.text).is_some() {
        (format!("needs whitespace, and {} has none", without_whitespace(subject)), WHITESPACE)
    } else {
        ("matches only text that cannot occur in a series, such as a metric name that is empty or \
            contains the separator".to_owned(), COMPARE)
    };
    let Alternative { text, offset, .. } = alternative.clone();
    Some(Lint::DeadAlternative { alternative: text, offset, reason, remedy })
}

fn repeated(
    subject: &Subject<'_>,
    alternative: &Alternative,
    language: &Language,
    before: &[(&Alternative, Language)],
) -> Option<Lint> {
    let possible = subject.possible.as_ref()?;
    let Search::Found(example) = search(&[language, possible], &[]) else { return None };
    let example = String::from_utf8(example).ok()?;
    let covers = |(earlier, other): &&(&Alternative, Language)| {
        // One example is enough to rule out most earlier alternatives. The search for a proof is slow.
        Pattern::anchored(&earlier.alone).is_ok_and(|pattern| pattern.is_match(&example))
            && search(&[language, possible], &[other]) == Search::Nothing
    };
    let (earlier, _) = before.iter().find(covers)?;
    let Alternative { text, offset, .. } = alternative.clone();
    Some(Lint::RepeatedAlternative { alternative: text, offset, earlier: earlier.text.clone() })
}
