//! Finds the commands in a message. Released fields are texts, so a host gets its commands that way.

use std::borrow::Cow;

use super::{CommandWord, ShellCommand, is_plain};

const PROGRAMS: [&str; 3] = ["hcpctl ", "kubectl ", "oc "];

impl ShellCommand {
    /// Replaces each command in a message of `hcp` by the result of `complete`.
    ///
    /// A command of `kubectl`, `oc` or `hcpctl` fills a line, or the rest of a line that begins with
    /// `next` or `hint`. Within a sentence, only `` `hcpctl …` `` counts, because the quoted message
    /// of an operator may have a command for another cluster.
    pub fn replace_in(message: &str, mut complete: impl FnMut(Self) -> Self) -> Cow<'_, str> {
        if !PROGRAMS.iter().any(|program| message.contains(program)) {
            return Cow::Borrowed(message);
        }
        let mut replaced = String::new();
        for (index, mut line) in message.split('\n').enumerate() {
            if index > 0 {
                replaced.push('\n');
            }
            if let Some((label, command, rest)) = command_of_line(line) {
                replaced.extend([label, &complete(command).to_string(), rest]);
                continue;
            }
            while let Some(start) = line.find("`hcpctl ") {
                let (before, code) = line.split_at(start + 1);
                replaced.push_str(before);
                line = code;
                if let Some((command, rest)) =
                    read_command(code).filter(|(_, rest)| rest.starts_with('`'))
                {
                    replaced.push_str(&complete(command).to_string());
                    line = rest;
                }
            }
            replaced.push_str(line);
        }
        Cow::Owned(replaced)
    }
}

/// Returns the command of a line, between the texts before and after that command.
fn command_of_line(line: &str) -> Option<(&str, ShellCommand, &str)> {
    let text = line.trim_start();
    let mut starts = vec![line.len() - text.len()];
    if text.starts_with("next") || text.starts_with("hint") {
        starts.extend(line.match_indices(": ").map(|(place, colon)| place + colon.len()));
    }
    starts.into_iter().find_map(|start| {
        let (label, code) = line.split_at(start);
        let (command, rest) = read_command(code)?;
        // A host may have appended its own words to a message that ends with an indented command.
        (rest.is_empty() || label == "    ").then_some((label, command, rest))
    })
}

/// Reads a command as `Display` writes it. Returns the command, and the text after its last word.
fn read_command(text: &str) -> Option<(ShellCommand, &str)> {
    if !PROGRAMS.iter().any(|program| text.starts_with(program)) {
        return None;
    }
    let (program, mut rest) = read_word(text)?;
    let mut words = vec![program];
    while let Some((word, after)) = rest.strip_prefix(' ').and_then(read_word) {
        words.push(word);
        rest = after;
    }
    Some((ShellCommand { words }, rest))
}

fn read_word(text: &str) -> Option<(CommandWord, &str)> {
    if let Some(inner) = text.strip_prefix('<') {
        let (description, rest) = inner.split_once('>')?;
        return Some((CommandWord::Placeholder(description.to_owned()), rest));
    }
    if !text.starts_with('\'') {
        let (word, rest) =
            text.split_at(text.find(|letter| !is_plain(letter)).unwrap_or(text.len()));
        return (!word.is_empty()).then(|| (CommandWord::Text(word.to_owned()), rest));
    }
    let mut word = String::new();
    let mut rest = text;
    loop {
        let (part, after) = rest.strip_prefix('\'')?.split_once('\'')?;
        word.push_str(part);
        let Some(next) = after.strip_prefix(r"\'") else {
            return Some((CommandWord::Text(word), after));
        };
        word.push('\'');
        rest = next;
    }
}
