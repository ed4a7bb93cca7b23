//! A container: a process that sees the files of its pod.

use std::net::Ipv4Addr;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Container as Spec, Pod};
use kube::ResourceExt;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::node::{Node, now};
use super::server::Logs;
use crate::TestkitError;
use crate::server_process::ServerProcess;

/// The backoff of a kubelet, ten times shorter. The first restart comes at once.
const FIRST_BACKOFF: Duration = Duration::from_secs(1);
const LONGEST_BACKOFF: Duration = Duration::from_secs(30);
/// A run of this length ends a series of failures.
const STABLE_AFTER: Duration = Duration::from_secs(60);
/// The most that a termination message takes from the end of the log, in bytes.
const MESSAGE_LENGTH: usize = 2048;

/// Mounts the volumes and replaces `/etc`, then becomes the container's command. The arguments are the text of
/// `/etc/hosts`, pairs of a directory and its mount path, `--`, and the command.
const ENTER: &str = r#"
mount -t tmpfs tmpfs /etc
printf %s "$1" > /etc/hosts
shift
while [ "$1" != -- ]; do
  mkdir -p "$2"
  mount --bind "$1" "$2"
  shift 2
done
shift
exec "$@"
"#;

/// A container of a pod, over all its restarts.
#[derive(Debug, Default)]
pub(super) struct Container {
    process: Option<ServerProcess>,
    started: Option<(Timestamp, Instant)>,
    logs: Option<Logs>,
    starts: u32,
    failures: u32,
    /// The time before which it must not be started again.
    due: Option<Instant>,
    /// The `terminated` state of the last run.
    last_exit: Option<Value>,
}

/// The pod, node and volumes that a container's process needs.
#[derive(Debug)]
pub(super) struct Surroundings<'a> {
    pub(super) node: &'a Node,
    pub(super) pod: &'a Pod,
    pub(super) address: Ipv4Addr,
    /// The directory of each volume of the pod.
    pub(super) volumes: &'a [(String, PathBuf)],
    pub(super) hosts: String,
}

impl Container {
    pub(super) const fn is_running(&self) -> bool {
        self.process.is_some()
    }

    pub(super) const fn has_started(&self) -> bool {
        self.starts > 0
    }

    /// Returns `true` if the last run ended with success.
    pub(super) fn has_succeeded(&self) -> bool {
        !self.is_running() && self.last_exit.as_ref().is_some_and(|exit| exit["exitCode"] == 0)
    }

    pub(super) fn has_failed(&self) -> bool {
        self.has_started() && !self.is_running() && !self.has_succeeded()
    }

    /// Returns `true` if the container does not run and has waited long enough after its last failure.
    pub(super) fn is_due(&self) -> bool {
        !self.is_running() && self.due.is_none_or(|due| due <= Instant::now())
    }

    pub(super) fn start(
        &mut self,
        spec: &Spec,
        around: &Surroundings<'_>,
        fail: bool,
    ) -> Result<(), TestkitError> {
        let uid = around.pod.uid().unwrap_or_default();
        let dir = around.node.dir.join("pods").join(uid).join(&spec.name);
        std::fs::create_dir_all(&dir).map_err(TestkitError::io("make a directory", &dir))?;
        let mut command = around.command(spec);
        // Tests have little processor time, and no power failures.
        command.envs([("GOMAXPROCS", "1"), ("GOGC", "400"), ("ETCD_UNSAFE_NO_FSYNC", "true")]);
        if fail {
            command.env("ETCD_CERT_FILE", "/etc/etcd/tls/server/missing.crt");
        }
        let process = self.process.insert(ServerProcess::start("etcd", command, &dir)?).id();
        self.started = Some((now(), Instant::now()));
        self.starts += 1;
        let Surroundings { node, pod, address, .. } = around;
        self.logs = Some(Logs::publish(
            &node.dir,
            pod,
            *address,
            &spec.name,
            process,
            &dir.join("etcd.log"),
        )?);
        Ok(())
    }

    /// Records how the process ended, if it has.
    pub(super) fn look(&mut self) -> Result<(), TestkitError> {
        let (Some(process), Some((started, since))) = (&mut self.process, self.started) else {
            return Ok(());
        };
        let Some(status) = process.exit_status()? else { return Ok(()) };
        let log = process.log()?;
        self.logs.iter().try_for_each(|logs| logs.keep_previous(&log))?;
        self.process = None;
        self.last_exit = Some(json!({
            "exitCode": exit_code(status),
            "reason": if status.success() { "Completed" } else { "Error" },
            "message": if status.success() { "" } else { end_of(&log) },
            "startedAt": started,
            "finishedAt": now(),
        }));
        self.failures = if since.elapsed() < STABLE_AFTER { self.failures + 1 } else { 1 };
        self.due = Some(Instant::now() + backoff(self.failures));
        Ok(())
    }

    /// Asks the process to end.
    pub(super) fn terminate(&self) -> Result<(), TestkitError> {
        self.process.as_ref().map_or(Ok(()), ServerProcess::terminate)
    }

    /// Kills the process.
    pub(super) fn kill(&mut self) -> Result<(), TestkitError> {
        let killed = self.process.as_mut().map_or(Ok(()), ServerProcess::kill);
        killed.map_err(TestkitError::io("kill", "etcd".as_ref()))
    }

