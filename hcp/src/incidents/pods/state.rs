//! [`PodState`]: the part of a pod that shows its trouble.

use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::k8s_openapi::api::core::v1::{ContainerStatus, Pod};

#[cfg(feature = "dump")]
use super::last_line::last_line;
use crate::incidents::words::quote;

/// The time for which the last exit of a container can matter.
pub(super) const MEMORY: SignedDuration = SignedDuration::from_hours(24);

/// The state of a pod in a control-plane namespace. It needs a few hundred bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodState {
    pub(crate) name: String,
    /// The name of its Deployment, `StatefulSet` or Job.
    pub(crate) component: String,
    pub(super) created: Timestamp,
    pub(super) phase: Phase,
    pub(super) node: Option<String>,
    pub(super) claims: Vec<String>,
    /// The containers that are not ready, or have restarted. Init containers come first.
    pub(super) containers: Vec<ContainerState>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Unschedulable {
        message: String,
    },
    NotReady {
        since: Option<Timestamp>,
    },
    Ready,
    Evicted {
        message: String,
        at: Option<Timestamp>,
    },
    /// It must have ended at this time.
    Ending {
        by: Timestamp,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ContainerState {
    pub(super) name: String,
    pub(super) image: String,
    pub(super) is_init: bool,
    pub(super) is_running: bool,
    pub(super) is_ready: bool,
    pub(super) restarts: i32,
    /// The reason and the message of the kubelet.
    pub(super) waiting: Option<(String, String)>,
    pub(super) last_exit: Option<Exit>,
}

/// The end of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Exit {
    pub(super) reason: String,
    pub(super) code: i32,
    pub(super) message: Option<LastMessage>,
    pub(super) at: Option<Timestamp>,
}

/// The termination message of a container that has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum LastMessage {
    Quoted(String),
    /// No line is known to be free of secrets.
    Withheld,
}

impl PodState {
    /// Returns the state of a pod, or `None` if it can never be the cause of an incident as it is
    /// `now`. That is so for nearly all pods, so a watch needs to keep only a few.
    #[must_use]
    pub fn of(pod: &Pod, now: Timestamp) -> Option<Self> {
        let metadata = &pod.metadata;
        // These are nodes and their disks, which the diagnosis of a pool explains.
        let mut labels = metadata.labels.iter().flatten();
        if labels.any(|(key, _)| key == "kubevirt.io" || key == "cdi.kubevirt.io") {
            return None;
        }
        let name = metadata.name.clone()?;
        let owner = metadata.owner_references.iter().flatten().next();
        let status = pod.status.as_ref();
        let is_pending = status.and_then(|status| status.phase.as_deref()) == Some("Pending");
        // A Job has its own way to repeat a run that fails.
        if owner.is_some_and(|owner| owner.kind == "Job") && !is_pending {
            return None;
        }
        let component = owner.map_or(name.as_str(), |owner| match owner.name.rsplit_once('-') {
            Some((deployment, _hash)) if owner.kind == "ReplicaSet" => deployment,
            _ => &owner.name,
        });
        let inits = status.iter().flat_map(|status| &status.init_container_statuses).flatten();
        let others = status.iter().flat_map(|status| &status.container_statuses).flatten();
        let containers = inits
            .filter_map(|container| ContainerState::of(container, true, now))
            .chain(others.filter_map(|container| ContainerState::of(container, false, now)));
        let volumes = pod.spec.iter().flat_map(|spec| &spec.volumes).flatten();
        let claims = volumes.filter_map(|volume| volume.persistent_volume_claim.as_ref());
        let state = Self {
            node: pod.spec.as_ref().and_then(|spec| spec.node_name.clone()),
            claims: claims.map(|claim| claim.claim_name.clone()).collect(),
            component: component.to_owned(),
            created: metadata.creation_timestamp.as_ref().map_or(Timestamp::UNIX_EPOCH, |at| at.0),
            phase: Phase::of(pod)?,
            containers: containers.collect(),
            name,
        };
        let is_quiet = state.phase == Phase::Ready && state.containers.is_empty();
        // A probe of etcd, or the list of Deployments, may be from before a new pod got ready.
        let is_awaited = ["etcd", "control-plane-operator"].contains(&&*state.component);
        (!is_quiet || (is_awaited && state.is_new(now))).then_some(state)
    }

    /// Returns the time at which the pod last stopped serving.
    pub(crate) fn unready_since(&self) -> Option<Timestamp> {
        match self.phase {
            Phase::NotReady { since } => since,
            Phase::Unschedulable { .. } => Some(self.created),
            Phase::Evicted { at, .. } => at,
            Phase::Ending { by } => Some(by),
            Phase::Ready => self.containers.iter().filter_map(|it| it.last_exit.as_ref()?.at).max(),
        }
    }

