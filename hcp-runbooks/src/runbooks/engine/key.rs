//! [`Key`]: the record that makes a run happen once, in format 1.
//!
//! The journal goes at the end of a run, and its namespace may go too. So each key has a Lease of its
//! own beside the `HostedCluster`. It is written before the first step, and gets the result before
//! the journal goes. Nothing owns it: a key must stay used after the cluster was deleted or moved.

use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;
use kube::api::{Api, PostParams};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tokio::time::Instant;

use super::journal::Claim;
use super::journal::record::Stored;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::timing::ATTEMPT_TIMEOUT;

const FORMAT: u32 = 1;
/// The annotation with the record.
const RECORD: &str = "hcp/once";
/// The label with the name of the `HostedCluster`.
const CLUSTER: &str = "hcp/once-of";
const MAX_BYTES: usize = 253;

/// A key for one runbook on one cluster.
pub(crate) struct Key<'a> {
    connections: &'a Connections,
    runbook: &'static str,
    text: &'a str,
}

/// The fate of a key.
pub(crate) enum Use {
    /// No run has had the key. Another key may have an unfinished run.
    Unused {
        unfinished: Option<String>,
    },
    Running,
    Ended(Box<RunResult>),
}

#[derive(Serialize, Deserialize)]
struct Record {
    format: u32,
    runbook: String,
    key: String,
    run: String,
    begun: Timestamp,
    result: Option<RunResult>,
}

impl<'a> Key<'a> {
    pub(crate) fn new<S: Stored>(
        connections: &'a Connections,
        text: &'a str,
    ) -> Result<Self, Refusal> {
        // An empty key is usually a missing UID, which all callers would share.
        if text.trim().is_empty() || text.len() > MAX_BYTES {
            return Err(Refusal::BadKey);
        }
        Ok(Self { connections, runbook: S::RUNBOOK, text })
    }

    /// Finds out what has become of the key. Refuses if its run has ended without a result.
    pub(crate) async fn find<S: Stored>(&self, claim: &Claim) -> Result<Use, Fault> {
        // A run writes its journal, the record and the result in this order. So a record that is
        // read before the journal belongs to a run that has the journal, or has ended.
        let Some((_, record)) = self.read().await? else {
            let unfinished = claim.unfinished::<S>().await?.and_then(|entry| entry.key);
            let is_ours = unfinished.as_deref() == Some(self.text);
            return Ok(if is_ours { Use::Running } else { Use::Unused { unfinished } });
        };
        match claim.unfinished::<S>().await {
            Ok(Some(entry))
                if entry.key.as_deref() == Some(self.text) && entry.state.run() == record.run =>
            {
                return Ok(Use::Running);
            }
            // The permission to read the journal may have gone with its namespace.
            Err(Fault::Failed(error, _)) if record.result.is_some() && error.is_forbidden() => {}
            Err(fault @ (Fault::Failed(..) | Fault::Waiting(_))) => return Err(fault),
            Err(Fault::Refused(refusals))
                if record.result.is_none() && refusals == [Refusal::OtherFormat] =>
            {
                return Err(Fault::Refused(refusals));
            }
            Ok(_) | Err(_) => {}
        }
        let result = match record.result {
            None => self.result().await?,
            known => known,
        };
        result.map(Box::new).map(Use::Ended).ok_or_else(|| {
            let key = self.text.to_owned();
            Refusal::ResultUnknown { key, lease: self.place(), begun: record.begun }.into()
        })
    }

    /// Returns the result, if the run of this key has ended.
    pub(crate) async fn result(&self) -> Result<Option<RunResult>, Fault> {
        Ok(self.read().await?.and_then(|(_, record)| record.result))
    }

    /// Notes that the key belongs to this run, and its result once it has one. Returns `false` if
    /// another run has used the key.
    pub(crate) async fn record(
        &self,
        run: &str,
        result: Option<&RunResult>,
    ) -> Result<bool, Fault> {
        let begun = Instant::now();
        loop {
            match self.try_record(run, result).await {
                Err(Fault::Failed(error, _))
                    if error.is_retryable() && begun.elapsed() < ATTEMPT_TIMEOUT =>
                {
                    self.connections.process.rest().await;
                }
                recorded => return recorded,
            }
        }
    }

    async fn try_record(&self, run: &str, result: Option<&RunResult>) -> Result<bool, Fault> {
        let (mut lease, mut record) = match self.read().await? {
            Some((_, record)) if record.run != run => return Ok(false),
            Some(_) if result.is_none() => return Ok(true),
            Some(found) => found,
            None => self.first_record(run),
        };
        record.result = result.cloned();
        let failed = || Fault::api(format!("write Lease {}", self.place()));
        let text = serde_json::to_string(&record).map_err(kube::Error::SerdeError);
        lease.annotations_mut().insert(RECORD.to_owned(), text.map_err(failed())?);
        let parameters = PostParams::default();
        let written = match lease.resource_version() {
            Some(_) => self.leases().replace(&self.name(), &parameters, &lease).await,
            None => self.leases().create(&parameters, &lease).await,
        };
        written.map(|_| true).map_err(failed())
    }

    fn first_record(&self, run: &str) -> (Lease, Record) {
        let mut lease = Lease::default();
        lease.metadata.name = Some(self.name());
        let cluster = self.connections.location.target.name.clone();
        lease.labels_mut().insert(CLUSTER.to_owned(), cluster);
        let record = Record {
            format: FORMAT,
            runbook: self.runbook.to_owned(),
            key: self.text.to_owned(),
            run: run.to_owned(),
            begun: SystemClock.now(),
            result: None,
        };
        (lease, record)
    }

    async fn read(&self) -> Result<Option<(Lease, Record)>, Fault> {
        let found = self.leases().get_opt(&self.name()).await;
        let found = found.map_err(Fault::api(format!("read Lease {}", self.place())))?;
        let Some(lease) = found else { return Ok(None) };
        let text = lease.annotations().get(RECORD);
        let record = text.and_then(|text| serde_json::from_str::<Record>(text).ok());
        let record = record.filter(|record| record.format == FORMAT);
        let record = record.ok_or_else(|| Refusal::KeyUnreadable { lease: self.place() })?;
        Ok(Some((lease, record)))
    }

    fn leases(&self) -> Api<Lease> {
        let namespace = &self.connections.location.target.namespace;
        Api::namespaced(self.connections.home_client().clone(), namespace)
    }

    /// Returns the name of the Lease. It must never change, or a used key would look new.
    fn name(&self) -> String {
        let cluster = &self.connections.location.target.name;
        let hash = Sha256::digest(format!("{}\n{cluster}\n{}", self.runbook, self.text));
        let first = hash.iter().take(16).fold(0, |number, byte| (number << 8) | u128::from(*byte));
        format!("hcp-once-{first:032x}")
    }

    fn place(&self) -> String {
        format!("{}/{}", self.connections.location.target.namespace, self.name())
    }
}
