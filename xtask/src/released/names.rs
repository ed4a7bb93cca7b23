//! The public names of a version, and those that its pages show.
//!
//! Both versions are read as text. That is enough, because rustfmt fixes the layout, and the lint `unreachable_pub` allows
//! `pub` only on names that users can reach. The compiler checks the paths that pages write out; see [`super::programs`].

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::sources::{Role, Sources, package_of, page_lines};
use crate::upgrade_steps::{inline_code, words};

/// The keywords between `pub` and a name.
const KEYWORDS: [&str; 10] =
    ["async", "const", "enum", "fn", "mod", "static", "struct", "trait", "type", "unsafe"];

/// An item, method, field, variant or feature. It may move to another module or crate.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Name {
    /// The type of a member, or the crate of a feature.
    owner: Option<String>,
    pub(super) own: String,
}

/// A type, a trait or an `impl` whose closing brace has not come yet.
struct Block<'a> {
    indent: usize,
    owner: &'a str,
    /// `true` for an enum or a trait, whose members have no `pub`.
    is_all_public: bool,
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.owner.iter().try_for_each(|owner| write!(f, "{owner}::"))?;
        f.write_str(&self.own)
    }
}

/// Returns the public names of all libraries.
pub(super) fn declared(sources: &Sources) -> BTreeSet<Name> {
    let mut names: BTreeSet<_> =
        sources.with(Role::Library).flat_map(|(_, code)| declared_in(code)).collect();
    for (path, manifest) in sources.with(Role::Manifest) {
        let table = manifest.lines().skip_while(|line| *line != "[features]").skip(1);
        let table = table.take_while(|line| !line.starts_with('['));
        let features = table.filter_map(|line| line.split_once(" = ["));
        let owner = || Some(package_of(path).to_owned());
        names.extend(features.map(|(own, _)| Name { owner: owner(), own: own.to_owned() }));
    }
    names
}

fn declared_in(code: &str) -> Vec<Name> {
    let macros = code.split("#[macro_export]").skip(1);
    let macros = macros.filter_map(|rest| words(rest.split_once("macro_rules!")?.1).next());
    let mut names: Vec<_> = macros.map(|own| Name { owner: None, own: own.to_owned() }).collect();
    let mut block: Option<Block<'_>> = None;
    for whole in code.lines() {
        let line = whole.trim_start();
        let indent = whole.len() - line.len();
        if block.as_ref().is_some_and(|block| block.indent == indent && line.starts_with('}')) {
            block = None;
        }
        let is_member = block.as_ref().is_some_and(|block| {
            block.is_all_public
                && indent == block.indent + 4
                && line.starts_with(char::is_alphabetic)
        });
        let is_public = is_member || line.starts_with("pub ") && !line.starts_with("pub use ");
        let rest = line.strip_prefix("pub ").unwrap_or(line);
        let own = words(rest).find(|word| !KEYWORDS.contains(word)).filter(|_| is_public);
        if let Some(own) = own {
            let owner = block.as_ref().map(|block| block.owner.to_owned());
            names.push(Name { owner, own: own.to_owned() });
        }
        if block.is_none() && !line.ends_with([';', '}']) {
            let (owner, is_all_public) = match words(rest).next() {
                Some("enum" | "trait") => (own, true),
                Some("struct") => (own, false),
                Some("impl") if line.starts_with("impl") => (implemented_type(line), false),
                _ => (None, false),
            };
            block = owner.map(|owner| Block { indent, owner, is_all_public });
        }
    }
    names
}

/// Returns `Store` for `impl<T: Into<Url>> backup::Store<T> {`.
fn implemented_type(line: &str) -> Option<&str> {
    let mut depth = 0;
    let mut last = None;
    for part in line.split_inclusive(['<', '>']) {
        if depth == 0 {
            last = words(part).last().or(last);
        }
        depth += i32::from(part.ends_with('<'));
        depth -= i32::from(part.ends_with('>') && !part.ends_with("->"));
    }
    last
}

/// Returns each name that the prose of a page shows and that is gone, with one such page.
///
/// A page often writes `finish` for `NodeDrain::finish`. Such a word means the member of each type on that page.
/// If the page has no such type, any public name with this word will do.
pub(super) fn shown_and_gone<'a>(
    released: &'a Sources,
    before: &BTreeSet<Name>,
    now: &BTreeSet<Name>,
) -> BTreeMap<String, &'a str> {
    let remaining: BTreeSet<_> = now.iter().map(|name| &name.own).collect();
    let mut gone = BTreeMap::new();
    for (path, text) in released.with(Role::Page).chain(released.with(Role::Library)) {
        let lines = page_lines(path, text);
        let shown: BTreeSet<_> = lines.iter().flat_map(|line| shown_words(line)).collect();
        let mut written: BTreeSet<_> = lines.iter().flat_map(|line| words(line)).collect();
        written.insert(package_of(path));
        for name in before.difference(now).filter(|name| shown.contains(name.own.as_str())) {
            if name.owner.as_deref().is_none_or(|owner| written.contains(owner)) {
                gone.insert(name.to_string(), path);
            } else if !remaining.contains(&name.own) {
                gone.insert(name.own.clone(), path);
            }
        }
    }
    gone
}

/// Returns the words of the inline Rust in a line, or the features in a dependency line. Commands and paths of files do not count.
fn shown_words(line: &str) -> Vec<&str> {
    let is_rust = |code: &&str| {
        code.contains("::") || code.contains(['(', '<']) || !code.contains([' ', '/', '.', '='])
    };
    let features = line.split("features = [").skip(1).filter_map(|rest| rest.split(']').next());
    inline_code(line).filter(is_rust).chain(features).flat_map(words).collect()
}
