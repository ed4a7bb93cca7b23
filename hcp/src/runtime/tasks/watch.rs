//! Watches objects, and notices if the API server or a watch goes silent.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::{BoxStream, unfold};
use hcp_core::api::HostedCluster;
use hcp_etcd::EtcdMetrics;
use kube::api::{Api, ListParams};
use kube::core::DeserializeGuard;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Client, ResourceExt as _};
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::board::Board;
use crate::causes::causes;
use crate::readers::Error;
use crate::readers::live::objects::{Kind, scope_of, slim};
use crate::status::cluster::id;
use crate::status::problem::Scope;

/// The time in which the Kubernetes API must answer. It gives up a request at this time itself.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between two questions to the Kubernetes API, and the longest time for the answer.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// The pause between a failed watch and the next list of all its objects.
const RELIST_DELAY: Duration = Duration::from_secs(5);
/// The time without events after which a watch is compared with a list.
const QUIET: Duration = Duration::from_secs(60);
/// The number of objects in one answer. With their managed fields, they need much memory for a moment.
const PAGE_SIZE: u32 = 100;

/// The resource version of each object.
type Versions = BTreeMap<String, Option<String>>;

struct Watch<K: Kind> {
    api: Api<DeserializeGuard<K>>,
    events: BoxStream<'static, watcher::Result<Event<DeserializeGuard<K>>>>,
    versions: Versions,
    store: Writer<K>,
    board: Arc<Board>,
    scope: Scope,
}

/// Keeps all objects of a kind in a store, and returns each event after it is applied. Problems go to the board.
pub(crate) fn watch<K: Kind>(
    client: Client,
    store: Writer<K>,
    board: Arc<Board>,
    scope: Scope,
) -> BoxStream<'static, Event<K>> {
    let api = Api::all(client);
    let watch = Watch { events: start(&api), api, versions: Versions::new(), store, board, scope };
    unfold(watch, |mut watch| async move { Some((watch.next().await, watch)) }).boxed()
}

impl<K: Kind> Watch<K> {
    async fn next(&mut self) -> Event<K> {
        loop {
            let event = tokio::select! {
                Some(event) = self.events.next() => event.map_err(|error| unreadable(&error)),
                problem = silence(&self.api, &self.versions) => Err(problem),
            };
            match event.map(|event| self.read(event)) {
                Ok(Some(event)) => {
                    self.store.apply_watcher_event(&event);
                    return event;
                }
                Ok(None) => {}
                Err(problem) => {
                    warn!(watch = self.scope.to_string(), problem, "all objects are listed again");
                    self.board.report_own(&self.scope, Some(problem));
                    // After a restore of its etcd, the API server accepts a watch from the future, and sends nothing. So each
                    // error leads to a new list. The backoff of kube would begin again with each `Init`.
                    sleep(RELIST_DELAY).await;
                    self.events = start(&self.api);
                }
            }
        }
    }

    fn read(&mut self, event: Event<DeserializeGuard<K>>) -> Option<Event<K>> {
        if let Event::InitApply(object) | Event::Apply(object) = &event {
            self.versions.insert(id(object), object.resource_version());
        }
        match event {
            Event::Init => {
                self.versions.clear();
                // An object that could not be read may be gone by now.
                self.board.forget_objects(&K::kind(&()));
                Some(Event::Init)
            }
            Event::InitDone => {
                self.board.report_own(&self.scope, None);
                Some(Event::InitDone)
            }
            Event::InitApply(object) => readable(object, &self.board).map(Event::InitApply),
            Event::Apply(object) => readable(object, &self.board).map(Event::Apply),
            Event::Delete(object) => {
                self.versions.remove(&id(&object));
                self.board.report_own(&scope_of(&object), None);
                // The last readable version must leave the store.
                let last = ObjectRef::new(&object.name_any()).within(&object.namespace()?);
                self.store.as_reader().get(&last).map(Arc::unwrap_or_clone).map(Event::Delete)
            }
        }
    }
}

fn start<K: Kind>(api: &Api<K>) -> BoxStream<'static, watcher::Result<Event<K>>> {
    watcher(api.clone(), watcher::Config::default().page_size(PAGE_SIZE)).boxed()
}

/// Reports an object that cannot be read, so that it does not hide the others.
fn readable<K: Kind>(object: DeserializeGuard<K>, board: &Board) -> Option<K> {
    let scope = scope_of(&object);
    let read = slim(object);
    board.report_own(&scope, read.as_ref().err().cloned());
    read.ok()
}

fn unreadable(error: &watcher::Error) -> String {
    format!("cannot be read: {}", causes(std::error::Error::source(error).unwrap_or(error)))
}

/// Ends if the objects have changed. The caller drops this future with each event, so the watch has missed the change.
async fn silence<K: Kind>(api: &Api<K>, known: &Versions) -> String {
    loop {
        sleep(QUIET).await;
        match versions(api).await {
            Ok(listed) if listed == *known => {}
            Ok(_) => break,
            Err(error) => return format!("cannot be read: {}", causes(&error)),
        }
    }
    // The event may be on its way.
    sleep(HEARTBEAT).await;
    "the watch has missed a change; check the API server, and proxies in front of it".to_owned()
}

async fn versions<K: Kind>(api: &Api<K>) -> kube::Result<Versions> {
    let (mut all, mut next) = (Versions::new(), ListParams::default().limit(PAGE_SIZE));
    loop {
        let page = api.list_metadata(&next).await?;
        all.extend(page.items.iter().map(|object| (id(object), object.resource_version())));
        next.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if next.continue_token.is_none() {
            return Ok(all);
        }
    }
}

/// Notes if the Kubernetes API answers. Never ends.
pub(crate) async fn heartbeat(
    client: Client,
    board: Arc<Board>,
    metrics: EtcdMetrics,
) -> Result<(), Error> {
    // Unlike a question for its version, this needs the etcd of the API server.
    let (clusters, one) = (Api::<HostedCluster>::all(client), ListParams::default().limit(1));
    loop {
        let problem = match timeout(HEARTBEAT, clusters.list_metadata(&one)).await {
            Ok(answer) => answer.err().map(|error| causes(&error)),
            Err(_) => Some("does not answer, so this page may be out of date".to_owned()),
        };
        if let Some(problem) = &problem {
            warn!(problem, "the Kubernetes API fails");
        }
        metrics.set_outage(problem.is_some());
        board.report_own(&Scope::Api, problem);
        sleep(HEARTBEAT).await;
    }
}
