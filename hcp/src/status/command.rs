//! Words the next action of a problem as a command of `hcpctl` or `kubectl`, for the page and the terminal.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;

use hcp_core::{OPERATOR_NAMESPACE, OtherCluster, ShellCommand};

use super::problem::Problem;
use super::{FleetStatus, ProblemStatus};
use crate::NextAction;
use crate::incidents::ObjectName;
use hcp_etcd::backup::StoreConfig;

// A shell refuses a command with one of these placeholders. That is intended: without its
// recipients, the command would put a plain snapshot into an encrypted store.
const UNKNOWN_STORE: &str = "--store and the other flags of your backup store (see --help), with --recipients-file if it is encrypted";
const UNKNOWN_RECIPIENTS: &str = "--recipients-file FILE, if the store is encrypted";

const LARGER_CLAIM: &str = r#"{"spec":{"resources":{"requests":{"storage":"<SIZE>"}}}}"#;

/// The settings of the store of backups, as far as they are known.
#[derive(Debug, Default)]
pub(crate) enum KnownStore {
    #[default]
    Unknown,
    /// These settings are enough to list the backups. Their writer may have others.
    OfReader(StoreConfig),
    /// The backups are written with these settings.
    OfWriter(StoreConfig),
}

/// The way in which a cluster is backed up.
#[derive(Clone, Default)]
pub(crate) struct BackupSettings {
    pub(crate) store: Arc<KnownStore>,
    pub(crate) are_whole: bool,
}

/// The cluster of a problem.
pub(crate) struct Subject<'a> {
    pub(crate) cluster: &'a str,
    pub(crate) namespace: &'a str,
    pub(crate) control_plane: &'a str,
    pub(crate) backups: &'a BackupSettings,
}

impl FleetStatus {
    /// Adds a context to the command of each problem.
    pub(crate) fn in_context(mut self, context: Option<&str>) -> Self {
        let mut problems: Vec<_> = self.problems.iter_mut().collect();
        problems.extend(self.shared.iter_mut().map(|shared| &mut shared.worst));
        for cluster in &mut self.clusters {
            problems.extend(&mut cluster.problems);
            problems.extend(cluster.accepted.iter_mut().map(|accepted| &mut accepted.problem));
        }
        let complete = |command: ShellCommand| command.on_cluster(None, context);
        for problem in problems.into_iter().filter(|_| context.is_some()) {
            for text in problem.command.iter_mut().chain([&mut problem.message]) {
                *text = ShellCommand::replace_in(text, complete).into_owned();
            }
        }
        Self { context: context.map(str::to_owned), ..self }
    }

    /// Returns the command that shows one cluster in the terminal.
    pub(crate) fn status_command(&self, cluster: &str) -> ShellCommand {
        ShellCommand::new("hcpctl status").arg(cluster).on_cluster(None, self.context.as_deref())
    }
}

/// Returns the command for a problem of a cluster, or of the process.
pub(super) fn of_problem(
    problem: &Problem,
    status: &ProblemStatus,
    subject: Option<&Subject<'_>>,
) -> Option<String> {
    let command = match (&status.object, status.next_action) {
        // A missing object cannot be described. The list shows whether it has another name.
        (Some(missing), Some(NextAction::InspectObject)) if problem.waiter.is_some() => {
            kubectl_for(missing).arg("get").arg(resource_of(&missing.kind))
        }
        _ => of(status, subject)?,
    };
    Some(command.to_string())
}

fn of(problem: &ProblemStatus, subject: Option<&Subject<'_>>) -> Option<ShellCommand> {
    let action = problem.next_action?;
    if action == NextAction::RunDoctor {
        return Some(ShellCommand::new("hcpctl doctor"));
    }
    if action == NextAction::ReadOperatorLog {
        return Some(
            ShellCommand::kubectl(OPERATOR_NAMESPACE).words("logs -l app=operator --tail=200"),
        );
    }
    let Some(Subject { cluster, namespace, control_plane, backups }) = subject else {
        return of_object(action, problem.object.as_ref()?);
    };
    let BackupSettings { store, are_whole } = backups;
    let hcpctl = |verb| ShellCommand::new("hcpctl").words(verb).arg(cluster);
    Some(match action {
        NextAction::InspectPool => {
            let pool = format!("{namespace}/{}", problem.node_pool.as_ref()?);
            ShellCommand::new("hcpctl pool status").arg(pool)
        }
        NextAction::ReadRenewalLog => ShellCommand::kubectl(control_plane)
            .words("logs deployment/control-plane-operator --tail=200"),
        NextAction::InspectCluster => hcpctl("status"),
        NextAction::MeasureEtcd => hcpctl("status").arg("--usage"),
        NextAction::TryAddress => hcpctl("status").arg("--address"),
        NextAction::ReleaseMachines => hcpctl("remedy release-machines"),
        NextAction::MaintainEtcd => hcpctl("etcd maintain"),
        NextAction::InspectEtcd => hcpctl("etcd status"),
        NextAction::RepairEtcd => hcpctl("etcd repair"),
        NextAction::CollectDump => hcpctl("dump"),
        NextAction::Unpause => with_flag(hcpctl("unpause"), "--owner", &problem.pause_owner),
        NextAction::TakeBackup if *are_whole => {
            store.add_write_flags(hcpctl("backup take").arg("--whole"))
        }
        NextAction::TakeBackup => store.add_write_flags(hcpctl("backup take")),
        NextAction::Salvage => store.add_write_flags(hcpctl("backup salvage")),
        NextAction::ListBackups => store.add_place(hcpctl("backup list")),
        NextAction::Restore => store.add_restore_flags(hcpctl("restore")),
        _ => return of_object(action, problem.object.as_ref()?),
    })
}

