//! A document or a part of it, which knows its place.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use serde::de::{DeserializeOwned, DeserializeSeed};
use serde_json::Value;

use super::deserialize::read;
use super::error::{InputError, InputRule, Place};
use super::node::{Content, Node};
use super::wrappers;
use crate::{JsonPath, Step};

/// A document, or a value inside one. A clone is cheap. `Debug` shows only the place.
#[derive(Clone)]
pub struct Document {
    file: Arc<str>,
    number: usize,
    node: Node,
    is_wrapped: bool,
}

impl Document {
    pub(super) fn new(start: &Place, node: Node) -> Self {
        Self { file: start.file.clone(), number: start.document, node, is_wrapped: false }
    }

    /// Returns the place where the value begins.
    #[must_use]
    pub fn place(&self) -> Place {
        let (line, column) = (self.node.line as usize, self.node.column as usize);
        Place { file: self.file.clone(), document: self.number, line, column }
    }

    /// Returns the place of a field, or of its nearest parent that exists.
    #[must_use]
    pub fn place_of(&self, path: &JsonPath) -> Place {
        let (mut start, mut node) = (&self.node, &self.node);
        for step in path.steps() {
            let next = match step {
                Step::Field(name) | Step::Key(name) => {
                    node.entry(name).map(|(key, value)| (key, value))
                }
                Step::Index(index) => node.items().get(*index).map(|item| (item, item)),
            };
            let Some(next) = next else { break };
            (start, node) = next;
        }
        self.part(start).place()
    }

    /// Returns the place of a line of this text, counted from 1. Only a block (`|`) has lines of its own in the file.
    #[must_use]
    pub fn place_of_line(&self, line: usize) -> Place {
        let place = self.place();
        Place {
            line: self.lines_before_block().map_or(place.line, |before| before + line),
            ..place
        }
    }

    /// Returns kind, namespace and name, as in `NodePool clusters/workers`.
    #[must_use]
    pub fn object_name(&self) -> String {
        let name = self.text_at("metadata.name").unwrap_or("without a name");
        match self.text_at("metadata.namespace") {
            Some(namespace) => format!("{} {namespace}/{name}", self.kind()),
            None => format!("{} {name}", self.kind()),
        }
    }

