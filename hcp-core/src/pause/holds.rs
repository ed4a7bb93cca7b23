//! The marks of the Machines that a restore keeps paused. Both are stored formats.

/// The beginning of the value of a held Machine's pause annotation. The id of the run follows.
pub const RESTORE_HOLD: &str = "hcp-restore-";

/// The annotation of a `HostedCluster` that lists the Nodes of its held Machines, as `a, b`.
pub const HELD_NODES_ANNOTATION: &str = "hcp/held-nodes-v1";
