//! [`Changes`]: tells a played controller when it must read its objects again.

use futures_util::stream::{BoxStream, SelectAll};
use futures_util::{FutureExt as _, StreamExt as _};
use kube::Client;
use kube::api::{Api, ApiResource, DynamicObject};
use kube::runtime::{WatchStreamExt as _, watcher};

/// Watches on several kinds of objects. The start and the failure of a watch count as changes, so none is missed.
#[derive(Default)]
pub(crate) struct Changes(SelectAll<BoxStream<'static, ()>>);

impl Changes {
    /// Also watches this kind, in one namespace or in the whole cluster.
    pub(crate) fn of_kind(
        self,
        client: &Client,
        kind: &ApiResource,
        namespace: Option<&str>,
    ) -> Self {
        self.of(match namespace {
            Some(namespace) => Api::namespaced_with(client.clone(), namespace, kind),
            None => Api::all_with(client.clone(), kind),
        })
    }

    /// Also watches these objects.
    pub(crate) fn of(mut self, objects: Api<DynamicObject>) -> Self {
        let events = watcher(objects, watcher::Config::default()).default_backoff();
        self.0.push(events.map(drop).boxed());
        self
    }

    /// Waits for a change, and takes all others that have arrived. Cancelling it loses no change.
    pub(crate) async fn next(&mut self) {
        self.0.next().await;
        while self.0.next().now_or_never().flatten().is_some() {}
    }
}
