//! [`Extent`]: how much `cargo xtask test` runs.

/// The size of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Extent {
    /// The four primitives.
    Short,
    /// The tests of CI that [`Self::Short`] lacks.
    Rest,
    /// Both parts of CI. `--only` and `--changed` select from these tests.
    Ci,
    /// Also the long repeats.
    All,
}

/// The variable that asks xtask and the tests for [`Extent::All`].
pub(crate) const ALL_VARIABLE: &str = "HCP_TEST_ALL";
