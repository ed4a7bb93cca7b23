//! [`NextAction`]: a remedy as a value.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Something that the caller can do about a refusal, an error or a problem.
///
/// Messages say what to do in plain words. A front end matches this value to add its own flag,
/// field or button. `Display` names the item of this crate that does it.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NextAction {
    /// Try again later. The cause usually ends by itself.
    Wait,
    /// Take the unfinished run back.
    Undo,
    /// Name the backup, instead of using the newest one.
    NameBackup,
    /// Make a backup of the last member of etcd.
    Salvage,
    /// Replace an unfinished restore by a new one.
    RestoreAnew,
    /// Leave out the trial pod.
    SkipTrial,
    /// Give the certificate authority of the store, in PEM.
    GiveStoreCa,
    /// Send the backup through the API server.
    DeliverThroughApiServer,
    /// Undo a move, and lose all writes on the destination.
    GiveUpDestination,
    /// Go on with a move, and lose the late writes on the source.
    GiveUpSource,
    /// Go on with a move whose undo cannot end.
    AbandonUndo,
    /// Say how many nodes of a pool can still get ready.
    ExpectNodes,
    /// End a recovery without the nodes that do not report.
    LeaveSilentNodes,
}

impl fmt::Display for NextAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Wait => "a later attempt",
            Self::Undo => "`undo`",
            Self::NameBackup => "the argument `backup`",
            Self::Salvage => "`Salvage`",
            Self::RestoreAnew => "`plan_anew`",
            Self::SkipTrial => "`skipping_trial`",
            Self::GiveStoreCa => "`with_ca`",
            Self::DeliverThroughApiServer => "`Delivery::ApiServer`",
            Self::GiveUpDestination => "`giving_up_destination`",
            Self::GiveUpSource => "`giving_up_source`",
            Self::AbandonUndo => "`abandoning_undo`",
            Self::ExpectNodes => "`expecting_nodes`",
            Self::LeaveSilentNodes => "`leaving_silent_nodes`",
        })
    }
}
