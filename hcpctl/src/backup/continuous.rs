//! `hcpctl backup record` and `hcpctl backup fold`

use std::net::SocketAddr;
use std::slice::from_ref;
use std::time::Duration;

use anyhow::{Context as _, Result};
use hcp::etcd::backup::{MetricsEndpoint, Moment, Protection, Recorder, Recording};
use hcp::etcd::recovery::Depth;
use hcp::etcd::{Clock as _, EtcdMetrics, SystemClock};
use tokio::sync::watch::{Receiver, Sender};
use tokio_util::sync::CancellationToken;

use super::rows;
use crate::cluster::Kube;
use crate::endpoints::Endpoints;
use crate::etcd::target::Place;
use crate::exit::{Exit, causes};
use crate::output::{Output, note};
use crate::progress::during;
use crate::service::log::log;
use crate::service::{self, Service};
use crate::store::Store;
use crate::time::duration;

#[derive(clap::Args)]
#[command(mut_arg("statefulset", |flag| flag.conflicts_with("endpoints")))]
pub(crate) struct Record {
    /// The hosted cluster: NAMESPACE/NAME; with --endpoints or --statefulset, any name for the store
    cluster: String,
    /// Serve /metrics, /readyz and /livez at this address, such as 127.0.0.1:8080
    #[arg(long, value_name = "ADDRESS", value_parser = crate::address::address)]
    listen: Option<SocketAddr>,
    /// The interval at which recorded changes are written to the store
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "5s")]
    period: Duration,
    /// The point-in-time recovery window: how long recorded changes are kept
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "24h")]
    keep: Duration,
    #[command(flatten)]
    endpoints: Endpoints,
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    store: Store,
}

#[derive(clap::Args)]
pub(crate) struct Fold {
    /// The cluster's name in the store, such as NAMESPACE/NAME
    cluster: String,
    /// The point in time: latest, last-good, a revision, or a time such as 2026-01-31T03:00:00Z
    #[arg(long, value_name = "MOMENT")]
    at: Moment,
    #[command(flatten)]
    store: Store,
}

impl Record {
    pub(crate) async fn run(mut self, kube: &Kube, output: Output) -> Result<Exit> {
        output.only_text()?;
        let service = Service::new()?;
        let is_on_kubernetes = self.place.is_stateful_set() || !kube.is_free_name(&self.cluster);
        self.endpoints = self.endpoints.or_variables(is_on_kubernetes);
        let (name, client) = if let Some(client) = Box::pin(self.place.client(kube)).await? {
            // As for `backup take`, -n only belongs to the StatefulSet.
            (self.cluster.clone(), client)
        } else if let Some(client) = self.endpoints.connect(&self.place.credentials).await? {
            let name = kube.stored_name(&self.cluster)?;
            let client = client.with_name(&name);
            (name, client)
        } else {
            self.place.credentials.check_unused()?;
            let (cluster, management) = (kube.id(&self.cluster)?, kube.connect().await?);
            (cluster.to_string(), self.place.route.etcd(&management, &cluster).await?.client()?)
        };
        let store = self.store.create()?;
        let mut registry = service::registry();
        let metrics = EtcdMetrics::register(registry.sub_registry_with_prefix("hcp_etcd"));
        let recorder = Recorder::new(store, &name, client.clone())
            .with_period(self.period)
            .keeping(self.keep)
            .with_renewed_base()
            .finishing_backups()
            .with_metrics(&metrics);
        let mut listener = None;
        if let Some(address) = self.listen {
            let bound = listener.insert(service::listen(address).await?);
            log(format!("metrics: http://{}/metrics", bound.local_addr()?));
        }
        let readiness = Sender::default();
        let endpoint = MetricsEndpoint::new(registry, readiness.subscribe());
        let states = recorder.subscribe();
        let stop = service.stop();
        let work = async {
            tokio::select! {
                ended = record(recorder, stop) => ended,
                never = narrate(&name, states, &readiness) => never,
                never = endpoint.serve(listener) => match never {},
            }
        };
        // A probe reads the files. A recorder that has its connection probes only once a minute.
        let reload = async || drop(Box::pin(client.observe(Depth::Status)).await);
        Box::pin(service.run(work, reload)).await
    }
}

/// Records until the stop, and says if the store has all writes from before the stop.
async fn record(recorder: Recorder, stop: CancellationToken) -> Result<Exit> {
    let states = recorder.subscribe();
    let stopping = async {
        stop.cancelled().await;
        Ok(SystemClock.now())
    };
    let recording = Box::pin(recorder.try_run(stop.clone()));
    let ended = tokio::try_join!(biased; stopping, recording);
    let (stopped, ()) = ended.context("the recording has ended")?;
    let state = states.borrow().clone();
    let Some(time) = state.proved else {
        return Err(Exit::Failed.because("nothing was recorded"));
    };
    note(format!("recorded until {time:.3}, revision {}", state.revision));
    Ok(Exit::refused_unless(time >= stopped))
}

/// Prints each change of the state, and passes the readiness on. Never ends.
async fn narrate(
    name: &str,
    mut states: Receiver<Recording>,
    readiness: &Sender<Protection>,
) -> Result<Exit> {
    let mut last = String::new();
    while states.changed().await.is_ok() {
        let state = states.borrow_and_update().clone();
        let is_ready = state.proved.is_some() && state.problem.is_none();
        readiness.send_modify(|protection| protection.is_ready = is_ready);
        let text = match state.problem {
            Some(error) => format!(
                "warning: the recording of changes is suspended: {}",
                causes(&*error).join(": ")
            ),
            None => format!("recording {name}; press Ctrl-C to stop"),
        };
        if text != last {
            log(&text);
            last = text;
        }
    }
    std::future::pending().await
}

impl Fold {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let (store, name) = (self.store.open()?, kube.stored_name(&self.cluster)?);
        let backup =
            during("building a point-in-time backup", Box::pin(store.fold(&name, self.at))).await?;
        output.either(rows(from_ref(&backup)), &backup)?;
        note(format!("To restore this backup, add --backup {} to the restore.", backup.id()));
        Ok(Exit::Done)
    }
}
