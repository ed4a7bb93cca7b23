//! [`Side`]: the objects of one API server in a dump.

use std::collections::BTreeMap;
use std::sync::Arc;

use hcp_core::input::Input;
use hcp_core::jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::batches;
use super::compact::{drop_unjudged, times_in};
use crate::causes::causes;
use crate::incidents::ObjectName;
use crate::incidents::words::{name_of, text};
use crate::status::Seen;
use crate::status::places::{Index, Origin};

pub(super) const LACKING: &str = "not in the files";

/// The objects by their kind, namespace and name. Dumps repeat many of them.
#[derive(Default)]
pub(super) struct Side(BTreeMap<String, BTreeMap<(String, String), Packed>>);

/// An object as text, because a tree of JSON takes ten times the memory.
pub(super) struct Packed {
    json: Box<str>,
    pub(super) version: Option<u64>,
    /// The newest time in the object.
    pub(super) changed: Option<Timestamp>,
    is_deleted: bool,
    origin: Arc<Origin>,
    line: usize,
}

impl Side {
    pub(super) fn add(
        &mut self,
        name: &str,
        origin: Origin,
        mut bytes: Vec<u8>,
    ) -> Result<(), String> {
        let origin = Arc::new(origin);
        batches::drain(&mut bytes, |list, lines| {
            Input::from_bytes(name, list)
                .is_ok_and(|list| self.add_input(&list, &origin, lines).is_ok())
        });
        self.add_input(&Input::from_bytes(name, bytes).map_err(|error| causes(&error))?, &origin, 0)
    }

    fn add_input(
        &mut self,
        input: &Input,
        origin: &Arc<Origin>,
        lines_before: usize,
    ) -> Result<(), String> {
        for object in input.objects() {
            let object = object.map_err(|error| causes(&error))?;
            let mut value = object.to_json().map_err(|error| causes(&error))?;
            // `kubectl` writes the kind of a list after its items.
            if object.kind().is_empty() && value.get("items").is_some() {
                return Err(
                    "the file seems to be truncated: its list lacks the field kind, which \
                    kubectl writes after the items; get the whole file"
                        .to_owned(),
                );
            }
            // OpenShift has its own kinds `Node` and `Machine`.
            let group = text(&value["apiVersion"]).split('/').next().unwrap_or_default();
            if group == "machine.openshift.io" || (object.kind() == "Node" && group.contains('.')) {
                continue;
            }
            let key =
                (text(&value["metadata"]["namespace"]).to_owned(), name_of(&value).to_owned());
            let version = text(&value["metadata"]["resourceVersion"]).parse().ok();
            let changed = times_in(&value).max();
            drop_unjudged(&mut value, object.kind());
            let packed = Packed {
                json: value.to_string().as_str().into(),
                version,
                changed,
                is_deleted: value["metadata"]["deletionTimestamp"].is_string(),
                origin: Arc::clone(origin),
                line: lines_before + object.place().line,
            };
            self.keep_newer(object.kind(), key, packed);
        }
        Ok(())
    }

    pub(super) fn merge(&mut self, other: Self) {
        for (kind, objects) in other.0 {
            for (key, object) in objects {
                self.keep_newer(&kind, key, object);
            }
        }
    }

    fn keep_newer(&mut self, kind: &str, key: (String, String), object: Packed) {
        let all = self.0.entry(kind.to_owned()).or_default();
        if all.get(&key).is_none_or(|known| known.version <= object.version) {
            all.insert(key, object);
        }
    }

    pub(super) fn objects(&self) -> impl Iterator<Item = &Packed> {
        self.0.values().flat_map(BTreeMap::values)
    }

