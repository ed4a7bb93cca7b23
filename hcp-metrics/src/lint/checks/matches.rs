//! Finds rules that match no series at all.

use hcp_core::Severity;

use super::super::Lint;
use super::super::findings::Findings;
use super::super::language::{Search, search};
use super::super::subject::{Subject, matches_names};
use crate::relabel::{Action, Field};

/// The remedy for whitespace in a regex.
pub(super) const WHITESPACE: &str = "write the regex on one line, because YAML turns a line break in quotes or in a folded block into a space";
/// The remedy for a regex that is wrong in another way.
pub(super) const COMPARE: &str = "correct the regex so that it matches the whole text that the \
    rule tests: the values of the source labels joined by the separator, or a label name for \
    labelmap, labeldrop and labelkeep";

pub(super) fn check(subject: &Subject<'_>, findings: &mut Findings) {
    let Some((language, plain, possible)) = subject.languages() else { return };
    let (reason, remedy) = if search(&[language, possible], &[]) == Search::Nothing {
        impossible(subject, search(&[language], &[]) == Search::Nothing)
    } else if search(&[language, plain], &[]) == Search::Nothing {
        match blank(subject.regex()) {
            Some(at) => {
                let what = without_whitespace(subject);
                let reason = format!("the regex needs whitespace (byte {at}), and {what} has none");
                (reason, WHITESPACE)
            }
            None => (
                "the regex matches only text that cannot occur in a series, such as a metric \
                name that is empty or contains the separator"
                    .to_owned(),
                COMPARE,
            ),
        }
    } else {
        return;
    };
    let effect = match subject.step.action {
        Action::Drop => "drops nothing",
        Action::Keep => "drops everything",
        Action::LabelKeep => "removes every label",
        _ => "changes nothing",
    };
    let lint = Lint::NeverMatches { reason, effect, remedy };
    findings.add(Severity::Warning, (subject.index, Field::Regex), lint);
}

/// Returns the reason why the regex cannot match any labels, and the remedy.
fn impossible(subject: &Subject<'_>, matches_no_text: bool) -> (String, &'static str) {
    let (sources, separator) = (subject.step.sources.len(), &subject.step.separator);
    if matches_no_text {
        ("the regex matches no text at all".to_owned(), "correct the regex")
    } else if matches_names(subject.step.action) {
        ("the regex matches only the empty text, and every label has a name".to_owned(), COMPARE)
    } else if sources == 0 {
        let reason = "the regex needs a value, and the rule has no source labels".to_owned();
        (reason, "add the source labels")
    } else {
        let reason = format!(
            "the regex has too few separators \"{separator}\" for the values of {sources} source labels"
        );
        (reason, "write a pattern for each source label, with the separator between them")
    }
}

/// Returns the texts in the values of a rule that never contain whitespace.
pub(super) fn without_whitespace(subject: &Subject<'_>) -> &'static str {
    if matches_names(subject.step.action) {
        "a label name"
    } else if subject.bound().is_some() {
        "a metric name or the bound of a bucket"
    } else {
        "a metric name"
    }
}

/// Returns the offset of the first whitespace or control character.
pub(super) fn blank(text: &str) -> Option<usize> {
    text.bytes().position(|byte| byte <= b' ' || byte == 0x7f)
}
