//! [`Standby`]: a management cluster that could take over all clusters of a store.

mod check;
mod claims;
mod readiness;
mod recover;

use std::collections::BTreeSet;
use std::fmt;

use hcp_etcd::backup::BackupStore;
use kube::Client;

pub use self::readiness::{ClusterReadiness, Readiness, ReadinessState};
use crate::objects::Keys;
use crate::runbooks::data::options::RunOptions;

/// Disaster recovery for a fleet: checks that the clusters of a store would come back on this
/// management cluster, and recovers them when their own one is lost.
///
/// ```no_run
/// # use hcp_runbooks as hcp;
/// # async fn example(client: hcp::kube::Client, store: hcp::etcd::backup::BackupStore) -> Result<(), hcp::Error> {
/// use hcp::runbooks::{Runs, SourceIsOff, Standby};
///
/// let standby = Standby::new(&client, &store);
/// let readiness = standby.check().await?; // changes nothing, so repeat it every day
/// println!("{readiness}");
///
/// let show = |cluster: &str, status: &hcp::runbooks::RunStatus| println!("{cluster}: {}", status.message);
/// standby.recover(&readiness, SourceIsOff, &Runs::new(), show).await?;
/// # Ok(()) }
/// ```
///
/// The store needs the private `age` key, **which opens the Secrets of all these clusters.**
#[derive(Clone)]
#[must_use = "a standby does nothing by itself"]
pub struct Standby {
    client: Client,
    store: BackupStore,
    options: RunOptions,
    keys: Keys,
    except: BTreeSet<String>,
    namespace: Option<String>,
    site: Option<String>,
    parallel: usize,
    only_reads: bool,
}

impl Standby {
    /// Takes the client of the management cluster that would get the clusters.
    pub fn new(client: &Client, store: &BackupStore) -> Self {
        Self {
            client: client.clone(),
            store: store.clone(),
            options: RunOptions::default(),
            keys: Keys::default(),
            except: BTreeSet::new(),
            namespace: None,
            site: None,
            parallel: 3,
            only_reads: false,
        }
    }

    /// Sets the options of each recovery.
    pub fn options(self, options: RunOptions) -> Self {
        Self { options, ..self }
    }

    /// Adds keys, as [`Request::encryption_keys`](crate::runbooks::Request::encryption_keys) does.
    pub fn encryption_keys(mut self, keys: Keys) -> Self {
        self.keys.0.extend(keys.0);
        self
    }

    /// Leaves these clusters out. A store also keeps the backups of deleted ones.
    pub fn except(mut self, clusters: impl IntoIterator<Item = String>) -> Self {
        self.except.extend(clusters);
        self
    }

    /// Leaves out the clusters of other namespaces.
    pub fn in_namespace(self, namespace: Option<String>) -> Self {
        Self { namespace, ..self }
    }

    /// Leaves out the clusters that are known to come from another [site](ClusterReadiness::site).
    pub fn of_site(self, site: Option<String>) -> Self {
        Self { site, ..self }
    }

    /// Sets the number of clusters that are checked or started at a time. The default is 3.
    pub fn parallel(self, clusters: usize) -> Self {
        Self { parallel: clusters.clamp(1, 1000), ..self }
    }

    /// Checks with a client that only reads. An administrator would make the recovery, so the
    /// permissions are not checked.
    pub fn read_only(self) -> Self {
        Self { only_reads: true, ..self }
    }
}

impl fmt::Debug for Standby {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Standby").field("store", &self.store).finish_non_exhaustive()
    }
}