    /// Returns the namespace and the name of each object of a kind.
    pub(super) fn keys(&self, kind: &str) -> impl Iterator<Item = &(String, String)> + use<'_> {
        self.0.get(kind).into_iter().flat_map(BTreeMap::keys)
    }

    pub(super) fn all(&self, kind: &str) -> impl Iterator<Item = &Packed> + use<'_> {
        self.0.get(kind).into_iter().flat_map(BTreeMap::values)
    }

    /// Unpacks the objects of a kind, one at a time.
    pub(super) fn values(&self, kind: &str) -> impl Iterator<Item = Value> + use<'_> {
        self.all(kind).map(Packed::value)
    }

    /// Returns the objects of a kind in one namespace, each with its name.
    pub(super) fn named_within<'a>(
        &'a self,
        kind: &str,
        namespace: &'a str,
    ) -> impl Iterator<Item = (&'a String, &'a Packed)> + use<'a> {
        let rest = self.0.get(kind).map(|all| all.range((namespace.to_owned(), String::new())..));
        rest.into_iter()
            .flatten()
            .map_while(move |((own, name), object)| (own == namespace).then_some((name, object)))
    }

    pub(super) fn within<'a>(
        &'a self,
        kind: &str,
        namespace: &'a str,
    ) -> impl Iterator<Item = &'a Packed> + use<'a> {
        self.named_within(kind, namespace).map(|(_, object)| object)
    }

    /// Returns a namespace and its objects that are being deleted, or `None` if the files lack that namespace.
    pub(super) fn remnants(&self, namespace: &str) -> Option<Vec<Value>> {
        let own = self.get("Namespace", "", namespace);
        let mut all = self.0.keys().flat_map(|kind| self.within(kind, namespace)).peekable();
        (own.is_some() || all.peek().is_some())
            .then(|| all.filter(|object| object.is_deleted).chain(own).map(Packed::value).collect())
    }

    pub(super) fn get(&self, kind: &str, namespace: &str, name: &str) -> Option<&Packed> {
        self.0.get(kind)?.get(&(namespace.to_owned(), name.to_owned()))
    }

    /// A dump has no file for a kind without objects, so that looks like one that was left out.
    pub(super) fn seen<T>(&self, kind: &str, data: T) -> Seen<T> {
        if self.0.contains_key(kind) { Seen::Read(data) } else { lacking() }
    }

    pub(super) fn index(&self) -> Arc<Index> {
        let mut index = Index::new();
        // No next step opens these kinds.
        let is_opened = |kind: &str| !["ControlPlaneComponent", "Event", "Route"].contains(&kind);
        for (kind, all) in self.0.iter().filter(|(kind, _)| is_opened(kind)) {
            for ((namespace, name), object) in all {
                let mut name = ObjectName::new(kind, namespace, name);
                name.namespace.take_if(|namespace| namespace.is_empty());
                index.insert(name, (Arc::clone(&object.origin), object.line));
            }
        }
        Arc::new(index)
    }
}

impl Packed {
    pub(super) fn value(&self) -> Value {
        self.json.parse().unwrap_or_default()
    }

    /// Names the object, its place and the field. The position in `error` is not that in the file.
    fn describe(&self, error: &serde_json::Error) -> String {
        let cause = error.to_string().replace(&format!(" at line 1 column {}", error.column()), "");
        let read = self.json.get(..error.column()).filter(|read| !read.ends_with('}'));
        let field = read.and_then(|read| read.rsplit_once("\":")?.0.rsplit('"').next());
        let field = field.map(|name| format!(", field {name}")).unwrap_or_default();
        let file = match &*self.origin {
            Origin::Stream => "the input".into(),
            Origin::File(path) | Origin::Gzip(path) => path.to_string_lossy(),
            Origin::Archive { entry, .. } => entry.into(),
        };
        let object = self.value();
        format!(
            "{} {} at line {} of {file}{field}: {cause}",
            text(&object["kind"]),
            name_of(&object),
            self.line
        )
    }
}

pub(super) fn lacking<T>() -> Seen<T> {
    Seen::Absent(LACKING.to_owned())
}

/// Converts objects, and adds a line for each one that does not fit its type.
pub(super) fn typed<'a, K: DeserializeOwned>(
    objects: impl Iterator<Item = &'a Packed>,
    unreadable: &mut Vec<String>,
) -> Vec<K> {
    // Parsing a text reuses the machine code of the API client.
    let convert = |object: &Packed| {
        serde_json::from_str(&object.json)
            .map_err(|error| unreadable.push(object.describe(&error)))
            .ok()
    };
    objects.filter_map(convert).collect()
}
