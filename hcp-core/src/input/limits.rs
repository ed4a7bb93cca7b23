//! The limits on input. They lie above a fleet of 10,000 clusters.

/// The most bytes that [`Input::read`](super::Input::read) takes from all files together: 1 GiB.
pub const MAX_BYTES: u64 = 1 << 30;

/// The most lists and maps inside each other.
pub const MAX_DEPTH: usize = 128;

/// The most keys and values in one document.
pub const MAX_VALUES: usize = 50_000_000;

/// The bytes that a key or a value counts as, in addition to its text.
pub(super) const VALUE_BYTES: usize = 32;

/// Returns the most bytes that all aliases in a file of this size may stand for.
pub(super) fn alias_bytes(file: usize) -> usize {
    file.saturating_mul(100).clamp(1 << 20, 256 << 20)
}
