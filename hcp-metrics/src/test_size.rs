//! The number of cases in slow property tests.

use proptest::prelude::ProptestConfig;

/// Runs all `cases` if `HCP_TEST_ALL` is set, and a twentieth of them otherwise.
pub(crate) fn sized(cases: u32) -> ProptestConfig {
    ProptestConfig::with_cases(hcp_testkit::repeats(cases / 20, cases))
}