    /// Returns the container's status as the API shows it.
    pub(super) fn status(&self, spec: &Spec, pod: &Pod, ready: bool) -> Value {
        let waiting = |reason: &str, message: String| json!({ "waiting": { "reason": reason, "message": message } });
        let has_ended = self.has_succeeded() || runs_once(pod);
        let pod = pod.name_any();
        let mut last_exit = self.last_exit.clone();
        // Only the other policy gives the end of the log as the message. HyperShift sets it from 4.19 on.
        if spec.termination_message_policy.as_deref() == Some("File")
            && let Some(Value::Object(exit)) = &mut last_exit
        {
            exit.remove("message");
        }
        let state = match (&self.process, self.started, &last_exit) {
            (Some(_), Some((started, _)), _) => json!({ "running": { "startedAt": started } }),
            (_, _, Some(exit)) if has_ended => json!({ "terminated": exit }),
            (_, _, Some(_)) => {
                let backoff = backoff(self.failures).as_secs();
                let name = &spec.name;
                let message =
                    format!("back-off {backoff}s restarting failed container={name} pod={pod}");
                waiting("CrashLoopBackOff", message)
            }
            _ => waiting("PodInitializing", String::new()),
        };
        let last = last_exit.as_ref().filter(|_| !has_ended);
        let process = self.process.as_ref().map(|process| format!("process://{}", process.id()));
        json!({
            "name": spec.name,
            "image": spec.image,
            "imageID": "",
            "containerID": process,
            "ready": ready,
            "started": self.is_running(),
            "restartCount": self.starts.saturating_sub(1),
            "state": state,
            "lastState": last.map_or_else(|| json!({}), |exit| json!({ "terminated": exit })),
        })
    }
}

impl Surroundings<'_> {
    fn command(&self, spec: &Spec) -> Command {
        let variables = self.variables(spec);
        // `unshare` gives the process its own view of the file system, without the rights of root.
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-root-user", "--mount", "sh", "-ec", ENTER, "sh"]);
        command.arg(&self.hosts);
        for mount in spec.volume_mounts.iter().flatten() {
            let volume = self.volumes.iter().find(|(name, _)| *name == mount.name);
            command.args(volume.map(|(_, directory)| directory)).arg(&mount.mount_path);
        }
        command.arg("--");
        let words = spec.command.iter().chain(&spec.args).flatten();
        command.args(words.map(|word| expand(word, &variables)));
        command.env_clear().envs(variables);
        command
    }

    /// Returns the environment. A variable may use those before it.
    fn variables(&self, spec: &Spec) -> Vec<(String, String)> {
        let mut variables = vec![
            ("PATH".to_owned(), self.node.path()),
            ("HOSTNAME".to_owned(), self.pod.name_any()),
            // The kubelet's server recognises a process by this ending. A pod may replace `HOSTNAME`.
            ("POD_HOSTNAME".to_owned(), self.pod.name_any()),
        ];
        for variable in spec.env.iter().flatten() {
            let source = variable.value_from.as_ref().and_then(|source| source.field_ref.as_ref());
            let value = match source.map(|field| field.field_path.as_str()) {
                Some("metadata.name") => self.pod.name_any(),
                Some("metadata.namespace") => self.node.namespace.clone(),
                Some("status.podIP") => self.address.to_string(),
                _ => expand(variable.value.as_deref().unwrap_or_default(), &variables),
            };
            variables.retain(|(name, _)| *name != variable.name);
            variables.push((variable.name.clone(), value));
        }
        variables
    }
}

/// Replaces `$(NAME)` by the value of that variable. Other text in `$()` is left for the shell.
fn expand(text: &str, variables: &[(String, String)]) -> String {
    let replace =
        |text: String, (name, value): &(String, String)| text.replace(&format!("$({name})"), value);
    variables.iter().fold(text.to_owned(), replace)
}

/// Returns `true` if the containers of the pod are not started again.
pub(super) fn runs_once(pod: &Pod) -> bool {
    pod.spec.as_ref().is_some_and(|spec| spec.restart_policy.as_deref() == Some("Never"))
}

fn backoff(failures: u32) -> Duration {
    match failures {
        0 | 1 => Duration::ZERO,
        more => FIRST_BACKOFF.saturating_mul(1 << (more - 2).min(5)).min(LONGEST_BACKOFF),
    }
}

/// Returns the exit code that a container runtime reports.
fn exit_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or_else(|| 128 + status.signal().unwrap_or_default())
}

fn end_of(log: &str) -> &str {
    let from = log.len().saturating_sub(MESSAGE_LENGTH);
    let start = (from..=log.len()).find(|at| log.is_char_boundary(*at));
    &log[start.unwrap_or_default()..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_expanded_and_shell_commands_are_not() {
        let variables = [("A".to_owned(), "1".to_owned())];
        assert_eq!(expand("$(A) $(cat /state) $(B)", &variables), "1 $(cat /state) $(B)");
    }

    #[test]
    fn restarts_back_off() {
        let seconds = [1, 2, 3, 4, 7, 100].map(|failures| backoff(failures).as_secs());
        assert_eq!(seconds, [0, 1, 2, 4, 30, 30]);
    }
}
