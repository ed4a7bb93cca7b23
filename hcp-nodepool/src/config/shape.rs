//! The fields that a manifest may have, and the comparison of a value with them.

use hcp_core::JsonPath;
use serde_json::{Map, Value};

/// The type of a value.
pub(crate) enum Shape {
    /// A value that is not checked.
    Any,
    Text,
    AbsolutePath,
    Number,
    Flag,
    /// A map with any keys.
    Map,
    List(&'static Self),
    /// A map with these keys. One entry can have several, with spaces between them.
    Fields(&'static [(&'static str, Self)]),
    Required(&'static Self),
    /// A part whose reader is Go's `encoding/json`, which ignores the case of keys.
    AnyCase(&'static Self),
}

/// A difference between a value and its [`Shape`].
pub(crate) enum Mistake {
    Type { expected: &'static str },
    Spelling { name: &'static str },
    Misplaced { belongs: JsonPath },
    Unknown,
    Missing,
}

/// A field that has the name of a misplaced one.
struct Candidate {
    path: JsonPath,
    /// The number of maps between the field and the start of the search.
    depth: usize,
    shape: &'static Shape,
}

#[derive(Default)]
struct Walk {
    /// The maps around the present value, the outermost first.
    parents: Vec<(JsonPath, &'static Shape)>,
    found: Vec<(JsonPath, Mistake)>,
}

impl Shape {
    /// Returns all mistakes of a value. A field in the wrong place does not also count as missing.
    pub(crate) fn mistakes(&'static self, value: &Value) -> Vec<(JsonPath, Mistake)> {
        let mut walk = Walk::default();
        walk.visit(value, self, &JsonPath::root(), false);
        let mut found = walk.found;
        let targets: Vec<_> = found
            .iter()
            .filter_map(|(_, mistake)| match mistake {
                Mistake::Misplaced { belongs } => Some(belongs.clone()),
                _ => None,
            })
            .collect();
        found.retain(|(path, mistake)| {
            let has_moved = targets.iter().any(|target| target.steps().starts_with(path.steps()));
            !(matches!(mistake, Mistake::Missing) && has_moved)
        });
        found
    }

    /// Returns the type that a value should have, or `None` if it has this type.
    fn expected(&self, value: &Value) -> Option<&'static str> {
        let (fits, expected) = match self {
            Self::Any => return None,
            Self::Required(shape) | Self::AnyCase(shape) => return shape.expected(value),
            Self::Text | Self::AbsolutePath => (value.is_string(), "a text in quotes"),
            Self::Number => (value.is_number(), "a number"),
            Self::Flag => (value.is_boolean(), "true or false"),
            Self::List(_) => (value.is_array(), "a list"),
            Self::Map | Self::Fields(_) => (value.is_object(), "a map"),
        };
        (!fits && !value.is_null()).then_some(expected)
    }

    fn fields(&self) -> impl Iterator<Item = (&'static str, &'static Self)> {
        let entries: &'static [_] = if let Self::Fields(entries) = self { entries } else { &[] };
        entries
            .iter()
            .flat_map(|(names, shape)| names.split_whitespace().map(move |name| (name, shape)))
    }

    /// Returns the fields with this name at any depth.
    fn search(&self, key: &str, path: &JsonPath, depth: usize) -> Vec<Candidate> {
        match self {
            Self::Required(shape) | Self::AnyCase(shape) => shape.search(key, path, depth),
            Self::List(shape) => shape.search(key, &path.index(0), depth),
            _ => {
                let mut found = Vec::new();
                for (name, shape) in self.fields() {
                    let path = path.field(name);
                    found.extend(shape.search(key, &path, depth + 1));
                    if name == key {
                        found.push(Candidate { path, depth, shape });
                    }
                }
                found
            }
        }
    }
}

impl Walk {
    fn visit(&mut self, value: &Value, shape: &'static Shape, path: &JsonPath, any_case: bool) {
        if let Some(expected) = shape.expected(value) {
            return self.found.push((path.clone(), Mistake::Type { expected }));
        }
        match (shape, value) {
            (Shape::Required(shape), _) => self.visit(value, shape, path, any_case),
            (Shape::AnyCase(shape), _) => self.visit(value, shape, path, true),
            (Shape::AbsolutePath, Value::String(text)) if !text.starts_with('/') => {
                self.found.push((path.clone(), Mistake::Type { expected: "an absolute path" }));
            }
            (Shape::List(shape), Value::Array(items)) => {
                for (index, item) in items.iter().enumerate() {
                    self.visit(item, shape, &path.index(index), any_case);
                }
            }
            (Shape::Fields(_), Value::Object(map)) => {
                self.parents.push((path.clone(), shape));
                self.visit_map(map, shape, path, any_case);
                self.parents.pop();
            }
            _ => {}
        }
    }

    fn visit_map(
        &mut self,
        map: &Map<String, Value>,
        shape: &Shape,
        path: &JsonPath,
        any_case: bool,
    ) {
        for (key, value) in map {
            let path = path.field(key);
            let mistake = match shape.fields().find(|(name, _)| name.eq_ignore_ascii_case(key)) {
                Some((name, _)) if name != key && !any_case => Mistake::Spelling { name },
                Some((_, field)) => {
                    let outer = field.expected(value).and_then(|_| self.outer_place(key, value));
                    let Some(belongs) = outer else {
                        self.visit(value, field, &path, any_case);
                        continue;
                    };
                    Mistake::Misplaced { belongs }
                }
                None => self
                    .nearest_place(key)
                    .map_or(Mistake::Unknown, |belongs| Mistake::Misplaced { belongs }),
            };
            self.found.push((path, mistake));
        }
        for (name, field) in shape.fields() {
            let is_given =
                map.iter().any(|(key, value)| key.eq_ignore_ascii_case(name) && !value.is_null());
            if matches!(field, Shape::Required(_)) && !is_given {
                self.found.push((path.field(name), Mistake::Missing));
            }
        }
    }

    /// Returns the fields with this name, each with the number of maps that it takes to go up.
    fn candidates(&self, key: &str) -> impl Iterator<Item = (usize, Candidate)> {
        self.parents.iter().rev().enumerate().flat_map(move |(ups, (path, shape))| {
            shape.search(key, path, 0).into_iter().map(move |candidate| (ups, candidate))
        })
    }

    /// Returns the field with this name that the smallest change of indentation reaches.
    fn nearest_place(&self, key: &str) -> Option<JsonPath> {
        let distance = |(ups, field): &(usize, Candidate)| (ups + field.depth, field.depth);
        self.candidates(key).min_by_key(distance).map(|(_, field)| field.path)
    }

    /// Returns a field of an outer map that has this name, and takes this value.
    fn outer_place(&self, key: &str, value: &Value) -> Option<JsonPath> {
        let mut fields = self.candidates(key).map(|(_, field)| field);
        let outer = fields.find(|field| field.depth == 0 && field.shape.expected(value).is_none());
        outer.map(|field| field.path)
    }
}
