//! The controller manager or the scheduler has no leader. Their pods stay ready without one.
//!
//! A leader renews its Lease every few seconds, so this also shows that the API accepts writes.

use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::words::{name_of, time};
use super::{Incident, ObjectName, Reason, Topic};

pub(crate) const CONTROLLERS: [&str; 2] = ["kube-controller-manager", "kube-scheduler"];
/// The time in which another replica takes over, with room for a wrong clock.
const GRACE: SignedDuration = SignedDuration::from_mins(5);

/// A controller whose Lease has not been renewed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StalledController {
    name: &'static str,
    since: Timestamp,
}

impl StalledController {
    /// Takes a `Lease` of the hosted cluster's namespace `kube-system`, and the time of its reading.
    #[must_use]
    pub fn of(lease: &Value, read_at: Timestamp) -> Option<Self> {
        let name = CONTROLLERS.into_iter().find(|name| *name == name_of(lease))?;
        let since = time(&lease["spec"]["renewTime"])?;
        (read_at.duration_since(since) > GRACE).then_some(Self { name, since })
    }
}

/// Reports these controllers as one incident. `namespace` is that of the control plane.
#[must_use]
pub fn judge(namespace: &str, stalled: &[StalledController]) -> Option<Incident> {
    let first = stalled.first()?.name;
    let object = ObjectName {
        container: Some(first.to_owned()),
        ..ObjectName::new("Deployment", namespace, first)
    };
    let lines = stalled.iter().map(|StalledController { name, since }| {
        format!("{name} has had no leader since {since:.0}, so no new pod starts")
    });
    let lines: Vec<_> = lines.collect();
    let found = Incident::new(Reason::ControllerStalled, object, &lines, Topic::Other);
    let since = stalled.iter().map(|controller| controller.since).min();
    Some(found.since(since).with(stalled.iter().map(|controller| controller.name)))
}
