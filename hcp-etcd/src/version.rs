//! The versions of etcd and its tools.

/// The newest minor version that the tests run. Raise it only if the test `data_directory` passes with that version.
pub(crate) const NEWEST_MINOR: [u32; 2] = [3, 7];

/// Parses the numbers of a version such as `3.5.30` or `3.6.0-rc.1`.
pub(crate) fn parse(version: &str) -> Option<[u32; 3]> {
    let numbers = version.trim().split(['-', '+']).next()?;
    let mut numbers = numbers.split('.').map(|number| number.parse().ok());
    let version = [numbers.next()??, numbers.next()??, numbers.next()??];
    numbers.next().is_none().then_some(version)
}
