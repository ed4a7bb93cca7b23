//! [`NextAction`]: a remedy as a value.

mod causes;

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
    /// Give the store the public `age` keys to which it encrypts.
    GiveRecipients,
    /// Give the store the private `age` key of a backup.
    GiveIdentity,
    /// Save a Kubernetes encryption key elsewhere, and tell the store its name.
    NameSavedKey,
    /// Name the directory with `etcd` and `etcdutl`.
    NamePrograms,
    /// Correct the time of an imported backup.
    CorrectImportTime,
    /// Allow a larger file in an import.
    RaiseImportLimit,
    /// Accept a published risk of an update.
    AcceptRisk,
    /// Name the version of a release image.
    NameRelease,
    /// Ask for the values of Secrets.
    ShowSecrets,
    /// Give the key with which Kubernetes has encrypted an object.
    GiveEncryptionKey,
    /// Give a dump access to the inside of the hosted cluster.
    GiveHostedCluster,
    /// Diagnose etcd, and read the plan.
    InspectEtcd,
    /// Carry out the plan for etcd.
    RepairEtcd,
    /// Take a backup, with the settings with which the store is usually written.
    TakeBackup,
    /// Look at the backups.
    ListBackups,
    /// Restore etcd from a backup.
    Restore,
    /// End a pause, as its owner.
    Unpause,
    /// Find out what a node pool waits for.
    InspectPool,
    /// Collect the objects and logs of the cluster.
    CollectDump,
    /// Check the connection and the permissions.
    RunDoctor,
    /// State that you lead the names and addresses of a cluster to the destination yourself.
    MoveAddressesByHand,
    /// Leave out the restart of the OVN pods.
    SkipNetworkRestart,
    /// Give the client of the hub of MCE or ACM.
    GiveHub,
    /// Give the private key that signs backups.
    GiveSigningKey,
    /// Log in to the API server again, and repeat the call.
    LogInAgain,
    /// Read the status of this cluster alone, which has more checks than that of a fleet.
    InspectCluster,
    /// Look at the object of the problem, and at its Events.
    InspectObject,
    /// Read the log of the last run of the problem's container.
    ReadLastLog,
    /// Read the log of the HyperShift operator.
    ReadOperatorLog,
    /// Read the log of the control-plane operator, which renews certificates.
    ReadRenewalLog,
    /// Delete the pod of the problem, so that a new one starts.
    RestartPod,
    /// Find the kinds and namespaces that fill etcd.
    MeasureEtcd,
    /// Defragment the members of etcd.
    MaintainEtcd,
    /// Ask for a larger volume in the claim of the problem.
    ExpandClaim,
    /// Name the prefix below which the API server keeps its objects in etcd.
    NamePrefix,
    /// Leave the shared Deployment of external DNS alone.
    SkipDnsRestart,
    /// Let etcd pull its image from another mirror.
    MapImage,
    /// Give a recovery the encryption key that its backup lacks.
    SupplyKey,
    /// Name the release image with which a recovered cluster starts.
    NameRecoveredRelease,
    /// Remove an old copy or a twin of a cluster.
    CleanUp,
    /// Name the management cluster whose hosted clusters are recovered.
    NameSite,
    /// Name a recorded moment before a gap.
    NameMoment,
    /// Choose the last data from before a loss or a mass deletion.
    ChooseLastGood,
    /// Accept the data from after a loss or a mass deletion.
    AcceptLoss,
    /// Declare which of two etcd clusters with one name is the production.
    AcceptBranch,
    /// Read the present log of the problem's container.
    ReadLog,
    /// Try the published address of the API.
    TryAddress,
    /// Release the Machines that a restore holds, as far as their Nodes are ready.
    ReleaseMachines,
    /// Give an update graph that has the releases of an upgrade.
    GiveGraph,
    /// Accept the rule that a finding's remedy names, which turns the refusal into a warning.
    AcceptRule,
    /// State that a move may begin without a whole backup.
    MoveWithoutWholeBackup,
}

