//! The `ManagedCluster` with which MCE or ACM looks after a hosted cluster.
//!
//! When a `HostedCluster` disappears, the addon on its side deletes the hub's `ManagedCluster` of
//! that name, whoever hosts the cluster by then. It spares only those that Hive has made. So a run
//! shields the object with that mark while it removes a `HostedCluster`.
//!
//! Source: hypershift-addon-operator, `deleteManagedCluster`.

use hcp_core::jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::runbooks::data::location::Side;

const CREATED_VIA: &str = "open-cluster-management/created-via";
const MODE: &str = "import.open-cluster-management.io/klusterlet-deploy-mode";
const HOSTING: &str = "import.open-cluster-management.io/hosting-cluster-name";
/// The annotation that keeps the value of [`CREATED_VIA`] from before the shield.
const SHIELD: &str = "hcp/created-via";
/// The annotation with the time at which the run has found the other `HostedCluster` gone.
const REMOVED_AT: &str = "hcp/removed-at";

#[derive(Clone, Debug, Default)]
pub(crate) enum Attachment {
    /// The source has no addon of MCE, and no side has the object.
    #[default]
    None,
    /// The hub that the caller has given has no such object.
    Absent,
    /// The source has the addon, but no client of this run shows the hub's object.
    OutOfReach,
    Found(Box<ManagedCluster>),
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ManagedCluster {
    pub(crate) name: String,
    /// The side that is also the hub, or `None` for the client that the caller has given.
    pub(crate) hub: Option<Side>,
    pub(crate) created_via: String,
    /// The hub's name for the management cluster that runs the klusterlet.
    pub(crate) hosting: Option<String>,
    /// The hub's name for the destination, if it looks after that.
    pub(crate) destination: Option<String>,
    /// The value of `created_via` before the shield.
    pub(crate) shield: Option<String>,
    pub(crate) removed_at: Option<Timestamp>,
}

/// A change of a [`ManagedCluster`].
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum HubChange {
    Shield,
    /// Lets the klusterlet run on the destination.
    Rehost,
    NoteRemoval(Timestamp),
    Unshield,
}

impl ManagedCluster {
    /// Returns `None` if the klusterlet runs in the cluster itself. The addon leaves such an object alone.
    pub(crate) fn read(object: &DynamicObject, hub: Option<Side>) -> Option<Self> {
        let annotation = |key: &str| object.annotations().get(key).cloned();
        annotation(MODE).filter(|mode| mode == "Hosted")?;
        Some(Self {
            name: object.name_any(),
            hub,
            created_via: annotation(CREATED_VIA).unwrap_or_default(),
            hosting: annotation(HOSTING),
            destination: None,
            shield: annotation(SHIELD),
            removed_at: annotation(REMOVED_AT).and_then(|time| time.parse().ok()),
        })
    }

    pub(crate) fn patch(&self, change: &HubChange) -> Value {
        let annotations = match change {
            HubChange::Shield => json!({ CREATED_VIA: "hive", SHIELD: self.created_via }),
            HubChange::Rehost => json!({ HOSTING: self.destination }),
            HubChange::NoteRemoval(time) => json!({ REMOVED_AT: time }),
            HubChange::Unshield => {
                let before = self.shield.as_ref().filter(|before| !before.is_empty());
                json!({ CREATED_VIA: before, SHIELD: null, REMOVED_AT: null })
            }
        };
        json!({ "metadata": { "annotations": annotations } })
    }
}
