//! An API server in memory. It keeps single objects with their versions, which is all that Leases need.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use http::header::CONTENT_TYPE;
use http::request::Parts;
use http::{Method, Request, Response};
use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};
use tower::BoxError;

use crate::runbooks::data::location::JOURNAL_LEASE;
use crate::runbooks::model::shared::SharedWorld;

#[derive(Clone)]
pub(super) struct Server {
    world: SharedWorld,
    side: usize,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The objects by their paths.
    objects: BTreeMap<String, Value>,
    version: u64,
    is_down: bool,
}

/// The code and the reason of a failure.
type Failure = (u16, &'static str);

const NOT_FOUND: Failure = (404, "NotFound");
const CONFLICT: Failure = (409, "Conflict");

impl Server {
    pub(super) fn new(world: SharedWorld, side: usize) -> Self {
        Self { world, side, state: Arc::default() }
    }

    pub(super) fn client(&self) -> Client {
        let server = self.clone();
        let service = tower::service_fn(move |request: Request<Body>| {
            let server = server.clone();
            async move {
                let (head, body) = request.into_parts();
                server.answer(&head, &body.collect_bytes().await?)
            }
        });
        Client::new(service, "default")
    }

    pub(super) fn set_reachable(&self, is_reachable: bool) {
        self.state().is_down = !is_reachable;
    }

    pub(super) fn expire_leases(&self) {
        let mut state = self.state();
        let journals = state.objects.iter_mut().filter(|(path, _)| path.ends_with(JOURNAL_LEASE));
        journals.for_each(|(_, lease)| lease["spec"]["holderIdentity"] = Value::Null);
    }

    fn answer(&self, head: &Parts, body: &[u8]) -> Result<Response<Body>, BoxError> {
        let mut state = self.state();
        if state.is_down {
            return Err(io::Error::from(io::ErrorKind::ConnectionRefused).into());
        }
        let world = self.world.lock();
        if world.views.sites[self.side].namespace.is_none() {
            let gone = format!("/namespaces/{}/", world.views.location.namespace);
            state.objects.retain(|path, _| !path.contains(&gone));
        }
        let body = serde_json::from_slice(body).unwrap_or_default();
        let (code, answer) = match state.handle(head, body) {
            Ok(object) => (200, object),
            Err((code, reason)) => {
                let message = format!("{reason}: {} {} in the fake", head.method, head.uri.path());
                (
                    code,
                    json!({ "status": "Failure", "code": code, "reason": reason, "message": message }),
                )
            }
        };
        Ok(Response::builder().status(code).body(answer.to_string().into_bytes().into())?)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn handle(&mut self, head: &Parts, mut body: Value) -> Result<Value, Failure> {
        let path = head.uri.path();
        let path = path.strip_suffix("/status").unwrap_or(path);
        if head.method == Method::POST {
            let name = body["metadata"]["name"].as_str().ok_or((422, "Invalid"))?;
            let path = format!("{path}/{name}");
            if self.objects.contains_key(&path) {
                return Err((409, "AlreadyExists"));
            }
            body["metadata"]["uid"] = format!("uid-{}", self.version).into();
            if let Some((_, rest)) = path.split_once("/namespaces/") {
                body["metadata"]["namespace"] = rest.split('/').next().into();
            }
            return Ok(self.put(&path, body));
        }
        let mut found = self.objects.get(path).ok_or(NOT_FOUND)?.clone();
        let expected = if head.method == Method::DELETE { "preconditions" } else { "metadata" };
        let version = &body[expected]["resourceVersion"];
        if version.is_string() && *version != found["metadata"]["resourceVersion"] {
            return Err(CONFLICT);
        }
        match head.method {
            Method::GET => Ok(found),
            Method::DELETE => self.objects.remove(path).ok_or(NOT_FOUND),
            Method::PUT => {
                body["metadata"]["uid"] = found["metadata"]["uid"].take();
                Ok(self.put(path, body))
            }
            Method::PATCH if head.headers[CONTENT_TYPE] != "application/json-patch+json" => {
                json_patch::merge(&mut found, &body);
                Ok(self.put(path, found))
            }
            _ => Err((405, "MethodNotAllowed")),
        }
    }

    /// As on a real server, a write without a change keeps the version.
    fn put(&mut self, path: &str, mut object: Value) -> Value {
        if self.objects.get(path) != Some(&object) {
            self.version += 1;
            object["metadata"]["resourceVersion"] = self.version.to_string().into();
            self.objects.insert(path.to_owned(), object.clone());
        }
        object
    }
}
