//! [`Trouble`]: the thing that is wrong with one pod.

use hcp_core::jiff::{SignedDuration, Timestamp};

use super::START_GRACE;
use super::state::{ContainerState, Exit, LastMessage, MEMORY, Phase, PodState};
use crate::incidents::nodes::FaultKind;
use crate::incidents::placement::Nodes;
use crate::incidents::words::age;

/// The time for which a single kill or eviction is shown.
const RECENT: SignedDuration = SignedDuration::from_hours(1);
/// The time for volumes and the network of a pod. Some Secrets appear late in an installation.
const CREATION_GRACE: SignedDuration = SignedDuration::from_mins(15);
/// The time for which a container may run without being ready.
const READY_GRACE: SignedDuration = SignedDuration::from_mins(10);
/// The restarts that make a loop. One or two are usual while a control plane starts.
const LOOP: i32 = 3;
/// The restarts that count for a container that is ready again, and their longest mean distance.
const OFTEN: i32 = 5;
const OFTEN_EVERY: SignedDuration = SignedDuration::from_hours(6);

/// The kinds of trouble. The surest cause comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// Its node is not ready, so the states of its containers are out of date.
    Stranded,
    Unschedulable,
    CannotPull,
    OutOfMemory,
    CannotStart,
    Evicted,
    Restarts,
    Unready,
}

impl Kind {
    /// Returns `true` if a sound pod has this trouble while the API fails.
    pub(super) const fn may_be_effect(self) -> bool {
        matches!(self, Self::Restarts | Self::Unready)
    }
}

pub(super) struct Trouble<'a> {
    pub(super) kind: Kind,
    pub(super) pod: &'a PodState,
    pub(super) container: Option<&'a str>,
    pub(super) text: String,
}

impl<'a> Trouble<'a> {
    /// Returns the last message of a container that exits by itself.
    pub(super) fn last_message(&self) -> Option<&LastMessage> {
        let container = self.pod.containers.iter().find(|it| Some(&*it.name) == self.container)?;
        container.last_exit.as_ref()?.message.as_ref().filter(|_| self.kind == Kind::Restarts)
    }

    pub(super) fn of(pod: &'a PodState, nodes: &Nodes, now: Timestamp) -> Option<Self> {
        let whole = |kind, text| Some(Self { kind, pod, container: None, text });
        let lifetime = now.duration_since(pod.created);
        let fault = pod.node.as_ref().and_then(|node| nodes.faults.get(node));
        match &pod.phase {
            Phase::NotReady { .. } | Phase::Ending { .. }
                if fault.is_some_and(|fault| fault.kind == FaultKind::NotReady) =>
            {
                whole(Kind::Stranded, "is on that node".to_owned())
            }
            Phase::Unschedulable { message } if lifetime >= START_GRACE => {
                whole(Kind::Unschedulable, format!("cannot be scheduled: {message}"))
            }
            Phase::Evicted { message, at }
                if at.is_none_or(|at| now.duration_since(at) < RECENT) =>
            {
                whole(Kind::Evicted, format!("was evicted: {message}"))
            }
            Phase::Ready | Phase::NotReady { .. } => {
                let troubles = pod.containers.iter().filter_map(|container| {
                    let (kind, text) = restarting(container, lifetime, now)
                        .or_else(|| waiting(container, lifetime))
                        .or_else(|| unready(container, pod, now))?;
                    Some(Self { kind, pod, container: Some(&container.name), text })
                });
                troubles.min_by_key(|trouble| trouble.kind).or_else(|| {
                    let is_stuck = lifetime >= CREATION_GRACE && is_never_started(pod);
                    let text = "has started no container";
                    whole(Kind::CannotStart, text.to_owned()).filter(|_| is_stuck)
                })
            }
            Phase::Unschedulable { .. } | Phase::Evicted { .. } | Phase::Ending { .. } => None,
        }
    }
}

fn restarting(
    container: &ContainerState,
    lifetime: SignedDuration,
    now: Timestamp,
) -> Option<(Kind, String)> {
    let restarts = container.restarts;
    let exit = container.last_exit.as_ref();
    let is_within = |time| exit.is_some_and(|exit| exit.is_within(time, now));
    let is_killed = exit.is_some_and(|exit| exit.reason == "OOMKilled");
    let is_backing_off =
        container.waiting.as_ref().is_some_and(|(reason, _)| reason == "CrashLoopBackOff");
    let loops =
        restarts >= LOOP && !container.is_ready && (is_backing_off || is_within(START_GRACE));
    let is_often = restarts >= OFTEN && lifetime / restarts < OFTEN_EVERY && is_within(RECENT);
    // The kubelet keeps only the last exit, so the reasons of the others are not known.
    let history = || {
        let last = exit.map(|exit| last(exit, now)).unwrap_or_default();
        format!("restarts: {restarts}{last}")
    };
    if is_killed && is_within(if restarts >= LOOP { MEMORY } else { RECENT }) {
        Some((Kind::OutOfMemory, format!("was killed for memory; {}", history())))
    } else if loops {
        Some((Kind::Restarts, format!("is in a crash loop; {}", history())))
    } else {
        is_often.then(|| (Kind::Restarts, format!("restarts often; {}", history())))
    }
}

fn last(Exit { reason, code, at, .. }: &Exit, now: Timestamp) -> String {
    let when = at.map(|at| format!(", {}", age(at, now))).unwrap_or_default();
    format!("; last exit: {reason} ({code}){when}")
}

fn waiting(container: &ContainerState, lifetime: SignedDuration) -> Option<(Kind, String)> {
    let (reason, message) = container.waiting.as_ref().filter(|_| lifetime >= START_GRACE)?;
    let (kind, words) = match reason.as_str() {
        "" | "ContainerCreating" | "PodInitializing" | "CrashLoopBackOff" => return None,
        _ if reason.contains("Image") || reason == "RegistryUnavailable" => {
            (Kind::CannotPull, "cannot pull its image")
        }
        _ => (Kind::CannotStart, "cannot start"),
    };
    Some((kind, format!("{words} ({reason}): {message}")))
}

/// Such a container may also only wait for the API, as one that restarts does.
fn unready(container: &ContainerState, pod: &PodState, now: Timestamp) -> Option<(Kind, String)> {
    let Phase::NotReady { since } = pod.phase else { return None };
    let since = since.unwrap_or(pod.created);
    let fails = container.is_running && !container.is_ready && !container.is_init;
    (fails && now.duration_since(since) >= READY_GRACE)
        .then(|| (Kind::Unready, format!("runs, but has not been ready since {since:.0}")))
}

fn is_never_started(pod: &PodState) -> bool {
    let waits = |container: &ContainerState| container.waiting.is_some() && container.restarts == 0;
    matches!(pod.phase, Phase::NotReady { .. })
        && !pod.containers.is_empty()
        && pod.containers.iter().all(waits)
}
