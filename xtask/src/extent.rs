//! [`Extent`]: how much `cargo xtask test` runs.

/// The size of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Extent {
    /// The tests without Kubernetes, for each edit.
    Short,
    /// The tests of CI that [`Self::Short`] lacks.
    Rest,
    /// Both parts of CI. `--only` and `--changed` select from these tests.
    Ci,
    /// Also the long repeats.
    All,
}

impl Extent {
    /// The variable that tells the tests about this extent.
    pub(crate) const fn variable(self) -> Option<&'static str> {
        match self {
            Self::Short => Some("HCP_TEST_SHORT"),
            Self::Rest | Self::Ci => None,
            Self::All => Some("HCP_TEST_ALL"),
        }
    }
}
