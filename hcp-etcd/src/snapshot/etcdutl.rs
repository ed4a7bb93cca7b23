//! Runs `etcdutl`, which writes the data of a restored member.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::version::parse;

use super::restore_error::RestoreError;
use super::restore_member::RestoreMember;

/// The default for the path of the program.
pub(crate) const ON_PATH: &str = "etcdutl";
/// The oldest version that can raise the revision.
const OLDEST: [u32; 3] = [3, 5, 10];

/// A program `etcdutl` that is new enough.
pub(crate) struct Etcdutl {
    path: PathBuf,
    version: [u32; 3],
    process_group: Option<i32>,
}

impl Etcdutl {
    /// Checks the version of the program.
    pub(crate) fn find(path: &Path, process_group: Option<i32>) -> Result<Self, RestoreError> {
        let mut etcdutl = Self { path: path.to_owned(), version: [0; 3], process_group };
        let output = etcdutl.run(["version"])?;
        let text = String::from_utf8_lossy(&output.stdout);
        let version = text.lines().find_map(|line| line.strip_prefix("etcdutl version:"));
        match version.and_then(parse) {
            Some(version) if version >= OLDEST => etcdutl.version = version,
            found => {
                let found = found.map(|[a, b, c]| format!("{a}.{b}.{c}"));
                let found = found.as_deref().unwrap_or("unknown");
                let problem = format!("its version is {found}; use 3.5.10 or newer");
                return Err(etcdutl.error(problem));
            }
        }
        Ok(etcdutl)
    }

    /// Fails if this version of etcd is newer than the program.
    pub(crate) fn check_reads(&self, text: &str) -> Result<(), RestoreError> {
        let [major, minor, _] = self.version;
        match parse(text) {
            Some([newer, than, _]) if (newer, than) > (major, minor) => Err(self.error(format!(
                "version {major}.{minor} is older than the etcd cluster that the snapshot was taken \
                 from, which ran {text}; use the etcdutl of that etcd version"
            ))),
            _ => Ok(()),
        }
    }

    /// Writes the data directory of a member into `target`, which must not exist.
    pub(super) fn restore(
        &self,
        snapshot: &Path,
        members: &[RestoreMember],
        member: &RestoreMember,
        token: &str,
        bump: u64,
        target: &Path,
    ) -> Result<(), RestoreError> {
        let cluster = members.iter().map(|it| format!("{}={}", it.name, it.peer_url));
        let cluster = cluster.collect::<Vec<_>>().join(",");
        let flags = [
            format!("--name={}", member.name),
            format!("--initial-advertise-peer-urls={}", member.peer_url),
            format!("--initial-cluster={cluster}"),
            format!("--initial-cluster-token={token}"),
            format!("--bump-revision={bump}"),
            "--mark-compacted".to_owned(),
        ];
        let mut args = vec!["snapshot".as_ref(), "restore".as_ref(), "--data-dir".as_ref()];
        args.push(target.as_os_str());
        args.extend(flags.iter().map(OsStr::new));
        args.extend(["--".as_ref(), snapshot.as_os_str()]);
        self.run(args).map(drop)
    }

    fn run(
        &self,
        args: impl IntoIterator<Item = impl AsRef<OsStr>>,
    ) -> Result<Output, RestoreError> {
        let mut command = Command::new(&self.path);
        if let Some(group) = self.process_group {
            command.process_group(group);
        }
        let output = command.args(args).stdin(Stdio::null()).output();
        let output = output.map_err(|error| RestoreError::Etcdutl {
            path: self.path.clone(),
            problem: format!(
                "{error}; install the etcdutl of your etcd's version, or give its path"
            ),
            is_missing: true,
        })?;
        if output.status.success() {
            return Ok(output);
        }
        let said = String::from_utf8_lossy(&output.stderr);
        let last = said.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("no message");
        Err(self.error(format!("failed with {}: {last}", output.status)))
    }

    fn error(&self, problem: String) -> RestoreError {
        RestoreError::Etcdutl { path: self.path.clone(), problem, is_missing: false }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_of_a_newer_etcd_are_refused() {
        let etcdutl = Etcdutl { path: "etcdutl".into(), version: [3, 5, 30], process_group: None };
        for (version, is_read) in [(None, true), (Some("3.5.0"), true), (Some("3.6.0"), false)] {
            assert_eq!(
                etcdutl.check_reads(version.unwrap_or_default()).is_ok(),
                is_read,
                "{version:?}"
            );
        }
    }

    #[test]
    fn versions_parse() {
        assert_eq!(parse(" 3.5.30"), Some([3, 5, 30]));
        assert_eq!(parse("3.6.0-rc.1+git"), Some([3, 6, 0]));
        assert_eq!((parse("3.6"), parse(""), parse("3.6.0.1")), (None, None, None));
    }
}
