//! [`Sides`]: the two places between which a cluster is copied.

use crate::runbooks::data::decision::Site;

/// The sides of a move, or the archive and the destination of a recovery.
#[derive(Clone, Copy)]
pub(crate) struct Sides<'a> {
    pub(crate) source: Site<'a>,
    pub(crate) destination: Site<'a>,
    pub(crate) run: &'a str,
    pub(crate) is_undo: bool,
}

impl<'a> Sides<'a> {
    /// Returns the side that keeps the cluster.
    pub(crate) const fn staying(self) -> Site<'a> {
        if self.is_undo { self.source } else { self.destination }
    }

    /// Returns the side that the cluster leaves.
    pub(crate) const fn leaving(self) -> Site<'a> {
        if self.is_undo { self.destination } else { self.source }
    }
}
