//! [`Revision`]: the parts of a name such as `4.16.2-5a6bc361-34f27db3`.

use hcp_core::version::ReleaseVersion;

/// The name of a template: its release if that is known, a hash of the nodes' configuration, and one of the machines' settings.
#[derive(Clone, Copy)]
pub(in crate::kube) struct Revision<'a>(pub(in crate::kube) &'a str);

impl<'a> Revision<'a> {
    /// Returns the release, without a suffix such as `-rc.1`.
    pub(in crate::kube) fn release(self) -> Option<ReleaseVersion> {
        self.0.split('-').next()?.parse().ok()
    }

    pub(in crate::kube) fn config_hash(self) -> Option<&'a str> {
        self.0.rsplit('-').nth(1)
    }

    pub(in crate::kube) fn machine_hash(self) -> &'a str {
        self.0.rsplit_once('-').map_or("", |(_, hash)| hash)
    }

    /// Returns the part that an update in place changes: the release and the hash of the configuration.
    pub(in crate::kube) fn node_part(self) -> &'a str {
        self.0.rsplit_once('-').map_or(self.0, |(node_part, _)| node_part)
    }

    /// Returns the revision of the same machine with another [`Self::node_part`].
    pub(in crate::kube) fn with_node_part(self, node_part: &str) -> String {
        format!("{node_part}-{}", self.machine_hash())
    }
}

/// Returns `true` if a name consists of a release and a hash, as a [`Revision::node_part`] does.
pub(in crate::kube) fn is_node_part(name: &str) -> bool {
    let release = name.rsplit_once('-').map_or(name, |(release, _)| release);
    release.parse::<ReleaseVersion>().is_ok()
}
