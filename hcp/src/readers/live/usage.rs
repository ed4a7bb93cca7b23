//! Reads which kinds and namespaces fill an etcd.

use hcp_etcd::{Client, Report};

use crate::readers::Error;
use crate::status::EtcdUsage;
use crate::status::usage::Tally;

/// Reads all values from a member that serves. The leader is asked only if no other one does.
pub(crate) async fn read(members: &Client, report: &Report) -> Result<EtcdUsage, Error> {
    let leader = report.diagnosis.leader.as_ref();
    let serving = report.observation.members.iter().filter(|member| member.read.is_ok());
    let member = serving.min_by_key(|member| Some(&member.name) == leader);
    let (member, cluster) = member.zip(report.diagnosis.cluster_id).ok_or("no member serves")?;
    let mut tally = Tally::default();
    members.each_size(&member.name, cluster, |key, bytes| tally.add(key, bytes)).await?;
    Ok(tally.finish())
}
