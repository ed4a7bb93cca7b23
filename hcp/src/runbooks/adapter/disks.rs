//! Measures the volumes of the members that run.

use futures_util::future::join_all;

use super::connection::Connection;
use super::exec::Container;
use crate::runbooks::error::Fault;
use crate::runbooks::view::workloads::{Disk, ETCD};

/// Prints the free space, and then the size of each directory that a restore has left, in bytes.
const MEASURE: &str = r#"data=${ETCD_DATA_DIR:-/var/lib/data}
df -B1 --output=avail "$data" | tail -n 1
du -sB1 "$data".before-* "$data".restored-* 2>/dev/null | cut -f 1"#;

/// Leaves out the members that cannot be asked. The size of their claims must do.
pub(super) async fn measure(at: Connection<'_>) -> Result<Vec<Disk>, Fault> {
    let client = at.etcd().await?;
    let members: Vec<_> = client
        .topology()
        .members()
        .iter()
        .map(|member| of_member(at, member.name.to_string()))
        .collect();
    Ok(join_all(members).await.into_iter().flatten().collect())
}

async fn of_member(at: Connection<'_>, member: String) -> Option<Disk> {
    let output = Container { at, pod: &member, name: ETCD }.ask(MEASURE).await.ok()?;
    let mut numbers = output.split_whitespace().map_while(|number| number.parse::<u64>().ok());
    Some(Disk { free: numbers.next()?, left_over: numbers.sum(), member })
}
