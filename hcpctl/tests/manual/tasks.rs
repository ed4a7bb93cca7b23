//! Each item in a primitive's table of tasks has an example, which `cargo test --doc` tests.

use std::fs;
use std::path::Path;

use hcp_testkit::manual::{Block, Page};
use regex::Regex;

#[test]
fn each_item_of_a_table_of_tasks_has_an_example() {
    let item = Regex::new(r"the feature `\w+`|`([\w:]+)(?:\(\))?`(?:\]\(([\w:]+)\))?").unwrap();
    let mut mistakes = Vec::new();
    for name in ["hcp-core", "hcp-etcd", "hcp-metrics", "hcp-nodepool"] {
        let src = Path::new("..").join(name).join("src");
        let root = fs::read_to_string(src.join("lib.rs")).unwrap();
        let (_, table) = root.split_once("//! | task | use |\n").unwrap();
        let rows = table.lines().map_while(|line| line.split('|').nth(2));
        let links = rows.flat_map(|cell| item.captures_iter(cell));
        let paths: Vec<_> = links.filter_map(|link| link.get(2).or_else(|| link.get(1))).collect();
        assert!(!paths.is_empty(), "{name} has no tasks");
        for path in paths.iter().map(regex::Match::as_str) {
            match comments(&src, &root, path).as_slice() {
                [comment] if has_example(comment, path) => {}
                [_] => mistakes.push(format!("{name}: {path} has no tested example")),
                found => mistakes.push(format!("{name}: {path} has {} definitions", found.len())),
            }
        }
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

/// An example must use the item, and assert something unless it needs a server.
fn has_example(comment: &str, path: &str) -> bool {
    let name = path.rsplit("::").next().unwrap();
    let is_tested = |block: &Block| {
        block.info == "no_run" || (block.info.is_empty() && block.code.contains("assert"))
    };
    let blocks = Page::parse(path, comment).blocks;
    blocks.iter().any(|block| is_tested(block) && block.code.contains(name))
}

/// Returns the doc comment of each definition of `module` or `[module::][Type::]item`.
fn comments(src: &Path, root: &str, path: &str) -> Vec<String> {
    let mut parts = path.split(':').filter(|part| !part.is_empty()).peekable();
    let module = parts.next_if(|name| root.contains(&format!("pub mod {name};")));
    let folder = src.join(module.unwrap_or_default());
    let file = folder.with_extension("rs");
    let Some(name) = parts.next_back() else {
        let source = [sources(&file), sources(&folder.join("mod.rs"))].concat().concat();
        let lines = source.split_inclusive('\n').map_while(|line| line.strip_prefix("//!"));
        return vec![lines.collect()];
    };
    let owner = parts.next();
    let sources = [sources(&file), sources(&folder)].concat();
    sources.iter().flat_map(|source| item_comments(source, owner, name)).collect()
}

/// Relies on the layout of rustfmt: only the items of a module are not indented.
fn item_comments(source: &str, owner: Option<&str>, name: &str) -> Vec<String> {
    let heads = ["fn", "async fn", "const fn", "struct", "enum", "trait"]
        .map(|kind| format!("pub {kind} {name}"));
    let mut found = Vec::new();
    let mut comment = String::new();
    let mut inside = None;
    for line in source.lines().filter(|line| !line.is_empty()) {
        let code = line.trim_start();
        if code == line {
            inside = line.strip_suffix(" {").and_then(|line| line.strip_prefix("impl "));
        }
        if let Some(text) = code.strip_prefix("///") {
            comment.extend([text, "\n"]);
        } else if !code.starts_with("#[") {
            let mut rests = heads.iter().filter_map(|head| code.strip_prefix(head));
            if inside == owner && rests.any(|rest| rest.starts_with([' ', '(', '<', ':'])) {
                found.push(comment.clone());
            }
            comment.clear();
        }
    }
    found
}

/// Reads a file, or all files below a folder.
fn sources(path: &Path) -> Vec<String> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| sources(&entry.unwrap().path())).collect(),
        Err(_) => fs::read_to_string(path).into_iter().collect(),
    }
}
