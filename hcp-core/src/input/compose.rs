//! Builds nodes from the events of the YAML parser, within the limits.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use serde_saphyr::granit_parser::{
    ErrorKind, Event, Marker, Options, Parser, ScalarStyle, ScanError, Tag,
};

use super::error::{InputError, InputRule, Place};
use super::limits::{MAX_DEPTH, MAX_VALUES, VALUE_BYTES};
use super::node::{Content, Node};
use crate::JsonPath;

/// Go reads `\'` in double quotes as an apostrophe, but the parser refuses it. With this mark
/// after the backslash, the text is valid in every style of scalar. Scalars lose the mark again.
const APOSTROPHE_MARK: &str = "/\u{10fffd}";

/// The size of a node with its aliases written out.
#[derive(Clone, Copy)]
struct Size {
    bytes: usize,
    depth: usize,
}

/// A list or a map whose end has not been read.
struct Open {
    at: Marker,
    anchor: usize,
    is_map: bool,
    children: Vec<Node>,
    size: Size,
}

#[derive(Default)]
struct Composer {
    lines_before: usize,
    /// `true` if the text has [`APOSTROPHE_MARK`]s.
    is_marked: bool,
    /// The bytes that aliases may still stand for.
    alias_bytes: usize,
    values: usize,
    open: Vec<Open>,
    anchors: BTreeMap<usize, (Node, Size)>,
    /// Each different scalar, once. The items of a list have most of them in common.
    texts: HashSet<Arc<str>>,
    documents: Vec<Node>,
}

/// Parses a text that begins after the line of `start`. Takes the size of its aliases from `alias_bytes`.
pub(super) fn nodes(
    text: &str,
    start: &Place,
    alias_bytes: &mut usize,
) -> Result<Vec<Node>, InputError> {
    parse(text, start, alias_bytes, false).or_else(|error| {
        let cause = ErrorKind::UnknownQuotedScalarEscape.to_string();
        if error.rule != (InputRule::Syntax { cause }) || text.contains(APOSTROPHE_MARK) {
            return Err(error);
        }
        parse(&text.replace("\\'", &format!("\\{APOSTROPHE_MARK}'")), start, alias_bytes, true)
    })
}

fn parse(
    text: &str,
    start: &Place,
    alias_bytes: &mut usize,
    is_marked: bool,
) -> Result<Vec<Node>, InputError> {
    let mut options = Options::default();
    options.emit_comments = false;
    let mut composer = Composer {
        lines_before: start.line,
        is_marked,
        alias_bytes: *alias_bytes,
        ..Composer::default()
    };
    let read = Parser::new_from_str_with_options(text, options).try_for_each(|event| {
        let (event, span) = event.map_err(|error| (*error.marker(), syntax(&error)))?;
        composer.take(event, span.start).map_err(|rule| (span.start, rule))
    });
    if let Err((at, rule)) = read {
        let place = Place { line: start.line + at.line(), column: at.col() + 1, ..start.clone() };
        // The path ends before the first key, because a broken text can turn a password into one.
        let lists = composer.open.iter().take_while(|open| !open.is_map).take(1);
        let path = lists.fold(JsonPath::root(), |path, list| path.index(list.children.len()));
        return Err(InputError { place, path, rule });
    }
    *alias_bytes = composer.alias_bytes;
    Ok(composer.documents)
}

fn syntax(error: &ScanError) -> InputRule {
    match error.kind() {
        ErrorKind::RecursionLimitExceeded => InputRule::TooDeep,
        ErrorKind::UnexpectedCharacter { .. } => {
            InputRule::Syntax { cause: "unexpected character: quote or escape it".to_owned() }
        }
        kind => InputRule::Syntax { cause: kind.to_string() },
    }
}

