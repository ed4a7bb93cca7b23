//! The protobuf messages of Kubernetes and OpenShift, and the JSON form of their fields.
//!
//! `schema/types.txt` has a line for each message, with the `apiVersion` if it is a kind. An indented line follows for
//! each field: number, name in JSON, [`Shape`], type and [`Rule`].

use std::collections::HashMap;
use std::sync::LazyLock;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};
use prost_reflect::{DescriptorPool, MessageDescriptor};

const TYPES: &str = include_str!("schema/types.txt");
/// The message around each stored object.
const ENVELOPE: &str = "\
runtime.Unknown
 1 typeMeta one runtime.TypeMeta
 2 raw one bytes
runtime.TypeMeta
 1 apiVersion one string
 2 kind one string";

pub(super) static SCHEMA: LazyLock<Schema> =
    LazyLock::new(|| Schema::parse().expect("types.txt is compiled in, and the tests read it"));

pub(super) struct Schema {
    pool: DescriptorPool,
    fields: HashMap<&'static str, Vec<Field>>,
    /// The message of each `apiVersion` and kind.
    kinds: HashMap<(&'static str, &'static str), &'static str>,
}

pub(super) struct Field {
    pub(super) number: u32,
    pub(super) name: &'static str,
    pub(super) shape: Shape,
    /// A message, or one of `bool`, `bytes`, `int32`, `int64`, `json` and `string`.
    pub(super) type_name: &'static str,
    pub(super) rule: Rule,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    One,
    List,
    Map,
}

/// The way in which Go writes a field as JSON.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Rule {
    /// Written if it is stored.
    Plain,
    /// Left out if it is zero or empty. Protobuf stores such values nevertheless.
    OmitZero,
    /// Written as `null` if it is not stored.
    Null,
    /// Written without its name, as part of its parent.
    Inline,
}

impl Schema {
    fn parse() -> Option<Self> {
        let mut fields = HashMap::<_, Vec<_>>::new();
        let mut message = "";
        for line in TYPES.lines().chain(ENVELOPE.lines()).filter(|line| !line.starts_with('#')) {
            if let Some(field) = line.strip_prefix(' ') {
                fields.get_mut(message)?.push(Field::parse(field)?);
            } else {
                message = line.split(' ').next()?;
                fields.insert(message, Vec::new());
            }
        }
        let file = FileDescriptorProto {
            name: Some("types".into()),
            message_type: fields.iter().map(|(name, fields)| describe(name, fields)).collect(),
            ..Default::default()
        };
        let mut pool = DescriptorPool::new();
        pool.add_file_descriptor_proto(file).ok()?;
        let kinds = kind_lines().map(|(version, kind, message)| ((version, kind), message));
        Some(Self { pool, fields, kinds: kinds.collect() })
    }

    pub(super) fn message_of(&self, api_version: &str, kind: &str) -> Option<&'static str> {
        self.kinds.get(&(api_version, kind)).copied()
    }

    pub(super) fn descriptor(&self, message: &str) -> Option<MessageDescriptor> {
        self.pool.get_message_by_name(&identifier(message))
    }

    pub(super) fn fields(&self, message: &str) -> &[Field] {
        self.fields.get(message).map_or(&[], Vec::as_slice)
    }
}

impl Field {
    fn parse(line: &'static str) -> Option<Self> {
        let mut words = line.split(' ');
        Some(Self {
            number: words.next()?.parse().ok()?,
            name: words.next()?,
            shape: match words.next()? {
                "one" => Shape::One,
                "list" => Shape::List,
                "map" => Shape::Map,
                _ => return None,
            },
            type_name: words.next()?,
            rule: match words.next() {
                None => Rule::Plain,
                Some("omitzero") => Rule::OmitZero,
                Some("null") => Rule::Null,
                Some("inline") => Rule::Inline,
                Some(_) => return None,
            },
        })
    }
}

/// Returns the group and the name of each kind.
pub(super) fn kinds() -> impl Iterator<Item = (&'static str, &'static str)> {
    kind_lines().map(|(version, kind, _)| (version.split_once('/').unwrap_or_default().0, kind))
}

/// Returns the `apiVersion`, the name and the message of each kind.
fn kind_lines() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    TYPES.lines().filter(|line| !line.starts_with([' ', '#'])).filter_map(|line| {
        let (message, api_version) = line.split_once(' ')?;
        Some((api_version, message.rsplit_once('.')?.1, message))
    })
}

fn identifier(message: &str) -> String {
    message.replace('.', "_")
}

fn describe(name: &str, fields: &[Field]) -> DescriptorProto {
    let mut message = DescriptorProto { name: Some(identifier(name)), ..Default::default() };
    for &Field { number, shape, type_name, .. } in fields {
        message.field.push(match shape {
            Shape::One => describe_field(number, Label::Optional, type_name),
            Shape::List => describe_field(number, Label::Repeated, type_name),
            Shape::Map => {
                let entry = format!("Entry{number}");
                let key = describe_field(1, Label::Optional, "string");
                let field = vec![key, describe_field(2, Label::Optional, type_name)];
                let name = Some(entry.clone());
                message.nested_type.push(DescriptorProto { name, field, ..Default::default() });
                describe_field(number, Label::Repeated, &entry)
            }
        });
    }
    message
}

fn describe_field(number: u32, label: Label, type_name: &str) -> FieldDescriptorProto {
    let wire_type = match type_name {
        "bool" => Type::Bool,
        "int32" => Type::Int32,
        "int64" => Type::Int64,
        // Go stores strings that are not UTF-8, such as a message that was cut.
        "bytes" | "json" | "string" => Type::Bytes,
        _ => Type::Message,
    };
    FieldDescriptorProto {
        name: Some(format!("field{number}")),
        number: Some(number.cast_signed()),
        label: Some(label.into()),
        r#type: Some(wire_type.into()),
        type_name: (wire_type == Type::Message).then(|| identifier(type_name)),
        ..Default::default()
    }
}
