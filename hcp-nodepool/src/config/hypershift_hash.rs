//! The hash in the names that `HyperShift` generates.

/// Returns the hash that `HyperShift` makes of these texts: FNV-1a with 32 bits, as eight hexadecimal digits.
///
/// The name of the Secret `user-data-<pool>-<hash>` comes from six texts: machine configuration, version, name of the pull
/// secret, name of the trust bundle, global configuration, and RHEL stream. HyperShift joins them without separators, so
/// different inputs may have equal hashes. Use [`config_hash`](crate::config_hash) for decisions.
///
/// ```
/// let parts = ["test config", "4.7.0", "pull-secret", "trust-bundle", "global config", ""];
/// assert_eq!(hcp_nodepool::hypershift_hash(&parts), "bb196408");
/// ```
#[must_use]
pub fn hypershift_hash(parts: &[&str]) -> String {
    let bytes = parts.iter().flat_map(|part| part.bytes());
    let hash = bytes
        .fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    format!("{hash:08x}")
}
