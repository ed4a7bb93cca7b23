//! Writes sizes for people.

/// Formats bytes in decimal units, as `etcdctl` does.
#[expect(clippy::cast_precision_loss, reason = "two digits are shown")]
pub fn bytes(size: u64) -> String {
    match size {
        0..1_000 => format!("{size} B"),
        1_000..1_000_000 => format!("{:.0} kB", size as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.1} MB", size as f64 / 1e6),
        _ => format!("{:.1} GB", size as f64 / 1e9),
    }
}