fn kubectl_for(object: &ObjectName) -> ShellCommand {
    let command = with_flag(ShellCommand::new("kubectl"), "-n", &object.namespace);
    if object.is_inside { command.on_other_cluster(OtherCluster::Hosted) } else { command }
}

fn of_object(action: NextAction, object: &ObjectName) -> Option<ShellCommand> {
    // With its kind in front, no name is taken for a flag.
    let name = format!("{}/{}", resource_of(&object.kind), object.name);
    let kubectl = |verb| kubectl_for(object).arg(verb).arg(&name);
    Some(match action {
        NextAction::InspectObject => kubectl("describe"),
        NextAction::ReadLastLog => {
            kubectl("logs").flag("-c", object.container.as_ref()?).arg("--previous")
        }
        NextAction::ReadLog => {
            kubectl("logs").flag("-c", object.container.as_ref()?).arg("--tail=200")
        }
        NextAction::RestartPod => kubectl("delete"),
        NextAction::ExpandClaim => kubectl("patch").flag("-p", LARGER_CLAIM),
        _ => return None,
    })
}

/// OpenShift has kinds of its own with the names of Cluster API's.
fn resource_of(kind: &str) -> String {
    let is_shared = ["Cluster", "Machine", "MachineSet", "MachineDeployment"].contains(&kind);
    format!("{}{}", kind.to_lowercase(), if is_shared { ".cluster.x-k8s.io" } else { "" })
}

impl KnownStore {
    const fn config(&self) -> Option<&StoreConfig> {
        match self {
            Self::Unknown => None,
            Self::OfReader(config) | Self::OfWriter(config) => Some(config),
        }
    }

    fn add_place(&self, mut command: ShellCommand) -> ShellCommand {
        let Some(config) = self.config() else { return command };
        command = with_url(command, "--store", &config.url);
        command = with_flag(command, "--region", &config.region);
        if let Some(url) = &config.endpoint {
            command = with_url(command, "--endpoint", url);
        }
        with_file(command, "--trusted-keys-file", config.trusted_keys_file.as_deref())
    }

    fn add_write_flags(&self, command: ShellCommand) -> ShellCommand {
        let Some(config) = self.config() else { return command.placeholder(UNKNOWN_STORE) };
        let mut command = with_flag(self.add_place(command), "--kms-key", &config.kms_key);
        if config.compression {
            command = command.arg("--compression");
        }
        if config.plain_snapshots {
            command = command.arg("--plain-snapshots");
        }
        if config.unencrypted {
            command = command.arg("--unencrypted");
        }
        if config.unsigned {
            command = command.arg("--unsigned");
        }
        command = with_flag(command, "--saved-key", &config.saved_keys);
        command = with_file(command, "--signing-key-file", config.signing_key_file.as_deref());
        if let Some(file) = &config.recipients_file {
            command.flag("--recipients-file", file.display())
        } else if !config.recipients.is_empty() {
            command
                .arg("--recipients-file")
                .placeholder("FILE with the public age keys that encrypt the backups")
        } else if matches!(self, Self::OfReader(_)) {
            command.placeholder(UNKNOWN_RECIPIENTS)
        } else {
            command
        }
    }

    fn add_restore_flags(&self, command: ShellCommand) -> ShellCommand {
        let Some(config) = self.config() else { return command };
        let has_recipients = config.recipients_file.is_some() || !config.recipients.is_empty();
        let command = self.add_place(command);
        if let Some(file) = &config.identity_file {
            command.flag("--identity-file", file.display())
        } else if has_recipients && !config.plain_snapshots {
            command.arg("--identity-file").placeholder("FILE with the private key")
        } else {
            command
        }
    }
}

/// Leaves out a URL that may have a password or a token. The page has no login.
fn with_url(command: ShellCommand, flag: &str, url: &str) -> ShellCommand {
    if url.contains(['@', '?', '#']) {
        command.arg(flag).placeholder("URL")
    } else {
        command.flag(flag, url)
    }
}

fn with_file(command: ShellCommand, flag: &str, file: Option<&Path>) -> ShellCommand {
    with_flag(command, flag, file.map(Path::display))
}

/// Adds the flag once for each value.
fn with_flag(
    command: ShellCommand,
    flag: &str,
    values: impl IntoIterator<Item = impl Display>,
) -> ShellCommand {
    values.into_iter().fold(command, |command, value| command.flag(flag, value))
}
