//! [`Call`]: a command with the output that a page shows.

use std::sync::LazyLock;

use regex::Regex;

/// The parts of an output that differ from run to run, and the words that replace them.
const CHANGING: [(&str, &str); 11] = [
    (r"\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{16}", "ID"),
    (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UUID"),
    (r"\b[0-9a-f]{14,16}\b", "HEX"),
    (r"\bhcp-[0-9a-f]{8}\b", "hcp-RUN"),
    (r"\b(\d+\.){3}\d+:\d+\b", "ADDRESS"),
    (r"\b\d+(\.\d+)? [kM]B\b", "SIZE"),
    (r"\b\d+(\.\d+)? (ms|s)\b", "DURATION"),
    (r"\babout \d+[hms]( \d+[hms])*\b", "about DURATION"),
    (r"\b\d+ keys\b", "N keys"),
    (r"\brevision \d+\b", "revision N"),
];

static PATTERNS: LazyLock<Vec<(Regex, &str)>> = LazyLock::new(|| {
    let compile = |(pattern, word)| (Regex::new(pattern).expect("a valid pattern"), word);
    CHANGING.map(compile).into()
});

/// A command of a page.
#[non_exhaustive]
#[derive(Clone, Debug)]
pub struct Call {
    /// The line after `$ `.
    pub command: String,
    /// The lines below it. `…` stands for any part of a line, or alone for any lines.
    pub output: String,
}

impl Call {
    /// Returns `true` if the page shows this output. Empty lines, the widths of columns, and the
    /// [`masked`] parts do not count.
    #[must_use]
    pub fn matches(&self, printed: &str) -> bool {
        let pattern = lines(&self.output).into_iter().map(|line| match &*line {
            "…" => r"(?:.*\n)*".to_owned(),
            _ => format!(r"{}\n", regex::escape(&line).replace('…', ".*")),
        });
        let pattern = format!("^{}$", pattern.collect::<String>());
        let printed: String = lines(printed).iter().flat_map(|line| [line, "\n"]).collect();
        Regex::new(&pattern).is_ok_and(|pattern| pattern.is_match(&printed))
    }
}

/// Replaces times, ids, addresses, sizes, durations, revisions and counts of keys by words, such as `TIME`.
#[must_use]
pub fn masked(text: &str) -> String {
    let mask = |text: String, (pattern, word): &(Regex, &str)| {
        pattern.replace_all(&text, *word).into_owned()
    };
    PATTERNS.iter().fold(text.to_owned(), mask)
}

fn lines(text: &str) -> Vec<String> {
    let squeezed = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    masked(text).lines().map(squeezed).filter(|line| !line.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::Call;

    #[test]
    fn only_what_the_page_leaves_open_may_differ() {
        for (shown, printed, is_match) in [
            ("a  b\n\nc", "a b\nc\n", true),
            ("in 1.1 s, at 2026-01-01T00:00:00Z", "in 20 ms, at 2027-02-02T01:01:01.5Z", true),
            ("a\n…\nd", "a\nb\nc\nd", true),
            ("a\n…\nd", "a\nd", true),
            ("a …", "a b c", true),
            ("a …", "a b\nc", false),
            ("a", "a\nb", false),
            ("b", "a\nb", false),
            ("samples 1416", "samples 1417", false),
            ("a.c", "abc", false),
            ("", "a", false),
        ] {
            let call = Call { command: String::new(), output: shown.to_owned() };
            assert_eq!(call.matches(printed), is_match, "{shown}");
        }
    }
}
