//! The stage `api`: every public item and feature of each release must still exist, with the same signature.

mod moved;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};

use public_api::PublicApi;
use public_api::tokens::Token;

use self::moved::Paths;
use crate::error::{Error, Result};
use crate::metadata::CRATES;
use crate::run::{root, shown};
use crate::{compile, metadata};

/// Traits that the compiler adds, and on which programs do not depend. `Send` and `Sync` are compared.
const IGNORED: [&str; 4] = ["Freeze for", "Unpin for", "UnwindSafe for", "StructuralPartialEq for"];
/// Methods of common traits. The line of their `impl` stands for them.
const IMPLIED: [&str; 5] =
    ["::fmt(&self", "::clone(&self", "::eq(&self", "::serialize<", "::deserialize<"];
/// The modules that only our other crates use. No release freezes their items.
const INTERNAL: &str = "::internal";

/// Writes the present API to `target/api/`, and compares it with that of the release in `xtask/api/`.
pub(crate) fn compare() -> Result<()> {
    compile::cargo("test")
        .args(["--doc", "--no-fail-fast"])
        .env("RUSTDOC", root().join("xtask/rustdoc-json"))
        .show("fix what rustdoc names above")?;
    let packages = metadata::read()?;
    let folder = root().join("target/api");
    fs::create_dir_all(&folder).map_err(failed(&folder, "make it writable"))?;
    let mut apis = Vec::new();
    let mut lists = Vec::new();
    for name in CRATES {
        let api = read(name)?;
        let mut present = lines(&api);
        present.extend(packages.features(name)?.iter().map(|feature| format!("feature {feature}")));
        let promised = present.iter().filter(|line| !line.contains(INTERNAL));
        let text: String = promised.flat_map(|line| [line, "\n"]).collect();
        fs::write(folder.join(format!("{name}.txt")), text)
            .map_err(failed(&folder, "make it writable"))?;
        apis.push((name, api));
        lists.push(present);
    }
    let paths = paths(&apis)?;
    let is_anywhere = |line: &String| lists.iter().any(|present| has(present, line));
    let mut lost = Vec::new();
    for (name, present) in CRATES.iter().zip(&lists) {
        let file = root().join(format!("xtask/api/{name}.txt"));
        let released = fs::read_to_string(&file).map_err(failed(&file, "restore it with git"))?;
        let gone = missing(&released, present)
            .filter(|line| !is_proved_by_consumer(line))
            .filter(|line| !paths.translate(line).iter().any(is_anywhere));
        lost.extend(gone.map(|line| format!("{name}: {line}")));
    }
    if lost.is_empty() {
        return Ok(());
    }
    let cause = format!("these released items are gone or have changed:\n{}", lost.join("\n"));
    Err(Error::new(
        "the public API",
        cause,
        "bring them back, and deprecate them; see docs/COMPATIBILITY.md",
    ))
}

/// Returns `true` for `Send` or `Sync` of a type that the stage `consumer` checks with the compiler.
/// rustdoc does not list these traits for a hidden type.
fn is_proved_by_consumer(line: &str) -> bool {
    let path = line.strip_prefix("impl Send for ").or_else(|| line.strip_prefix("impl Sync for "));
    let consumer = include_str!("../consumer/lib.rs");
    path.is_some_and(|path| consumer.contains(&format!("\n    is_send_and_sync::<{path}>();")))
}

fn rustdoc_file(package: &str) -> PathBuf {
    root().join(format!("target/doc/{}.json", package.replace('-', "_")))
}

fn read(package: &str) -> Result<PublicApi> {
    let json = rustdoc_file(package);
    let api = public_api::Builder::from_rustdoc_json(&json).omit_blanket_impls(true).build();
    api.map_err(failed(&json, "use the version of `public-api` that fits this rustdoc"))
}

fn paths(apis: &[(&str, PublicApi)]) -> Result<Paths> {
    const REMEDY: &str = "run the stage again";
    let mut paths = Paths::default();
    for (name, api) in apis {
        let file = rustdoc_file(name);
        let json = fs::read(&file).map_err(failed(&file, REMEDY))?;
        paths.add(api.items(), &serde_json::from_slice(&json).map_err(failed(&file, REMEDY))?);
    }
    Ok(paths)
}

fn lines(api: &PublicApi) -> BTreeSet<String> {
    let lines = api.items().map(|item| line(&item.tokens().collect::<Vec<_>>()));
    lines
        .filter(|line| !IGNORED.iter().chain(&IMPLIED).any(|ignored| line.contains(ignored)))
        .collect()
}

/// Prints an item. Only its own path names modules: rustdoc gives private paths to the types of other crates, and those may change.
fn line(tokens: &[&Token]) -> String {
    let mut text = String::new();
    let is_impl = tokens.iter().take(3).any(|token| token.text() == "impl");
    let mut keeps_modules = !is_impl;
    let mut tokens = tokens.iter().peekable();
    while let Some(token) = tokens.next() {
        match token {
            Token::Identifier(_)
                if !keeps_modules && tokens.next_if(|next| next.text() == "::").is_some() =>
            {
                continue;
            }
            Token::Symbol(symbol) if symbol != "::" => keeps_modules = false,
            Token::Keyword(keyword) if is_impl && keyword == "for" => keeps_modules = true,
            // `#[serde(default)]` adds a bound that the type itself meets.
            Token::Keyword(keyword)
                if keyword == "where" && text.starts_with("impl<'de> Deserialize") =>
            {
                break;
            }
            _ => {}
        }
        text.push_str(token.text());
    }
    text.trim_end().to_owned()
}

fn missing<'a>(released: &'a str, present: &BTreeSet<String>) -> impl Iterator<Item = &'a str> {
    released.lines().filter(|line| !has(present, line))
}

fn has(present: &BTreeSet<String>, line: &str) -> bool {
    // A function may become `const`.
    present.contains(line) || present.contains(&line.replacen("pub fn", "pub const fn", 1))
}

fn failed<E: Display>(path: &Path, remedy: &str) -> impl FnOnce(E) -> Error {
    move |error| Error::new(shown(path), error.to_string(), remedy)
}

#[cfg(test)]
mod tests {
    #[test]
    fn items_may_be_added_but_neither_removed_nor_changed() {
        let released = "pub fn a()\npub fn b(u8)\npub fn c()\npub const fn d()\nfeature kube\n";
        let present =
            ["pub fn a()", "pub fn b(u16)", "pub const fn c()", "pub fn d()", "pub fn new()"];
        let present = present.map(str::to_owned).into();
        let lost: Vec<_> = super::missing(released, &present).collect();
        assert_eq!(lost, ["pub fn b(u8)", "pub const fn d()", "feature kube"]);
    }
}
