//! The checks that read from API servers. They change nothing.
//!
//! [`cluster`] reads a cluster, its pools and the objects that they name, and puts the objects of a
//! [`change`] in their place. The judgements are the same as for files. [`hosted`] asks the hosted
//! cluster, and [`dashboards`] the whole management cluster.

mod arrival;
mod change;
mod cluster;
mod dashboards;
mod hosted;
mod read;

use hcp_core::ClusterName;
use hcp_core::input::InputError;

pub use cluster::ClusterCheck;
pub use dashboards::check_dashboards;

/// A check that could not begin. Objects that cannot be read later are in
/// [`Checks::unreadable`](super::Checks::unreadable).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CheckError {
    /// The management cluster has no such cluster.
    #[error(
        "there is no HostedCluster {0}; check the name, and that this is its management cluster"
    )]
    NoCluster(ClusterName),
    /// An object that the whole check depends on cannot be read.
    #[error("cannot read {what}")]
    Read {
        /// The kind and the name.
        what: String,
        /// The cause.
        #[source]
        cause: Box<kube::Error>,
    },
    /// The files of a change cannot be read, or have nothing for the cluster.
    #[error(transparent)]
    Change(#[from] InputError),
}

impl CheckError {
    fn of_reading(what: impl Into<String>) -> impl FnOnce(kube::Error) -> Self {
        let what = what.into();
        |cause| Self::Read { what, cause: Box::new(hcp_core::kube_error::redacted(cause)) }
    }
}

impl super::Checks {
    /// Names something that could not be read.
    fn not_checked(&mut self, what: &str, error: &(dyn std::error::Error + 'static)) {
        let cause = crate::causes::causes(error);
        let line = format!("not checked: {what}: {cause}");
        self.unreadable.push(hcp_core::Printable::new(&line).to_string());
    }
}