impl fmt::Display for NextAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::SkipDnsRestart => "`RunOptions::skip_dns_restart`",
            Self::MapImage => "`RunOptions::image_mappings`",
            Self::SupplyKey => "`Request::encryption_keys`",
            Self::NameRecoveredRelease => "`RecoverChoices::release`",
            Self::NameMoment => "the choice `at`",
            Self::ChooseLastGood => "`Moment::LastGood`",
            Self::AcceptLoss => "`BackupStore::accept_loss`",
            Self::AcceptBranch => "`BackupStore::accept_branch`",
            Self::ReadLog => "the log of the container",
            Self::TryAddress => "`StatusQuery::address`",
            Self::ReleaseMachines => "`SafeRemedy::ReleaseMachines`",
            Self::CleanUp => "`CleanUp`",
            Self::NameSite => "`Standby::of_site`",
            Self::Wait => "a later attempt",
            Self::Undo => "`undo`",
            Self::NameBackup => "the choice `backup`",
            Self::Salvage => "`Salvage`",
            Self::RestoreAnew => "`RestoreChoices::anew`",
            Self::SkipTrial => "`RunOptions::skip_trial`",
            Self::GiveStoreCa => "`RunOptions::store_ca`",
            Self::DeliverThroughApiServer => "`Delivery::ApiServer`",
            Self::GiveUpDestination => "`MoveChoices::give_up_destination`",
            Self::GiveUpSource => "`MoveChoices::give_up_source`",
            Self::AbandonUndo => "`MoveChoices::abandon_undo`",
            Self::ExpectNodes => "`MoveChoices::expected_nodes`",
            Self::LeaveSilentNodes => "`RecoverChoices::leave_silent_nodes`",
            Self::GiveRecipients => "`BackupStore::with_recipients`",
            Self::GiveIdentity => "`BackupStore::with_identities`",
            Self::NameSavedKey => "`BackupStore::with_saved_keys`",
            Self::NamePrograms => "`BackupStore::with_programs`",
            Self::CorrectImportTime => "`ImportOptions::time`",
            Self::RaiseImportLimit => "`ImportOptions::size_limit`",
            Self::AcceptRisk => "`UpgradePolicy::accepted_risks`",
            Self::NameRelease => "`UpgradePolicy::via`",
            Self::GiveGraph => "`UpgradePolicy::graphs`",
            Self::AcceptRule => "`UpgradePolicy::accepted`",
            Self::ShowSecrets => "`Objects::show_secrets`",
            Self::NamePrefix => "`Objects::with_prefix`",
            Self::GiveEncryptionKey => "`Objects::with_keys`",
            Self::GiveHostedCluster => "`Dump::hosted`",
            Self::InspectEtcd => "`Monitor::report`",
            Self::RepairEtcd => "`Monitor::run`",
            Self::TakeBackup => "`back_up_etcd`",
            Self::ListBackups => "`BackupStore::listing`",
            Self::Restore => "`restore`",
            Self::Unpause => "`unpause`",
            Self::InspectPool => "`PoolStatus::diagnose`",
            Self::CollectDump => "`Dump`",
            Self::RunDoctor => "`Doctor`",
            Self::MoveAddressesByHand => "`MoveChoices::addresses_by_hand`",
            Self::SkipNetworkRestart => "`MoveChoices::skip_network_restart`",
            Self::MoveWithoutWholeBackup => "`MoveChoices::without_whole_backup`",
            Self::GiveHub => "`Request::hub`",
            Self::GiveSigningKey => "`BackupStore::with_signing_key`",
            Self::LogInAgain => "a new login",
            Self::InspectCluster => "`StatusQuery::name`",
            Self::InspectObject => "the object and its Events",
            Self::ReadLastLog => "the previous log of the container",
            Self::ReadOperatorLog => "the log of the HyperShift operator",
            Self::ReadRenewalLog => "the log of the control-plane operator",
            Self::RestartPod => "a new pod",
            Self::MeasureEtcd => "`StatusQuery::usage`",
            Self::MaintainEtcd => "`Executor::run_maintenance`",
            Self::ExpandClaim => "a larger claim",
        })
    }
}
