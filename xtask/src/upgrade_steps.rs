//! [`UpgradeSteps`]: what the changelog tells users to do for the next release. The tests of the frozen lists include this file.

/// The headings of the lists that users follow. A name under another heading is only news.
const HEADINGS: [&str; 2] = ["Required actions", "Further upgrade steps"];

/// The inline code of each upgrade step in the changelog's open section.
pub(crate) struct UpgradeSteps(Vec<String>);

impl UpgradeSteps {
    pub(crate) fn of(changelog: &str) -> Self {
        let is_open = |section: &&str| {
            section.lines().next().is_some_and(|title| title.ends_with("(not released yet)"))
        };
        let open = changelog.split("\n## ").find(is_open).unwrap_or_default();
        let lists = open.split("\n### ").filter_map(|part| part.split_once('\n'));
        let lists = lists.filter(|(heading, _)| HEADINGS.contains(heading));
        let mut steps: Vec<String> = Vec::new();
        for line in lists.flat_map(|(_, list)| list.lines()) {
            let code = inline_code(line).collect::<Vec<_>>().join(" ");
            match steps.last_mut() {
                Some(step) if line.starts_with(' ') => step.extend([" ", &code]),
                _ => steps.push(code),
            }
        }
        Self(steps)
    }

    /// Returns `true` if one step has all words of `name` in its code. So `Store::{list, check}` names `Store::check`.
    pub(crate) fn name(&self, name: &str) -> bool {
        let has_all = |step: &String| words(name).all(|word| words(step).any(|own| own == word));
        words(name).next().is_some() && self.0.iter().any(has_all)
    }
}

/// Returns the texts between backticks.
pub(crate) fn inline_code(line: &str) -> impl Iterator<Item = &str> {
    line.split('`').skip(1).step_by(2)
}

/// Returns the identifiers, flags and numbers of some code.
pub(crate) fn words(code: &str) -> impl Iterator<Item = &str> {
    let ends_word = |letter: char| !letter.is_alphanumeric() && !matches!(letter, '_' | '-');
    code.split(ends_word).filter(|word| !word.is_empty())
}
