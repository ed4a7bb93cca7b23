//! Commands, arguments, flags, their values, and variables.

use std::process::Command;

use super::frozen::assert_kept;
use crate::help::{self, Argument, Help};
use crate::{ends, hcpctl};

/// Returns what a script may write, without the names of values and whether they are required.
fn entries(help: &Help) -> Vec<String> {
    let (flags, positional): (Vec<&Argument>, Vec<_>) =
        help.arguments.iter().partition(|argument| argument.syntax.starts_with('-'));
    let mut found = Vec::new();
    for (index, argument) in positional.into_iter().enumerate() {
        let name = format!("ARGUMENT{}", index + 1);
        found.extend(argument.possible_values().iter().map(|value| format!("{name}={value}")));
        found.extend(argument.syntax.ends_with("...").then(|| format!("{name}...")));
        found.push(name);
    }
    for flag in flags {
        let names: Vec<_> =
            flag.syntax.split([',', ' ']).filter(|word| word.starts_with('-')).collect();
        let long = names.last().unwrap();
        let value = if flag.syntax.contains('<') { "=VALUE" } else { "" };
        found.push(format!("{long}{value}"));
        found.extend((names.len() > 1).then(|| names.join(" is ")));
        found.extend(flag.possible_values().iter().map(|value| format!("{long}={value}")));
        let words = flag.text.split(|letter: char| !letter.is_ascii_uppercase() && letter != '_');
        found.extend(words.filter(|word| word.starts_with("HCP_")).map(|name| format!("${name}")));
    }
    let entries = found.iter().map(|entry| format!("{} {entry}", help.command));
    entries.chain([help.command.clone()]).collect()
}

#[test]
fn released_commands_and_flags_are_kept() {
    assert_kept("command-line.txt", help::all().iter().flat_map(entries));
}

#[test]
fn the_version_names_the_commit() {
    let (version, _) = ends(&mut hcpctl("--version"), 0);
    let prefix = concat!("hcpctl ", env!("CARGO_PKG_VERSION"), " (");
    let commit = version.strip_prefix(prefix).unwrap().strip_suffix(")\n").unwrap();
    let git = |line: &str| {
        let output = Command::new("git").args(line.split(' ')).output().ok()?;
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    };
    let head = git("ls-files --error-unmatch Cargo.toml").and_then(|_| git("rev-parse HEAD"));
    let expected = option_env!("HCP_COMMIT").filter(|named| !named.is_empty()).or(head.as_deref());
    assert_eq!(commit, expected.map_or("unknown commit", |full| full.get(..8).unwrap_or(full)));
}
