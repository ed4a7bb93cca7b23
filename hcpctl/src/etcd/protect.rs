//! `hcpctl etcd protect`

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use hcp::etcd::backup::{ProblemReason, ProtectError, Protection, Protector, Schedule};
use tokio::sync::watch::Receiver;
use tokio::time::{Instant, timeout};

use super::target::Place;
use crate::cluster::Kube;
use crate::endpoints::{Endpoints, in_flags};
use crate::exit::Exit;
use crate::output::Output;
use crate::retention::Keep;
use crate::service::log::log;
use crate::service::{self, Service};
use crate::store::{Store, with_programs};
use crate::time::duration;

/// The shortest time between two lines about a recording that stays behind.
const REPEAT: Duration = Duration::from_secs(30);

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
    pub(crate) async fn run(mut self, kube: &Kube, output: Output) -> Result<Exit> {
        output.only_text()?;
        let service = Service::new()?;
        self.endpoints = self.endpoints.or_variables(self.place.is_stateful_set());
        let mut protector = Box::pin(self.protector(kube))
            .await?
            .with_registry(service::registry())
            .with_schedule(self.every)
            .with_retention(self.retention.retention())
            .with_recording(self.period, self.keep)
            .with_drills(Some(self.drill_every).filter(|_| !self.no_drills));
        if let Some(address) = self.listen {
            let listener = service::listen(address).await?;
            log(format!("metrics: http://{}/metrics", listener.local_addr()?));
            protector = protector.with_listener(listener);
        }
        let states = protector.subscribe();
        let protecting = Box::pin(protector.run(service.stop()));
        let work = async {
            tokio::select! {
                ended = protecting => ended.map(|()| Exit::Done).map_err(explain),
                failed = narrate(&self.name, states) => failed,
            }
        };
        service.run(work, async || ()).await
    }

    async fn protector(&self, kube: &Kube) -> Result<Protector> {
        let open = || anyhow::Ok(with_programs(self.store.create()?, self.programs.as_deref()));
        if let Some((_, etcd, _)) = self.place.stateful_set(kube).await? {
            return Ok(Protector::of_stateful_set(open()?, &self.name, etcd));
        }
        let missing = || {
            Exit::Usage.because("name the etcd with --endpoints, --statefulset or ETCDCTL_ENDPOINTS; `hcpctl serve` protects hosted clusters")
        };
        let (endpoints, options) =
            self.endpoints.settings(&self.place.credentials).await?.ok_or_else(missing)?;
        Ok(Protector::new(open()?, &self.name, endpoints, options))
    }
}

fn explain(error: ProtectError) -> anyhow::Error {
    match error {
        ProtectError::Discovery(error) => in_flags(error),
        ProtectError::NoDrills(_) => Exit::Usage.because(format!(
            "{error}\n  hint: add --programs DIRECTORY if the etcd program cannot be started, \
             --identity-file FILE if the private key is missing, or --no-drills to run without \
             test restores"
        )),
        _ => error.into(),
    }
}

/// Prints each change of the state. Never ends.
async fn narrate(name: &str, mut states: Receiver<Protection>) -> Result<Exit> {
    let mut last = Protection::default();
    let mut repeated = Instant::now();
    // A problem that was held back is printed later, even if the state stays as it is.
    while !matches!(timeout(REPEAT, states.changed()).await, Ok(Err(_))) {
        let mut state = states.borrow_and_update().clone();
        for problem in state.problems.iter_mut().filter(|problem| !last.problems.contains(problem))
        {
            // While etcd is down, each attempt of the recorder names another member.
            if problem.reason == ProblemReason::RecordingBehind {
                let printed = last.problems.iter().find(|it| it.reason == problem.reason);
                if let Some(printed) = printed.filter(|_| repeated.elapsed() < REPEAT) {
                    problem.clone_from(printed);
                    continue;
                }
                repeated = Instant::now();
            }
            log(format!("warning: {problem}"));
        }
        let is_solved = state.problems.is_empty() && !last.problems.is_empty();
        if state.is_ready && (!last.is_ready || is_solved) {
            log(format!(
                "recording {name}{}",
                if state.problems.is_empty() { ", without a problem" } else { "" }
            ));
        }
        last = state;
    }
    std::future::pending().await
}

fn schedule(text: &str) -> Result<Schedule, &'static str> {
    let period = Some(duration(text)?).filter(|period| period.as_secs() >= 60);
    period.map(Schedule::every).ok_or("write a duration of at least 1m")
}
