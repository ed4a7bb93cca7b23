//! The decisions of a clean-up, which needs no journal.

pub(crate) mod decide;
