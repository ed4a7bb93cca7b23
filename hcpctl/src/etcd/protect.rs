//! `hcpctl etcd protect`

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use hcp::etcd::backup::{BackupStore, ProtectError, Protector, Schedule};

use super::target::Place;
use crate::cluster::Kube;
use crate::endpoints::{Endpoints, in_flags};
use crate::exit::{Finding, Findings};
use crate::output::Output;
use crate::retention::Keep;
use crate::service::Service;
use crate::service::protector::{narrated, with_probes};
use crate::store::{Store, with_programs};
use crate::time::duration;

#[derive(clap::Args)]
#[command(mut_arg("endpoints", |flag| flag.conflicts_with("statefulset")))]
pub(crate) struct Protect {
    /// The name for this etcd in the backup store and in metrics
    name: String,
    /// Serve /metrics, /readyz and /livez at this address, such as 127.0.0.1:8080
    #[arg(long, value_name = "ADDRESS", value_parser = crate::address::address)]
    listen: Option<SocketAddr>,
    /// The interval between backups; at least 1m
    #[arg(long, value_name = "DURATION", value_parser = schedule, default_value = "1h")]
    every: Schedule,
    /// The interval at which recorded changes are written to the store
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "5s")]
    period: Duration,
    /// The point-in-time recovery window: how long recorded changes are kept
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "24h")]
    keep: Duration,
    /// The interval between drills (test restores)
    #[arg(long, value_name = "DURATION", value_parser = schedule, default_value = "24h")]
    drill_every: Schedule,
    /// Run no drills (test restores); drills need the etcd binary, and the private key of an encrypted store
    #[arg(long, conflicts_with_all = ["drill_every", "programs"])]
    no_drills: bool,
    /// The directory of the etcd binary for drills, if etcd is not on PATH; an etcdutl in that directory writes the restored data
    #[arg(long, value_name = "DIRECTORY")]
    programs: Option<PathBuf>,
    #[command(flatten)]
    endpoints: Endpoints,
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    retention: Keep,
    #[command(flatten)]
    store: Store,
}

impl Protect {
    pub(crate) async fn run(mut self, kube: &Kube, output: Output) -> Result<Findings> {
        output.only_text()?;
        let service = Service::new()?;
        self.endpoints = self.endpoints.or_variables(self.place.is_stateful_set());
        let (protector, store) = Box::pin(self.protector(kube)).await?;
        let protector = protector
            .with_schedule(self.every)
            .with_retention(self.retention.retention())
            .with_recording(self.period, self.keep)
            .with_drills(Some(self.drill_every).filter(|_| !self.no_drills));
        let protector = with_probes(protector, self.listen).await?;
        let (states, stop) = (protector.subscribe(), service.stop());
        let work = async { Box::pin(protector.run(stop)).await.map_err(explain) };
        Box::pin(service.run(narrated(work, states, &store, &self.name, None), async || ())).await
    }

    async fn protector(&self, kube: &Kube) -> Result<(Protector, BackupStore)> {
        let open = || anyhow::Ok(with_programs(self.store.create()?, self.programs.as_deref()));
        if let Some((_, etcd, _)) = self.place.stateful_set(kube).await? {
            let store = open()?;
            return Ok((Protector::of_stateful_set(store.clone(), &self.name, etcd), store));
        }
        let missing = || {
            Finding::Usage.because("name the etcd with --endpoints, --statefulset or ETCDCTL_ENDPOINTS; `hcpctl serve` protects hosted clusters")
        };
        let (endpoints, options) =
            self.endpoints.settings(&self.place.credentials).await?.ok_or_else(missing)?;
        let store = open()?;
        Ok((Protector::new(store.clone(), &self.name, endpoints, options), store))
    }
}

fn explain(error: ProtectError) -> anyhow::Error {
    match error {
        ProtectError::Discovery(error) => in_flags(error),
        ProtectError::NoDrills(_) => Finding::Usage.because(format!(
            "{error}\n  hint: add --programs DIRECTORY if the etcd program cannot be started, \
             --identity-file FILE if the private key is missing, or --no-drills to run without \
             test restores"
        )),
        _ => error.into(),
    }
}

fn schedule(text: &str) -> Result<Schedule, &'static str> {
    let period = Some(duration(text)?).filter(|period| period.as_secs() >= 60);
    period.map(Schedule::every).ok_or("write a duration of at least 1m")
}
