//! Input that cannot be read, and its place.

use std::fmt;
use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::limits::{MAX_DEPTH, MAX_VALUES};
use crate::{Finding, JsonPath, Printable, Rule as _};

/// A place in a file. `Display` writes `fleet.yaml, line 34`. Numbers count from 1, and 0 means unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Place {
    /// The name of the file. It is empty for a text without a name.
    pub file: Arc<str>,
    /// The position of the document in the file.
    pub document: usize,
    /// The line in the file.
    pub line: usize,
    /// The column.
    pub column: usize,
}

/// Input that cannot be read. The error may name keys, but quotes no value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub struct InputError {
    /// The place in the file.
    pub place: Place,
    /// The place in the document, if it is known.
    pub path: JsonPath,
    /// The problem and the remedy.
    pub rule: InputRule,
}

crate::rules! {
    /// Problems of files and texts.
    pub enum InputRule {
        /// The operating system cannot read the file.
        Unreadable {
            /// Its message.
            cause: String,
        } = "unreadable", "{cause}", "check the path and its permissions";
        /// The bytes are not text.
        Encoding = "encoding", "this is not text in UTF-8 or UTF-16", "unpack the file, or save it as UTF-8";
        /// The files are larger than [`MAX_BYTES`](super::MAX_BYTES).
        TooLarge = "too-large", "the input is larger than 1 GiB", "split the input into smaller files";
        /// A document is larger than [`MAX_VALUES`].
        TooManyValues = "too-many-values", "the document has more than {MAX_VALUES} values", "split it";
        /// A document is deeper than [`MAX_DEPTH`].
        TooDeep = "too-deep", "lists and maps are nested more than {MAX_DEPTH} deep", "check the brackets and the indentation";
        /// Aliases stand for far more data than the file has.
        Aliases = "aliases", "the aliases repeat too much data", "replace the YAML aliases with their values";
        /// The text is not valid YAML or JSON.
        Syntax {
            /// A description of the problem.
            cause: String,
        } = "syntax", "{cause}", "correct the syntax of the YAML or JSON";
        /// A list or a map is used as a key. YAML reads the placeholders of Helm in this way.
        ComplexKey = "complex-key", "a key is a list or a map", "if this is a template, render it first";
        /// A map has a key twice.
        RepeatedKey {
            /// The key.
            key: String,
        } = "repeated-key", "the key {key:?} is repeated", "remove one of the duplicate keys";
        /// Two objects follow each other without a separator.
        NoSeparator = "no-separator", "a second object begins in the same document", "put a line with --- before the second object";
        /// The API server sent only a part of the list.
        Incomplete = "incomplete-list",
            "the list is incomplete: metadata.continue is set, so the API server has more objects",
            "save the whole list, for example with kubectl get -o yaml, and use that as the input";
        /// The input has nothing that can be used.
        Nothing {
            /// The thing that is needed.
            what: &'static str,
        } = "nothing-found", "there is no {what}", "check the path, or the command that wrote the input";
        /// An object has no `kind`.
        NoKind = "no-kind", "the object has no field \"kind\"",
            "if this is a fragment from the documentation, put it into its HostedCluster or \
             NodePool; otherwise check the command that wrote the input";
        /// Only one document can be used.
        SecondDocument = "second-document", "a second document begins here", "keep only one YAML document in this input";
        /// Settings are in a place where nothing reads them.
        Misplaced {
            /// The right place.
            belongs: &'static str,
        } = "misplaced", "the API server drops this key", "move the settings to {belongs}";
        /// An object carries another one in a form that cannot be read.
        Wrapped {
            /// The kind and the name of the outer object.
            wrapper: String,
        } = "wrapped", "this part of {wrapper} cannot be checked",
            "get the objects that {wrapper} creates, and use those as the input instead";
        /// A value does not fit its type.
        Value {
            /// A description of the problem.
            cause: String,
        } = "value", "{cause}", "correct it";
    }
}

impl Place {
    pub(super) fn of_file(name: &str) -> Self {
        Self { file: name.into(), ..Self::default() }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&*self.file, self.line) {
            (file, 0) => Printable::new(file).fmt(f),
            ("", line) => write!(f, "line {line}"),
            (file, line) => write!(f, "{}, line {line}", Printable::new(file)),
        }
    }
}

impl Serialize for Place {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl InputError {
    pub(super) const fn new(place: Place, rule: InputRule) -> Self {
        Self { place, path: JsonPath::root(), rule }
    }

    /// Returns the error as a refusal, with the file and the line as its object.
    #[must_use]
    pub fn finding(&self) -> Finding<InputRule> {
        Finding::refusal(self.path.clone(), self.rule.clone()).of(self.place.to_string())
    }
}

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.place.fmt(f)?;
        if self.place.column > 0 {
            write!(f, ", column {}", self.place.column)?;
        }
        if matches!(self.rule, InputRule::Value { .. } | InputRule::Misplaced { .. })
            && !self.path.steps().is_empty()
        {
            write!(f, ": {}", self.path)?;
        }
        write!(f, ": {}; {}", Printable::new(&self.rule.to_string()), self.rule.remedy())
    }
}

impl Serialize for InputError {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.finding().serialize(serializer)
    }
}