    /// Returns the field `kind`, or an empty text.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.text_at("kind").unwrap_or_default()
    }

    /// Returns the value of a key. Of a repeated key, it is the last value.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<Self> {
        self.node.entry(key).map(|(_, value)| self.part(value))
    }

    /// Returns a scalar as it is written, or `None` for null, a list or a map.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        self.node.scalar().filter(|_| !self.node.is_null())
    }

    /// Returns the [text](Self::text) of a field such as `metadata.name`.
    #[must_use]
    pub fn text_at(&self, dotted: &str) -> Option<&str> {
        let node = dotted.split('.').try_fold(&self.node, |node, key| Some(&node.entry(key)?.1))?;
        node.scalar().filter(|_| !node.is_null())
    }

    /// Returns `true` for a list.
    #[must_use]
    pub const fn is_list(&self) -> bool {
        matches!(self.node.content, Content::List(_))
    }

    /// Returns `true` for null, which is also the value of a key with nothing after it.
    #[must_use]
    pub fn is_null(&self) -> bool {
        self.node.is_null()
    }

    /// Returns the items of a list. Other values have none.
    pub fn items(&self) -> impl Iterator<Item = Self> {
        self.node.items().iter().map(|item| self.part(item))
    }

    /// Returns the keys and values of a map, in the order of the file. Other values have none.
    pub fn entries(&self) -> impl Iterator<Item = (&str, Self)> {
        self.node.entries().iter().map(|(key, value)| (key.key(), self.part(value)))
    }

    /// Converts the value to JSON.
    ///
    /// # Errors
    ///
    /// Returns an error if a key is repeated.
    pub fn to_json(&self) -> Result<Value, InputError> {
        self.check_keys().map(|()| self.node.to_json())
    }

    /// Converts the value to JSON. The last of repeated keys counts, as for Go programs that do not read strictly.
    #[must_use]
    pub fn to_json_lossy(&self) -> Value {
        self.node.to_json()
    }

    /// Converts the value to a type. Where the type needs a text, it gets any scalar as it is written.
    ///
    /// # Errors
    ///
    /// Returns an error if a key is repeated, or if a value does not fit the type.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, InputError> {
        self.parse_with(PhantomData)
    }

    /// Does the same as [`Self::parse`] with a seed.
    ///
    /// # Errors
    ///
    /// The same as for [`Self::parse`].
    pub fn parse_with<'a, S: DeserializeSeed<'a>>(
        &'a self,
        seed: S,
    ) -> Result<S::Value, InputError> {
        self.check_keys()?;
        read(&self.node, seed).map_err(|(path, cause)| InputError {
            place: self.place_of(&path),
            path,
            rule: InputRule::Value { cause },
        })
    }

    /// Returns an error for each of the first 100 keys, at any depth, that repeat an earlier key of their map.
    #[must_use]
    pub fn repeated_keys(&self) -> Vec<InputError> {
        let mut found = Vec::new();
        self.find_repeated(&self.node, &JsonPath::root, &mut found);
        found
    }

    /// Returns `true` for an object that [`Self::objects`] took out of a wrapper.
    #[must_use]
    pub const fn is_wrapped(&self) -> bool {
        self.is_wrapped
    }

    /// Returns the items of a list of objects or of an array, or else the document itself.
    ///
    /// A `Template`, `Policy`, `ManifestWork` or `SyncSet` stands for the objects that it carries.
    /// The parameters of a Template get the values that it has for them.
    #[must_use]
    pub fn objects(&self) -> Vec<Result<Self, InputError>> {
        if self.is_list() {
            return self.items().flat_map(|item| item.objects()).collect();
        }
        // The first of two joined objects may be of any kind.
        if let Some(key) =
            self.node.repeated().find(|key| ["apiVersion", "kind", "items"].contains(&key.key()))
        {
            return vec![Err(self.part(key).error(InputRule::NoSeparator))];
        }
        if let Some(contents) = wrappers::contents(self) {
            let mark = |object| Self { is_wrapped: true, ..object };
            return contents.into_iter().map(|object| object.map(mark)).collect();
        }
        // Go writes `null` for an empty list.
        let items = self.get("items").filter(|items| items.is_list() || items.is_null());
        let Some((kind, items)) = self.kind().strip_suffix("List").zip(items) else {
            return vec![Ok(self.clone())];
        };
        let has_more = self.text_at("metadata.continue").is_some_and(|token| !token.is_empty());
        let objects = items.items().flat_map(|item| item.with_type(self, kind).objects());
        objects.chain(has_more.then(|| Err(self.error(InputRule::Incomplete)))).collect()
    }

    /// Returns an error at the place of this value.
    #[must_use]
    pub fn error(&self, rule: InputRule) -> InputError {
        InputError::new(self.place(), rule)
    }

    /// Returns the number of lines in the file before the text of a block.
    pub(super) fn lines_before_block(&self) -> Option<usize> {
        let Content::Block(text) = &self.node.content else { return None };
        // The parser reports the first line that is not empty.
        let empty = text.bytes().take_while(|byte| *byte == b'\n').count();
        Some((self.node.line as usize).saturating_sub(1 + empty))
    }

    pub(super) const fn node(&self) -> &Node {
        &self.node
    }

    pub(super) fn part(&self, node: &Node) -> Self {
        Self { file: self.file.clone(), node: node.clone(), ..*self }
    }

    /// Adds the type to an item of a list such as `NodePoolList`. The API server does not repeat it there.
    fn with_type(mut self, list: &Self, kind: &str) -> Self {
        if kind.is_empty() || self.node.entries().is_empty() {
            return self;
        }
        let text = |text: &str| Node { content: Content::Text(text.into()), ..self.node };
        let fields = [("apiVersion", list.text_at("apiVersion")), ("kind", Some(kind))];
        let missing = fields.into_iter().filter(|(key, _)| self.node.entry(key).is_none());
        let added = missing.filter_map(|(key, value)| Some((text(key), text(value?))));
        self.node.content =
            Content::Map(added.chain(self.node.entries().iter().cloned()).collect());
        self
    }

    fn check_keys(&self) -> Result<(), InputError> {
        self.repeated_keys().into_iter().next().map_or(Ok(()), Err)
    }

    /// `path` is a function, because few paths are ever needed.
    fn find_repeated(&self, node: &Node, path: &dyn Fn() -> JsonPath, found: &mut Vec<InputError>) {
        if node.scalar().is_some() {
            return;
        }
        found.extend(node.repeated().take(100 - found.len()).map(|key| InputError {
            place: self.part(key).place(),
            path: path().field(key.key()),
            rule: InputRule::RepeatedKey { key: key.key().to_owned() },
        }));
        for (key, value) in node.entries() {
            self.find_repeated(value, &|| path().field(key.key()), found);
        }
        for (index, item) in node.items().iter().enumerate() {
            self.find_repeated(item, &|| path().index(index), found);
        }
    }
}

impl fmt::Debug for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Document({})", self.place())
    }
}
