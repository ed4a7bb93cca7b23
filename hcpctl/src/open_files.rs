//! The limit on open files. Each member of etcd needs a connection, and shells allow as few as 256.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The highest limit that every macOS accepts, although it reports no maximum.
const OPEN_MAX: u64 = 10_240;

/// Raises the soft limit to the hard one.
pub(crate) fn raise_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let current = current.map(|current| current.max(maximum.unwrap_or(OPEN_MAX)));
    // If this fails and files run out, the probes say so.
    let _ = setrlimit(Resource::Nofile, Rlimit { current, maximum });
}
