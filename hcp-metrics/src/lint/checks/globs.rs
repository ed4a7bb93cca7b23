//! Finds patterns of the shell, such as `go_*`, in the place of a regex.

use hcp_core::Severity;

use super::super::Lint;
use super::super::findings::Findings;
use super::super::subject::{Subject, matches_expression};
use crate::relabel::Field;

pub(super) fn check(subject: &Subject<'_>, findings: &mut Findings) {
    if !matches_expression(subject.step.action) {
        return;
    }
    let is_word = |text: &str| {
        text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_:-*".contains(&byte))
    };
    for part in subject.regex().split(['|', '(', ')', ';', '^', '$']) {
        let part = part.trim_start_matches("?:");
        // A short part such as `10*` is probably meant as it is written.
        let follows_name = part.split_once('*').is_some_and(|(name, _)| {
            name.ends_with('_') || (name.len() > 2 && name.ends_with(char::is_alphabetic))
        });
        if follows_name && is_word(part) {
            let lint =
                Lint::ShellPattern { pattern: part.to_owned(), regex: part.replace('*', ".*") };
            findings.add(Severity::Warning, (subject.index, Field::Regex), lint);
        }
    }
}
