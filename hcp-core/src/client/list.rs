//! Lists objects in pages of a limited size, so that those who can create objects do not decide how much memory we need.

use ::kube::api::{Api, ListParams};
use ::kube::core::{ListMeta, Request};
use ::kube::{Error, Resource};
use futures_util::io::{AsyncReadExt as _, copy_buf};
use http_body_util::LengthLimitError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Printable;
use crate::printable::without_value;

const MIB: usize = 1 << 20;
/// The greatest number of objects in a page.
const PAGE_OBJECTS: u32 = 250;
/// The greatest size of a page. A single object may be four times as large.
const PAGE_BYTES: usize = 4 * MIB;
/// The memory that a parsed field needs besides its text.
const FIELD_BYTES: usize = 64;

/// A list that was given up. It is the source of a `kube::Error::Service`, and a retry cannot help.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ListError {
    /// An object does not fit its type.
    #[error("{} cannot be read, because this program cannot parse the object: {}; correct or \
        delete that object", Printable(.object), Printable(.problem))]
    Unreadable {
        /// Its name, after its namespace if it has one.
        object: String,
        /// The parser's words, without the value.
        problem: String,
    },
    /// The objects are too many or too large.
    #[error("the listed objects exceed the limit of {} MiB; the largest one so far is {}; this \
        program reads no more for one list, so delete objects of this kind that you do not need, \
        or make them smaller", .limit / MIB, Printable(.largest))]
    TooLarge {
        /// The limit in bytes.
        limit: usize,
        /// The name of the largest object that was kept.
        largest: String,
    },
    /// The answer for a single object is too long.
    #[error("one object has more than {} MiB, which is the most that this program reads, so its \
        name is unknown; find that object, and delete it or make it smaller", 4 * PAGE_BYTES / MIB)]
    ObjectTooLarge,
}

/// The extension of a request that tells this crate's clients where to stop reading.
#[derive(Clone, Copy)]
pub(super) struct PageLimit(pub(super) usize);

#[derive(Deserialize)]
struct Page<K> {
    #[serde(default)]
    metadata: ListMeta,
    items: Option<Vec<K>>,
}

/// The requests for one list.
struct Pages<'a, K> {
    api: &'a Api<K>,
    /// `None` after the last page.
    next: Option<ListParams>,
    objects: u32,
    bytes_read: usize,
}

/// Lists objects, and returns what `keep` makes of them. Only one page of a few MiB is in memory at a time.
///
/// For metadata alone, give an `Api<PartialObjectMeta<K>>`.
///
/// # Errors
/// The error of a request, or a [`ListError`] that names the object.
pub async fn list_in_pages<K: Resource + Clone + DeserializeOwned, T>(
    api: &Api<K>,
    which: &ListParams,
    mut keep: impl FnMut(K) -> Option<T>,
) -> Result<Vec<T>, Error> {
    let (mut pages, mut kept) = (Pages::new(api, which), Vec::new());
    while let Some(page) = pages.next().await? {
        kept.extend(page.into_iter().filter_map(&mut keep));
    }
    Ok(kept)
}

/// Does the same as [`list_in_pages`] for a cluster that is not trusted. Gives up if the kept objects need about
/// `limit` bytes of memory, or after it has read four times as much.
///
/// # Errors
/// The error of a request, or a [`ListError`] that names the object.
pub async fn list_within<K: Resource + Clone + DeserializeOwned + Serialize>(
    api: &Api<K>,
    which: &ListParams,
    limit: usize,
    mut keep: impl FnMut(K) -> Option<K>,
) -> Result<Vec<K>, Error> {
    let (mut pages, mut kept) = (Pages::new(api, which), Vec::new());
    let (mut total, mut largest) = (0, (0, "none".to_owned()));
    while let Some(page) = pages.next().await? {
        for object in page.into_iter().filter_map(&mut keep) {
            let size = memory_of(&object);
            if size > largest.0 {
                let meta = object.meta();
                largest = (size, name(meta.namespace.as_deref(), meta.name.as_deref()));
            }
            total += size;
            kept.push(object);
        }
        if total > limit || pages.bytes_read / 4 > limit {
            return Err(ListError::TooLarge { limit, largest: largest.1 }.into());
        }
    }
    Ok(kept)
}

impl<'a, K: Resource + Clone + DeserializeOwned> Pages<'a, K> {
    fn new(api: &'a Api<K>, which: &ListParams) -> Self {
        Self { api, next: Some(which.clone()), objects: PAGE_OBJECTS, bytes_read: 0 }
    }

    /// Asks again for fewer objects if a page is too long, and for more after a short one.
    async fn next(&mut self) -> Result<Option<Vec<K>>, Error> {
        let Some(mut which) = self.next.take() else { return Ok(None) };
        let json = loop {
            which.limit = Some(self.objects);
            let limit = if self.objects == 1 { 4 * PAGE_BYTES } else { PAGE_BYTES };
            match self.read(&which, limit).await? {
                Some(json) => break json,
                None if self.objects == 1 => return Err(ListError::ObjectTooLarge.into()),
                None => self.objects = (self.objects / 5).max(1),
            }
        };
        self.bytes_read += json.len();
        if json.len() < PAGE_BYTES / 4 {
            self.objects = (self.objects * 2).min(PAGE_OBJECTS);
        }
        // kube parses a `str`, too. Each other kind of input would compile the type's parser again.
        let json = String::from_utf8(json).map_err(Error::FromUtf8)?;
        let page: Page<K> = serde_json::from_str(&json).map_err(|it| culprit::<K>(&json, it))?;
        which.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        self.next = which.continue_token.is_some().then_some(which);
        Ok(Some(page.items.unwrap_or_default()))
    }