impl Composer {
    fn take(&mut self, event: Event<'_>, at: Marker) -> Result<(), InputRule> {
        match event {
            Event::Scalar(text, style, anchor, tag) => {
                let text =
                    if self.is_marked { text.replace(APOSTROPHE_MARK, "").into() } else { text };
                let content = self.scalar(&text, style, tag.as_deref());
                let size = Size { bytes: VALUE_BYTES + text.len(), depth: 0 };
                self.add(self.node(at, content), size, anchor)
            }
            Event::SequenceStart(_, anchor, _) | Event::MappingStart(_, anchor, _) => {
                let is_map = matches!(event, Event::MappingStart(..));
                let size = Size { bytes: VALUE_BYTES, depth: 1 };
                self.open.push(Open { at, anchor, is_map, children: Vec::new(), size });
                Ok(())
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let Some(Open { at, anchor, is_map, children, size }) = self.open.pop() else {
                    return Ok(());
                };
                let content = if is_map { map(children)? } else { Content::List(children.into()) };
                self.add(self.node(at, content), size, anchor)
            }
            Event::Alias(anchor) => {
                // An anchor that has not ended contains itself.
                let (node, size) = self.anchors.get(&anchor).cloned().ok_or(InputRule::Aliases)?;
                self.alias_bytes =
                    self.alias_bytes.checked_sub(size.bytes).ok_or(InputRule::Aliases)?;
                self.add(node, size, 0)
            }
            _ => Ok(()),
        }
    }

    fn scalar(&mut self, text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Content {
        let text = self.texts.get(text).cloned().unwrap_or_else(|| {
            let text = Arc::from(text);
            self.texts.insert(Arc::clone(&text));
            text
        });
        match (style, tag.map(Tag::core_suffix)) {
            (ScalarStyle::Plain, None) | (_, Some(Some("int" | "float" | "bool" | "null"))) => {
                Content::Plain(text)
            }
            (ScalarStyle::Plain, _) if &*text == "<<" => Content::Plain(text),
            (ScalarStyle::Literal, _) => Content::Block(text),
            _ => Content::Text(text),
        }
    }

    fn node(&self, at: Marker, content: Content) -> Node {
        let short = |number| u32::try_from(number).unwrap_or(u32::MAX);
        Node { line: short(self.lines_before + at.line()), column: short(at.col() + 1), content }
    }

    fn add(&mut self, node: Node, size: Size, anchor: usize) -> Result<(), InputRule> {
        self.values += 1;
        if self.values > MAX_VALUES {
            return Err(InputRule::TooManyValues);
        }
        if self.open.len() + size.depth > MAX_DEPTH {
            return Err(InputRule::TooDeep);
        }
        if anchor > 0 {
            self.anchors.insert(anchor, (node.clone(), size));
        }
        let Some(parent) = self.open.last_mut() else {
            self.documents.extend((!node.is_null()).then_some(node));
            return Ok(());
        };
        let is_key = parent.is_map && parent.children.len().is_multiple_of(2);
        if is_key && node.scalar().is_none() {
            return Err(InputRule::ComplexKey);
        }
        parent.size.bytes += size.bytes;
        parent.size.depth = parent.size.depth.max(size.depth + 1);
        parent.children.push(node);
        Ok(())
    }
}

/// Pairs keys and values.
fn map(children: Vec<Node>) -> Result<Content, InputRule> {
    let mut children = children.into_iter();
    let entries: Vec<_> = std::iter::from_fn(|| children.next().zip(children.next())).collect();
    let has_merge = entries.iter().any(|(key, _)| is_merge(key));
    Ok(Content::Map(if has_merge { merge(&entries)? } else { entries }.into()))
}

fn is_merge(key: &Node) -> bool {
    matches!(&key.content, Content::Plain(text) if &**text == "<<")
}

/// Replaces each `<<` by the entries of its maps. As in Kubernetes, these override earlier keys, and later keys override them.
fn merge(entries: &[(Node, Node)]) -> Result<Vec<(Node, Node)>, InputRule> {
    let (mut own, mut merged, mut kept) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    for entry @ (key, value) in entries.iter().rev() {
        if !is_merge(key) {
            own.insert(key.key());
            kept.extend((!merged.contains(key.key())).then_some(entry));
            continue;
        }
        let is_list = matches!(value.content, Content::List(_));
        for source in if is_list { value.items() } else { std::slice::from_ref(value) } {
            let Content::Map(theirs) = &source.content else {
                return Err(InputRule::Syntax { cause: "only maps can follow <<".to_owned() });
            };
            let theirs = theirs.iter().rev();
            kept.extend(
                theirs.filter(|(key, _)| !own.contains(key.key()) && merged.insert(key.key())),
            );
        }
    }
    Ok(kept.into_iter().rev().cloned().collect())
}
