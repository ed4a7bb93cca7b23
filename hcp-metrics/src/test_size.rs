//! The number of cases in slow property tests.

use proptest::prelude::ProptestConfig;

/// Runs all `cases` if `HCP_TEST_ALL` is set, and a twentieth of them otherwise.
pub(crate) fn sized(cases: u32) -> ProptestConfig {
    let is_full_run = std::env::var_os("HCP_TEST_ALL").is_some();
    ProptestConfig::with_cases(if is_full_run { cases } else { cases / 20 })
}
