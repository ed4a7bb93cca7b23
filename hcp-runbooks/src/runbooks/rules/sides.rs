//! [`Sides`]: the two places between which a cluster is copied.

use crate::runbooks::data::decision::SideReader;

/// The sides of a move, or the archive and the destination of a recovery.
#[derive(Clone, Copy)]
pub(crate) struct Sides<'a> {
    pub(crate) source: SideReader<'a>,
    pub(crate) destination: SideReader<'a>,
    pub(crate) run: &'a str,
    pub(crate) is_undo: bool,
}

impl<'a> Sides<'a> {
    /// Returns the side that keeps the cluster.
    pub(crate) const fn staying(self) -> SideReader<'a> {
        if self.is_undo { self.source } else { self.destination }
    }

    /// Returns the side that the cluster leaves.
    pub(crate) const fn leaving(self) -> SideReader<'a> {
        if self.is_undo { self.destination } else { self.source }
    }
}
