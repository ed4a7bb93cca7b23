//! Pages for people: tables without scripts.

use std::fmt;

use maud::{Markup, html};

/// The highest number of rows in a table.
const ROWS: usize = 1000;

/// The beginning of a page that needs no other file and no script.
const HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<style>
body { font: 15px/1.5 system-ui, sans-serif; margin: 2em auto; max-width: 80em; padding: 0 1em; color: #222 }
table { border-collapse: collapse; width: 100% }
th, td { border-top: 1px solid #ccc; padding: .4em .8em .4em 0; text-align: left; vertical-align: top; overflow-wrap: anywhere }
td:first-child { min-width: 14em } td:nth-child(2) { min-width: 12em } td:nth-child(3) { white-space: nowrap }
h2 { margin-top: 2em } .good { color: #2a7a2a }
</style>
"#;

/// Writes a whole page.
pub(crate) fn write_page(f: &mut fmt::Formatter<'_>, title: &str, body: &Markup) -> fmt::Result {
    let page = html! { title { (title) } "\n" h1 { (title) } "\n" (body) };
    // Maud escapes all special characters but the apostrophe. Its own markup has none.
    write!(f, "{HEAD}{}", page.into_string().replace('\'', "&#39;"))
}

/// Returns a table with its title and the number of its rows. Each row is one line, without the optional end tags.
pub(crate) fn table<T>(
    title: &str,
    columns: &[&str],
    rows: &[T],
    cells: impl Fn(&T) -> Markup,
) -> Markup {
    html! {
        h2 { (title) ": " (rows.len()) } "\n"
        @if rows.is_empty() {
            p.good { "None." }
        } @else {
            table {
                tr; @for column in columns { th; (column) } "\n"
                @for row in rows.iter().take(ROWS) { tr; (cells(row)) "\n" }
            }
        }
        "\n"
        @if rows.len() > ROWS { p { "… and " (rows.len() - ROWS) " more." } "\n" }
    }
}
