//! [`Extent`]: how much `cargo xtask test` runs.

/// The size of a run. Each one contains those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Extent {
    /// The tests without servers.
    Quick,
    /// What CI runs.
    Default,
    /// Also the long repeats.
    All,
}

impl Extent {
    /// The variable that tells the tests about this extent.
    pub(crate) const fn variable(self) -> Option<&'static str> {
        match self {
            Self::Quick => Some("HCP_TEST_QUICK"),
            Self::Default => None,
            Self::All => Some("HCP_TEST_ALL"),
        }
    }
}
