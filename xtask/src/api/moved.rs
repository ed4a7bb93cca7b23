//! Follows an item that has become a re-export from another of our crates or modules.
//!
//! rustdoc shows only `pub use PATH` for it. Its fields, methods and traits are in the other crate.

use std::collections::BTreeMap;

use public_api::PublicItem;
use serde_json::Value;

/// The paths of one crate's items. A definition is the path at which an item is written, which may
/// be private.
#[derive(Debug, Default)]
pub(super) struct Paths {
    /// The definition for the public path of each item from another crate.
    foreign: BTreeMap<String, String>,
    /// The public paths for the definition of each own item.
    own: BTreeMap<String, Vec<String>>,
}

impl Paths {
    /// Adds the items of a crate. `rustdoc` is the JSON from which they were read.
    pub(super) fn add<'a>(&mut self, items: impl Iterator<Item = &'a PublicItem>, rustdoc: &Value) {
        let definition = |id: &str| {
            let parts = rustdoc["paths"][id]["path"].as_array()?;
            Some(parts.iter().filter_map(Value::as_str).collect::<Vec<_>>().join("::"))
        };
        for item in items {
            let id = item.id().0.to_string();
            let line = item.to_string();
            let Some(path) = first_path(&line).map(str::to_owned) else { continue };
            if line.starts_with("pub use ") {
                let target = rustdoc["index"][&id]["inner"]["use"]["id"].to_string();
                self.foreign.extend(definition(&target).map(|definition| (path, definition)));
            } else if let Some(definition) = definition(&id) {
                self.own.entry(definition).or_default().push(path);
            }
        }
    }

    /// Returns the forms that a released line has in the crate to which its item has moved.
    pub(super) fn translate(&self, line: &str) -> Vec<String> {
        let mut forms = self.in_other_crates(line);
        let known = forms.iter().map(String::as_str).chain([line]);
        let aliases: Vec<_> = known.flat_map(|form| self.with_aliases(form)).collect();
        forms.extend(aliases);
        forms
    }

    fn in_other_crates(&self, line: &str) -> Vec<String> {
        // The line of an inherent `impl` has only the name of its type.
        let is_inherent = line.starts_with("impl") && !line.contains(" for ");
        let mut forms = Vec::new();
        for (old, definition) in &self.foreign {
            for new in self.own.get(definition).into_iter().flatten() {
                if !is_inherent {
                    forms.extend(replace_path(line, old, new));
                    continue;
                }
                forms.extend(replace_path(line, name_of(old), name_of(new)));
                let module = format!("{new}::");
                let members = self.own.values().flatten().filter(|path| path.starts_with(&module));
                let names = members.map(|path| name_of(path));
                forms.extend(names.filter_map(|name| replace_path(line, name, name)));
            }
        }
        forms
    }

    /// rustdoc lists the methods and traits of a type under only one of its paths.
    fn with_aliases(&self, line: &str) -> Vec<String> {
        let mut forms = Vec::new();
        for aliases in self.own.values().filter(|aliases| aliases.len() > 1) {
            for old in aliases {
                let others = aliases.iter().filter(|new| *new != old);
                forms.extend(others.filter_map(|new| replace_path(line, old, new)));
            }
        }
        forms
    }
}

const fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

fn name_of(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path)
}

/// Returns the path that a line declares.
fn first_path(line: &str) -> Option<&str> {
    let mut words = line.split(|letter| !is_in_name(letter) && letter != ':');
    words.find(|word| word.contains("::")).map(|path| path.trim_end_matches(':'))
}

/// Replaces a path and the beginning of longer paths, but no part of a name.
fn replace_path(line: &str, old: &str, new: &str) -> Option<String> {
    let (before, after) = line.split_once(old)?;
    let is_whole = !before.ends_with(is_in_name) && !after.starts_with(is_in_name);
    is_whole.then(|| format!("{before}{new}{after}"))
}

#[cfg(test)]
mod tests {
    use super::{Paths, first_path};

    #[test]
    fn the_members_of_a_moved_item_are_looked_up_at_its_new_path() {
        let paths = Paths {
            foreign: [
                ("a::Store".into(), "b::private::Store".into()),
                ("a::old".into(), "b::old".into()),
                ("a::Client".into(), "kube::Client".into()),
            ]
            .into(),
            own: [
                ("b::private::Store".into(), vec!["b::Store".into()]),
                ("b::other::Store".into(), vec!["b::other::Store".into()]),
                ("b::old".into(), vec!["b::old".into()]),
                ("b::Kind".into(), vec!["b::Kind".into(), "b::old::Kind".into()]),
            ]
            .into(),
        };
        for (line, expected) in [
            ("pub struct a::Store", &["pub struct b::Store"][..]),
            ("pub a::Store::url: String", &["pub b::Store::url: String"]),
            ("impl Send for a::Store", &["impl Send for b::Store"]),
            ("impl Store", &["impl Store"]),
            ("impl Kind", &["impl Kind"]),
            (
                "impl Send for a::old::Kind",
                &["impl Send for b::old::Kind", "impl Send for b::Kind"],
            ),
            ("impl Other", &[]),
            ("impl Send for b::old::Kind", &["impl Send for b::Kind"]),
            ("pub fn b::old::Kind::name()", &["pub fn b::Kind::name()"]),
            ("impl Send for b::gone::Kind", &[]),
            ("pub struct a::StoreError", &[]),
            ("pub struct meta::Store", &[]),
            ("pub struct a::Client", &[]),
        ] {
            assert_eq!(paths.translate(line), expected, "{line}");
        }
    }

    #[test]
    fn a_line_declares_its_first_path() {
        assert_eq!(first_path("#[non_exhaustive] pub struct a::B<T>"), Some("a::B"));
        assert_eq!(first_path("pub const a::B: core::time::Duration"), Some("a::B"));
    }
}
