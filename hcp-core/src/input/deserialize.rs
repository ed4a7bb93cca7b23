//! Converts nodes to types, and keeps the path of a mistake.

use std::{fmt, iter, slice};

use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{self, DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};

use super::node::{Content, Node};
use crate::printable::without_value;
use crate::{JsonPath, Step};

/// Converts a node. An error is the path and the cause.
pub(super) fn read<'a, S: DeserializeSeed<'a>>(
    node: &'a Node,
    seed: S,
) -> Result<S::Value, (JsonPath, String)> {
    seed.deserialize(Reader(node)).map_err(|Mistake { cause, outwards }| {
        (outwards.into_iter().rfold(JsonPath::root(), |path, step| path.with(step)), cause)
    })
}

#[derive(Debug, thiserror::Error)]
#[error("{cause}")]
struct Mistake {
    cause: String,
    outwards: Vec<Step>,
}

impl Mistake {
    fn below(mut self, step: Step) -> Self {
        self.outwards.push(step);
        self
    }
}

impl de::Error for Mistake {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self { cause: without_value(&message.to_string()), outwards: Vec::new() }
    }
}

struct Reader<'a>(&'a Node);

impl<'a> Deserializer<'a> for Reader<'a> {
    type Error = Mistake;

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        match &self.0.content {
            Content::Plain(_) => self.0.to_json().deserialize_any(visitor).map_err(Mistake::custom),
            Content::Text(text) | Content::Block(text) => visitor.visit_borrowed_str(text),
            Content::Map(entries) => visitor.visit_map(Entries(entries)),
            Content::List(items) => {
                let mut items = Items(items.iter().enumerate());
                let value = visitor.visit_seq(&mut items)?;
                items.0.next().map_or(Ok(value), |_| Err(Mistake::custom("the list is too long")))
            }
        }
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_str<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        match self.0.scalar() {
            Some(text) if !self.0.is_null() => visitor.visit_borrowed_str(text),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_string<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        self.deserialize_str(visitor)
    }

    fn deserialize_identifier<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        self.deserialize_str(visitor)
    }

    /// Null is an empty list, as in Go.
    fn deserialize_seq<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        if self.0.is_null() {
            visitor.visit_seq(Items([].iter().enumerate()))
        } else {
            self.deserialize_any(visitor)
        }
    }

    /// Null is an empty map, as in Go.
    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        match &self.0.content {
            Content::List(_) => Err(Mistake::invalid_type(de::Unexpected::Seq, &visitor)),
            _ if self.0.is_null() => visitor.visit_map(Entries(&[])),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Mistake> {
        self.deserialize_map(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Mistake> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        _: &str,
        options: &[&str],
        visitor: V,
    ) -> Result<V::Value, Mistake> {
        match (self.0.scalar(), self.0.entries()) {
            (Some(name), _) => visitor.visit_enum(StrDeserializer::new(name)),
            (None, entry @ [_]) => visitor.visit_enum(MapAccessDeserializer::new(Entries(entry))),
            _ => Err(Mistake::custom(format!(
                "the value is not a single option: expected exactly one of {}, as a plain name \
                 or as the only key of a map",
                options.join(", ")
            ))),
        }
    }

    fn deserialize_ignored_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! {
        <V: Visitor<'a>>
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char bytes byte_buf unit unit_struct tuple tuple_struct
    }
}

/// A key that is a number for types that need one, and a text for all others.
struct NumberKey<'a>(&'a str, u64);

impl<'a> Deserializer<'a> for NumberKey<'a> {
    type Error = Mistake;

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_borrowed_str(self.0)
    }

    fn deserialize_u32<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_u64(self.1)
    }

    fn deserialize_u64<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_u64(self.1)
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Mistake> {
        visitor.visit_newtype_struct(self)
    }

    serde::forward_to_deserialize_any! {
        <V: Visitor<'a>>
        bool i8 i16 i32 i64 i128 u8 u16 u128 f32 f64 char str string bytes byte_buf option unit unit_struct seq tuple
        tuple_struct map struct enum identifier ignored_any
    }
}

struct Items<'a>(iter::Enumerate<slice::Iter<'a, Node>>);

impl<'a> SeqAccess<'a> for Items<'a> {
    type Error = Mistake;

    fn next_element_seed<S: DeserializeSeed<'a>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Mistake> {
        let Some((index, item)) = self.0.next() else { return Ok(None) };
        seed.deserialize(Reader(item))
            .map(Some)
            .map_err(|mistake| mistake.below(Step::Index(index)))
    }
}

/// The entries whose values have not been read.
struct Entries<'a>(&'a [(Node, Node)]);

impl<'a> MapAccess<'a> for Entries<'a> {
    type Error = Mistake;

    fn next_key_seed<S: DeserializeSeed<'a>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Mistake> {
        let Some((key, _)) = self.0.first() else { return Ok(None) };
        // JSON has to put a number in quotes to use it as a key.
        if let Content::Text(text) = &key.content
            && let Ok(number) = text.parse()
        {
            return seed.deserialize(NumberKey(text, number)).map(Some).map_err(below(key));
        }
        seed.deserialize(Reader(key)).map(Some).map_err(below(key))
    }

    fn next_value_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> Result<S::Value, Mistake> {
        let (key, value) =
            self.0.split_off_first().ok_or_else(|| Mistake::custom("a key is missing"))?;
        seed.deserialize(Reader(value)).map_err(below(key))
    }
}

fn below(key: &Node) -> impl Fn(Mistake) -> Mistake {
    |mistake| mistake.below(Step::Field(key.key().to_owned()))
}
