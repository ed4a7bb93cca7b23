//! The answers of etcd.

use hcp_core::jiff::Timestamp;
use hcp_etcd::health::MemberObservation;
use hcp_etcd::{ClusterId, Diagnosis, History};

/// The state of an etcd. The default is one that does not serve.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Health {
    /// The revision, or `None` if etcd does not serve.
    pub(crate) revision: Option<u64>,
    pub(crate) has_alarm: bool,
    /// The number of healthy members that vote.
    pub(crate) healthy: i32,
}

/// The result of one probe of all members.
#[derive(Clone, Debug, Default)]
pub(crate) struct Etcd {
    pub(crate) health: Health,
    pub(crate) members: Vec<Member>,
    /// `true` if all members have been asked for their hashes, and these are equal.
    pub(crate) stores_agree: bool,
    /// The diagnosis for people.
    pub(crate) table: String,
}

/// A member, with its status or the reason why it gave none.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) name: String,
    pub(crate) status: Result<MemberStatus, String>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct MemberStatus {
    pub(crate) cluster_id: ClusterId,
    pub(crate) revision: u64,
    /// The size of the database, in bytes.
    pub(crate) db_size: u64,
}

/// The Secrets with the certificates of etcd. That of the clients shows a lost signer, so it is renewed last.
pub(crate) const CERTIFICATES: [&str; 3] = ["etcd-peer-tls", "etcd-server-tls", "etcd-client-tls"];

/// The state of the [`CERTIFICATES`].
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Certificates {
    /// `true` if the present CA has not signed the certificate of the clients.
    pub(crate) have_lost_signer: bool,
    /// The time at which the newest Secret was created, or `None` if a Secret is missing.
    pub(crate) created: Option<Timestamp>,
}

/// The notes of the automatic repairs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Repairs {
    /// The reason for which they are forbidden.
    pub(crate) hands_off: Option<String>,
    pub(crate) history: History,
}

impl Etcd {
    pub(crate) fn read(members: &[MemberObservation], diagnosis: &Diagnosis) -> Self {
        let members = members.iter().map(|member| Member {
            name: member.name.to_string(),
            status: match &member.status {
                Ok(status) => Ok(MemberStatus {
                    cluster_id: status.cluster_id,
                    revision: status.revision,
                    db_size: status.db_size,
                }),
                Err(error) => Err(error.to_string()),
            },
        });
        let health = Health {
            revision: diagnosis.position.map(|read| read.position.revision),
            has_alarm: !diagnosis.alarms.is_empty(),
            healthy: diagnosis
                .members
                .iter()
                .map(|member| i32::from(member.is_healthy_voter()))
                .sum(),
        };
        Self {
            health,
            members: members.collect(),
            stores_agree: diagnosis.all_stores_agree(),
            table: diagnosis.to_string(),
        }
    }
}