    /// Returns `None` if the answer has more than `limit` bytes.
    async fn read(&self, which: &ListParams, limit: usize) -> Result<Option<Vec<u8>>, Error> {
        let url = Request::new(self.api.resource_url());
        let request = if K::metadata_api() { url.list_metadata(which) } else { url.list(which) };
        let mut request = request.map_err(Error::BuildRequest)?;
        request.extensions_mut().insert("list");
        request.extensions_mut().insert(PageLimit(limit));
        let body = match self.api.clone().into_client().request_stream(request).await {
            Err(Error::Service(cause)) if cause.is::<LengthLimitError>() => return Ok(None),
            body => Box::pin(body?),
        };
        let mut json = Vec::new();
        // `read_to_end` would fill the free room of the buffer with zeros after each wait for the network.
        copy_buf(body.take(limit as u64 + 1), &mut json).await.map_err(Error::ReadEvents)?;
        Ok((json.len() <= limit).then_some(json))
    }
}

/// Finds the object of a page that does not fit its type.
fn culprit<K: DeserializeOwned>(json: &str, error: serde_json::Error) -> Error {
    let page = serde_json::from_str::<Page<Value>>(json).ok();
    let mut items = page.and_then(|page| page.items).into_iter().flatten();
    let found = items.find_map(|item| {
        let error = serde_json::from_str::<K>(&item.to_string()).err()?;
        let position = format!(" at line 1 column {}", error.column());
        let problem = without_value(error.to_string().trim_end_matches(&position));
        let meta = &item["metadata"];
        let object = name(meta["namespace"].as_str(), meta["name"].as_str());
        Some(ListError::Unreadable { object, problem })
    });
    found.map_or(Error::SerdeError(error), Error::from)
}

/// Estimates the memory of an object. Many short labels need far more than their text.
fn memory_of<K: Serialize>(object: &K) -> usize {
    let json = serde_json::to_string(object).unwrap_or_default();
    size_of::<K>() + json.len() + FIELD_BYTES * json.matches(',').count()
}

fn name(namespace: Option<&str>, name: Option<&str>) -> String {
    namespace.into_iter().chain(name).collect::<Vec<_>>().join("/")
}

impl From<ListError> for Error {
    fn from(error: ListError) -> Self {
        Self::Service(Box::new(error))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ::kube::client::Body;
    use ::kube::{Client, ResourceExt as _};
    use k8s_openapi::api::core::v1::Node;
    use serde_json::json;
    use tower::{BoxError, service_fn};

    use super::*;
    use crate::kube_error::is_retryable;
    use crate::with_time_limit;

    /// Returns the nodes of a server that makes `count` of them on demand, with and without a time limit.
    fn servers(count: usize, node: fn(usize) -> Value) -> [Api<Node>; 2] {
        let service = service_fn(move |request: http::Request<Body>| {
            let number = |key: &str| {
                let mut pairs = request.uri().query().unwrap().split('&');
                pairs.find_map(|pair| pair.strip_prefix(key)?.parse::<usize>().ok())
            };
            let start = number("continue=").unwrap_or(0);
            let end = count.min(start + number("limit=").unwrap());
            let items: Vec<_> = (start..end).map(node).collect();
            let next = (end < count).then(|| end.to_string());
            let page = json!({ "metadata": { "continue": next }, "items": items }).to_string();
            async { Ok::<_, BoxError>(http::Response::new(Body::from(page.into_bytes()))) }
        });
        let client = Client::new(service, "default");
        [with_time_limit(&client, Duration::from_secs(600)), client].map(Api::all)
    }

    fn node(index: usize, bytes: usize) -> Value {
        json!({ "metadata": { "name": format!("n{index}"), "labels": { "a": "x".repeat(bytes) } } })
    }

    #[tokio::test]
    async fn each_object_comes_once_whatever_the_sizes() {
        for api in servers(600, |index| node(index, if index / 3 == 100 { 2 * MIB } else { 1 })) {
            let names = list_in_pages(&api, &ListParams::default(), |it| Some(it.name_any())).await;
            assert!(names.unwrap().into_iter().eq((0..600).map(|index| format!("n{index}"))));
        }
    }

    #[tokio::test]
    async fn a_bad_or_large_object_is_named() {
        type Nodes = fn(usize) -> Value;
        let rows: [(usize, Nodes, &str); 3] = [
            (usize::MAX, |index| node(index, 1 + usize::from(index == 7) * 999), "far is n7;"),
            (1, |index| node(index, 17 * MIB), "one object has more than 16 MiB"),
            (
                9,
                |index| {
                    let time = format!("9999-12-{}T00:00:00Z", 24 + index.min(7));
                    let taint = json!({ "key": "a", "effect": "b", "timeAdded": time });
                    json!({ "metadata": { "name": format!("n{index}") }, "spec": { "taints": [taint] } })
                },
                "n7 cannot be read",
            ),
        ];
        for (count, node, words) in rows {
            for api in servers(count, node) {
                let error = list_within(&api, &ListParams::default(), MIB, Some).await.unwrap_err();
                assert!(error.to_string().contains(words) && !is_retryable(&error), "{error}");
            }
        }
    }

    #[tokio::test]
    async fn an_endless_list_ends_although_nothing_is_kept() {
        let [api, _] = servers(usize::MAX, |index| node(index, 1000));
        list_within(&api, &ListParams::default(), MIB, |_| None).await.unwrap_err();
    }
}
