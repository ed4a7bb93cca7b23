//! [`JoinSettings`]: the settings with which etcd joins its cluster as a new member.

use std::fmt;
use std::path::PathBuf;

use crate::topology::MemberName;

/// The settings with which the new member must start. `Display` tells a person what to do.
///
/// All other settings of etcd stay as they are. etcd ignores `initial-cluster` once it has data, so
/// nothing needs to be changed back.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinSettings {
    /// The member's name.
    pub member: MemberName,
    /// The names and peer URLs of all members, including the new member.
    pub members: Vec<(MemberName, String)>,
    /// The data that were just set aside. Delete them when the cluster is healthy.
    pub old_data: Vec<PathBuf>,
}

impl JoinSettings {
    /// Returns the settings as flags of etcd, such as `--initial-cluster-state=existing`.
    #[must_use]
    pub fn flags(&self) -> Vec<String> {
        self.values().iter().map(|(name, value)| format!("--{name}={value}")).collect()
    }

    fn values(&self) -> [(&'static str, String); 4] {
        let own = self.members.iter().filter(|(name, _)| *name == self.member);
        let own: Vec<_> = own.map(|(_, url)| url.as_str()).collect();
        let all: Vec<_> = self.members.iter().map(|(name, url)| format!("{name}={url}")).collect();
        [
            ("name", self.member.to_string()),
            ("initial-advertise-peer-urls", own.join(",")),
            ("initial-cluster", all.join(",")),
            ("initial-cluster-state", "existing".to_owned()),
        ]
    }
}

impl fmt::Display for JoinSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for path in &self.old_data {
            writeln!(f, "old data: {}; delete them when the cluster is healthy", path.display())?;
        }
        writeln!(f, "Now start etcd on this host, with these flags instead of their old values:")?;
        for flag in self.flags() {
            writeln!(f, "  {}", flag.escape_debug())?;
        }
        writeln!(
            f,
            "With kubeadm, edit etcd.yaml, and move that file back into /etc/kubernetes/manifests."
        )?;
        writeln!(f, "If a systemd unit has variables instead of flags, set these variables:")?;
        for (name, value) in self.values() {
            let name = name.to_uppercase().replace('-', "_");
            writeln!(f, "  ETCD_{name}={}", value.escape_debug())?;
        }
        write!(f, "Waiting for {} to start. Keep this command running.", self.member)
    }
}
