//! Makes a backup of one member, which needs no quorum.

use hcp_etcd::backup::{Backup, ImportOptions};
use hcp_etcd::recovery::{ClusterApi as _, Depth};
use hcp_etcd::{Clock as _, SystemClock};

use super::connection::Connection;
use super::reader;
use crate::runbooks::data::effect::joined;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::survivors::MemberData;

pub(crate) async fn back_up(connection: Connection<'_>, member: &str) -> Result<Backup, Fault> {
    let client = connection.etcd().await?;
    let members = client.observe(Depth::Status).await.members;
    let unreadable = |cause| Refusal::MemberUnreadable { member: member.to_owned(), cause };
    let Some(found) = members.iter().find(|found| found.name.as_str() == member) else {
        return Err(unreadable(format!(
            "etcd has no member of that name; its members are {}",
            joined(members.iter().map(|found| &found.name))
        ))
        .into());
    };
    let scratch = connection.shared.store.scratch()?;
    let file = scratch.path().join("survivor.db");
    let mut options = ImportOptions::default();
    options.member = Some(found.name.clone());
    options.time = Some(SystemClock.now());
    if let Ok(status) = &found.status {
        if status.revision <= 1 {
            return Err(unreadable("its database is empty".to_owned()).into());
        }
        options.cluster_id = Some(status.cluster_id);
        options.etcd_version = Some(status.version.clone());
        client.snapshot(&found.name, status.cluster_id, &file).await.map_err(Fault::etcd)?;
    } else if let MemberData::Unreadable { cause } =
        reader::read(connection, member, Some(&file)).await?
    {
        return Err(unreadable(cause).into());
    }
    Ok(connection.shared.store.import(&connection.cluster_name(), &file, &options).await?)
}
