//! Makes the pages of the reference: `docs/REFERENCE.md` from the help of the program, and the
//! lists of ids and metrics from the source.

mod ids;
mod metrics;

use std::fs;

use crate::help::{self, Argument, Help};

const REWRITE: &str = "HCP_REWRITE=1 cargo test --workspace --all-features --test files reference";

#[test]
fn the_commands_are_up_to_date() {
    assert_current("docs/REFERENCE.md", &page(&help::all()));
}

/// Compares a page with its paragraphs and tables.
fn assert_current(path: &str, parts: &[String]) {
    let head = format!("<!-- Do not edit. This command writes the page: {REWRITE} -->");
    let page = format!("{head}\n\n{}\n", parts.join("\n\n"));
    let file = format!("../{path}");
    if std::env::var_os("HCP_REWRITE").is_some() {
        fs::write(&file, &page).unwrap();
    }
    let is_current = fs::read_to_string(file).is_ok_and(|stored| stored == page);
    assert!(is_current, "{path} is out of date; run `{REWRITE}`");
}

fn source(path: &str) -> String {
    fs::read_to_string(format!("../{path}")).unwrap()
}

fn page(all: &[Help]) -> Vec<String> {
    let commands: Vec<_> = all.iter().filter(|help| !help.has_subcommands).collect();
    let is_global = |argument: &&Argument| {
        commands.iter().all(|help| help.arguments.iter().any(|own| own.syntax == argument.syntax))
            && all[0].arguments.iter().any(|own| own.syntax == argument.syntax)
    };
    let list = commands.iter().find(|help| help.command == "hcpctl backup list").unwrap();
    let store: Vec<_> = list.arguments.iter().filter(|flag| flag.heading == "Store").collect();
    let index = commands.iter().map(|help| {
        let link = format!("[`{}`](#{})", help.command, help.command.replace(' ', "-"));
        row(&link, &help.about)
    });
    let mut parts = vec![
        "# Reference of hcpctl".to_owned(),
        "These are all commands and flags, as `-h` prints them. [hcpctl](HCPCTL.md) explains their use. \
         Other pages list the [ids](REFERENCE-IDS.md) and the [metrics](REFERENCE-METRICS.md)."
            .to_owned(),
        table("command", index),
        "## Global options".to_owned(),
        arguments(all[0].arguments.iter().filter(is_global)),
        "## Store options".to_owned(),
        arguments(store.iter().copied()),
    ];
    for help in &commands {
        parts.push(format!("## {}", help.command));
        parts.push(format!("{}.", escaped(&help.about)));
        parts.push(format!("```text\n{}\n```", help.usage));
        let mut own: Vec<_> =
            help.arguments.iter().filter(|argument| !is_global(argument)).collect();
        if store.iter().all(|flag| own.contains(flag)) {
            own.retain(|flag| !store.contains(flag));
            parts.push("It takes the [store options](#store-options).".to_owned());
        }
        if !own.is_empty() {
            parts.push(arguments(own));
        }
    }
    parts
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
