//! The memory of `hcpctl etcd protect` after many backups.

use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use hcp_benches::Row;
use hcp_testkit::{EtcdCluster, eventually};
use tokio::process::Command;

use crate::{Failure, megabytes};

const BACKUPS: usize = 30;
/// A public key of `age`. Nobody needs its private key, because no backup is read.
const RECIPIENT: &str = "age1hfpwlxf2pxa3rj0a0a29rc48tc2dzhvkewv9a9km5me85fu8rpfsdm7xja";

/// Takes compressed and encrypted backups of 2 MB. A new role causes each of them, because the
/// shortest schedule would need half an hour.
pub(crate) async fn measure(hcpctl: &Path) -> Result<[Row; 2], Failure> {
    let cluster = EtcdCluster::builder().members(1).plaintext().start().await?;
    let mut etcd = cluster.client(0).await?;
    let mut random = fastrand::Rng::with_seed(1);
    for key in 0..100 {
        let value: String = (0..20_000).map(|_| random.alphanumeric()).collect();
        etcd.put(format!("key/{key}"), value, None).await?;
    }
    fs::write(cluster.dir().join("recipients"), RECIPIENT)?;
    let log = cluster.dir().join("protect.log");
    let line = format!(
        "etcd protect main --endpoints {} --store store --no-drills --period 200ms --compression \
         --recipients-file recipients --log info",
        cluster.declared(0).client_url
    );
    let mut command = Command::new(hcpctl.canonicalize()?);
    command.args(line.split_whitespace()).current_dir(cluster.dir()).env_clear();
    let child = command.stderr(File::create(&log)?).kill_on_drop(true).spawn()?;
    let pid = child.id().ok_or("the protector has ended")?;
    for count in 1..=BACKUPS {
        if count > 1 {
            etcd.role_add(format!("role-{count}")).await?;
        }
        let is_taken = async || {
            let taken = fs::read_to_string(&log).ok()?.matches("backup taken").count();
            (taken >= count).then_some(())
        };
        eventually("a backup", Duration::from_secs(60), is_taken).await?;
    }
    let resident = megabytes(pid, "VmRSS:")?;
    let anonymous = megabytes(pid, "RssAnon:")?;
    Ok([
        Row::within("hcpctl after 30 backups: resident memory", "MB", resident, 50.0),
        Row::within("hcpctl after 30 backups: the same without its code", "MB", anonymous, 20.0),
    ])
}
