//! The extent of a test run. `cargo xtask test` sets `HCP_TEST_ALL` for `--all`.

/// Returns `true` if `HCP_TEST_ALL` asks for the long repeats.
#[must_use]
pub fn is_full_run() -> bool {
    std::env::var_os("HCP_TEST_ALL").is_some()
}

/// Chooses a number of seeds or cases: `full` in a [full run](is_full_run), and `default` otherwise.
pub fn repeats<T>(default: T, full: T) -> T {
    if is_full_run() { full } else { default }
}
