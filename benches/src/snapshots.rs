//! The database and the measure of memory that the benchmarks of snapshots share.

use std::error::Error;
use std::fs;

const VALUES: &[u8] = b"abcdefghijklmnopqrstuvwxyz";

/// Writes objects of 500 bytes to 8 KB, as an API server does.
///
/// # Errors
/// The error of a refused write.
pub async fn fill_etcd(
    mut etcd: etcd_client::Client,
    megabytes: std::ops::Range<usize>,
) -> Result<(), etcd_client::Error> {
    for megabyte in megabytes {
        let (mut puts, mut bytes) = (Vec::new(), 0);
        while bytes < 1_000_000 {
            let (number, size) = (puts.len(), 500 + puts.len() * 2_741 % 7_500);
            let types = ["pods", "secrets", "configmaps", "events", "leases"];
            let key = format!("/registry/{}/ns-{megabyte}/{number}", types[number % types.len()]);
            puts.push(etcd_client::TxnOp::put(
                key,
                vec![VALUES[number % VALUES.len()]; size],
                None,
            ));
            bytes += size;
        }
        for puts in puts.chunks(100) {
            etcd.txn(etcd_client::Txn::new().and_then(puts)).await?;
        }
    }
    Ok(())
}

/// Returns the peak memory of this process.
///
/// # Errors
/// Fails on systems without `/proc`.
pub fn peak_kib() -> Result<u64, Box<dyn Error + Send + Sync>> {
    let status = fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    Ok(line.and_then(|line| line.split_whitespace().next()).ok_or("no VmHWM")?.parse()?)
}
