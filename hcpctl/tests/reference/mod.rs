//! Makes `docs/REFERENCE.md` from the help of the program.

use std::fs;

use crate::help::{self, Argument, Help};

const PAGE: &str = "../docs/REFERENCE.md";
const REWRITE: &str = "HCP_REWRITE=1 cargo test --all-features --test files reference";

#[test]
fn the_reference_is_up_to_date() {
    let page = page(&help::all());
    if std::env::var_os("HCP_REWRITE").is_some() {
        fs::write(PAGE, &page).unwrap();
    }
    let is_current = fs::read_to_string(PAGE).is_ok_and(|stored| stored == page);
    assert!(is_current, "docs/REFERENCE.md is out of date; run `{REWRITE}`");
}

fn page(all: &[Help]) -> String {
    let commands: Vec<_> = all.iter().filter(|help| !help.has_subcommands).collect();
    let is_global = |argument: &&Argument| {
        commands.iter().all(|help| help.arguments.iter().any(|own| own.syntax == argument.syntax))
            && all[0].arguments.iter().any(|own| own.syntax == argument.syntax)
    };
    let index = commands.iter().map(|help| {
        let link = format!("[`{}`](#{})", help.command, help.command.replace(' ', "-"));
        row(&link, &help.about)
    });
    let mut parts = vec![
        format!("<!-- Do not edit. This command writes the page: {REWRITE} -->"),
        "# Reference of hcpctl".to_owned(),
        "These are all commands and flags, as `-h` prints them. [hcpctl](HCPCTL.md) explains their use."
            .to_owned(),
        table("command", index),
        "## Global options".to_owned(),
        arguments(all[0].arguments.iter().filter(is_global)),
    ];
    for help in &commands {
        parts.push(format!("## {}", help.command));
        parts.push(format!("{}.", escaped(&help.about)));
        parts.push(format!("```text\n{}\n```", help.usage));
        let own: Vec<_> = help.arguments.iter().filter(|argument| !is_global(argument)).collect();
        if !own.is_empty() {
            parts.push(arguments(own));
        }
    }
    parts.join("\n\n") + "\n"
}

fn arguments<'a>(all: impl IntoIterator<Item = &'a Argument>) -> String {
    let rows =
        all.into_iter().map(|argument| row(&format!("`{}`", argument.syntax), &argument.text));
    table("argument", rows)
}

fn table(heading: &str, rows: impl Iterator<Item = String>) -> String {
    let head = [row(heading, "meaning"), row("---", "---")];
    head.into_iter().chain(rows).collect::<Vec<_>>().join("\n")
}

fn row(name: &str, text: &str) -> String {
    format!("| {} | {} |", name.replace('|', r"\|"), escaped(text).replace('|', r"\|"))
}

/// Keeps Markdown from taking `<NAME>` for HTML, outside of code.
fn escaped(text: &str) -> String {
    let parts = text.split('`').enumerate();
    let parts = parts.map(|(index, part)| match index % 2 {
        0 => part.replace('<', "&lt;"),
        _ => part.to_owned(),
    });
    parts.collect::<Vec<_>>().join("`")
}
