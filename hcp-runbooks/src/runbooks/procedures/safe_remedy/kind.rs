//! [`SafeRemedy`]: the remedies that can do harm at the wrong time.

/// A remedy that checks its condition when it runs. Refusals and results name the remedy that applies.
///
/// ```no_run
/// # use hcp_runbooks as hcp;
/// # async fn example(client: hcp::kube::Client) -> Result<(), hcp::runbooks::Stopped> {
/// let plan = hcp::runbooks::SafeRemedy::ReleaseMachines.plan(&client, "clusters/prod").await?;
/// println!("{plan}");
/// for work in plan.run().await? {
///     println!("left to do: {work}");
/// }
/// # Ok(()) }
/// ```
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SafeRemedy {
    /// Unpauses the Machines that a restore holds, as far as their Nodes are ready.
    ReleaseMachines,
    /// Unpauses this Machine, which a recovery has left paused, if its kubelet reports.
    AdoptMachine(String),
    /// Deletes this paused Machine with its instance, unless its kubelet reports. The name of its Node also works.
    ReplaceMachine(String),
    /// States that this node of the management cluster is switched off. Refuses if the node reports.
    ConfirmNodeOff(String),
    /// Gives this member a new volume, if a restore waits to fill that volume. Keeps the old volume.
    ReplaceVolume(String),
    /// Lets the operator issue etcd's certificates again after the loss of `etcd-signer`, and restarts all members and API servers.
    RenewEtcdCertificates,
}