    fn is_new(&self, now: Timestamp) -> bool {
        now.duration_since(self.created) < super::START_GRACE
    }

    #[cfg(feature = "runtime")]
    pub(crate) fn is_ready(&self) -> bool {
        self.phase == Phase::Ready
    }

    /// Returns `true` if an Event may explain this pod.
    #[cfg(feature = "runtime")]
    pub(crate) const fn is_waiting(&self) -> bool {
        matches!(self.phase, Phase::Unschedulable { .. } | Phase::NotReady { .. })
    }

    /// Returns `true` if the pod ends or starts as it would in a rollout.
    #[cfg(feature = "runtime")]
    pub(crate) fn is_being_replaced(&self, now: Timestamp) -> bool {
        let has_restarted = self.containers.iter().any(|container| container.restarts > 0);
        match self.phase {
            Phase::Ending { by } => now.duration_since(by) < super::START_GRACE,
            _ => self.is_new(now) && !has_restarted,
        }
    }
}

impl Phase {
    /// Returns `None` for a pod that has ended, unless the kubelet has evicted it.
    fn of(pod: &Pod) -> Option<Self> {
        if let Some(deadline) = &pod.metadata.deletion_timestamp {
            return Some(Self::Ending { by: deadline.0 });
        }
        let Some(status) = &pod.status else { return Some(Self::NotReady { since: None }) };
        let conditions = || status.conditions.iter().flatten();
        let is = |kind: &str, value: &str| {
            conditions().find(|condition| condition.type_ == kind && condition.status == value)
        };
        Some(match status.phase.as_deref() {
            Some("Failed") if status.reason.as_deref() == Some("Evicted") => Self::Evicted {
                message: quote(status.message.as_deref().unwrap_or_default()),
                at: conditions()
                    .filter_map(|seen| Some(seen.last_transition_time.as_ref()?.0))
                    .max(),
            },
            Some("Failed" | "Succeeded") => return None,
            _ if is("Ready", "True").is_some() => Self::Ready,
            _ => match is("PodScheduled", "False") {
                Some(refusal) => Self::Unschedulable {
                    message: quote(refusal.message.as_deref().unwrap_or_default()),
                },
                None => Self::NotReady {
                    since: is("Ready", "False")
                        .and_then(|seen| Some(seen.last_transition_time.as_ref()?.0)),
                },
            },
        })
    }
}

impl ContainerState {
    fn of(status: &ContainerStatus, is_init: bool, now: Timestamp) -> Option<Self> {
        let state = status.state.as_ref();
        let ended = state.and_then(|state| state.terminated.as_ref());
        if is_init && ended.is_some_and(|ended| ended.exit_code == 0) {
            return None;
        }
        let exit = ended.or_else(|| status.last_state.as_ref()?.terminated.as_ref());
        let mut last_exit = exit.map(|exit| Exit {
            reason: quote(exit.reason.as_deref().unwrap_or("Error")),
            code: exit.exit_code,
            message: None,
            at: exit.finished_at.as_ref().map(|at| at.0),
        });
        if status.ready && !last_exit.as_ref().is_some_and(|exit| exit.is_within(MEMORY, now)) {
            return None;
        }
        // The search for secrets is costly, so the message is read last.
        if let Some(failure) = last_exit.as_mut().filter(|exit| exit.code != 0) {
            failure.message = exit.and_then(|exit| LastMessage::of(exit.message.as_deref()?));
        }
        let waiting = state.and_then(|state| state.waiting.as_ref()).map(|waiting| {
            let reason = waiting.reason.as_deref().unwrap_or_default();
            (quote(reason), quote(waiting.message.as_deref().unwrap_or_default()))
        });
        Some(Self {
            name: status.name.clone(),
            image: quote(&status.image),
            is_init,
            is_running: state.is_some_and(|state| state.running.is_some()),
            is_ready: status.ready,
            restarts: status.restart_count,
            waiting,
            last_exit,
        })
    }
}

impl LastMessage {
    fn of(message: &str) -> Option<Self> {
        let has_text = !message.trim().is_empty();
        has_text.then(|| last_line(message).map_or(Self::Withheld, Self::Quoted))
    }

    /// Returns the line of evidence.
    pub(super) fn line(&self) -> String {
        match self {
            Self::Quoted(line) => format!("last message: {line}"),
            Self::Withheld => {
                "the last message is not quoted, because it may be a part of a secret".to_owned()
            }
        }
    }
}

impl Exit {
    /// An exit without a time may be recent.
    pub(super) fn is_within(&self, time: SignedDuration, now: Timestamp) -> bool {
        self.at.is_none_or(|at| now.duration_since(at) < time)
    }
}

/// A log may have secrets, and only the feature `dump` can remove them.
#[cfg(not(feature = "dump"))]
const fn last_line(_: &str) -> Option<String> {
    None
}
