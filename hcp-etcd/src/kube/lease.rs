//! [`LeaseLogbook`]: the logbook of one cluster in a Kubernetes Lease.

use std::fmt;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use hcp_core::kube_error;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{Api, ObjectMeta, PostParams};
use kube::{Client, ResourceExt};

use crate::recovery::stored::{decode, encode};
use crate::recovery::{Holder, Logbook, LogbookError, LogbookStore};

use super::discovery::api_remedy;
use super::pod::ETCD;
use hcp_core::internal::denial::one_line;

const NAME: &str = "hcp-etcd";
const HISTORY: &str = "etcd.hcp/history";
/// The annotation that forbids every replica to act. Its value is the reason.
const HANDS_OFF: &str = "etcd.hcp/hands-off";

/// The logbook in the Lease `hcp-etcd` of a control-plane namespace.
///
/// To forbid every replica to act, run
/// `kubectl -n NAMESPACE annotate lease hcp-etcd etcd.hcp/hands-off="restore in progress"`.
#[derive(Clone)]
pub struct LeaseLogbook {
    leases: Api<Lease>,
    name: String,
}

impl LeaseLogbook {
    /// Creates the logbook in this namespace.
    #[must_use]
    pub fn new(client: Client, namespace: &str) -> Self {
        Self::of_set(client, namespace, ETCD)
    }

    /// A namespace can have several clusters, each with its own logbook.
    pub(super) fn of_set(client: Client, namespace: &str, set: &str) -> Self {
        let name = if set == ETCD { NAME.to_owned() } else { format!("{NAME}-{set}") };
        Self { leases: Api::namespaced(client, namespace), name }
    }

    async fn read(&self) -> Result<Logbook, LogbookError> {
        let name = &self.name;
        let Some(lease) = self.leases.get_opt(name).await.map_err(|error| failed(name, &error))?
        else {
            return Ok(Logbook::default());
        };
        let annotations = lease.annotations();
        let mut logbook = Logbook::default();
        if let Some(history) = annotations.get(HISTORY) {
            logbook.history =
                decode(history.as_bytes(), &format!("annotation {HISTORY} of Lease {name}"))
                    .map_err(LogbookError::Failed)?;
        }
        logbook.hands_off = annotations.get(HANDS_OFF).cloned();
        let spec = lease.spec.unwrap_or_default();
        if let (Some(replica), Some(MicroTime(until))) = (spec.holder_identity, spec.renew_time) {
            logbook.holder = Some(Holder::new(replica, until));
        }
        logbook.version = lease.metadata.resource_version.unwrap_or_default();
        Ok(logbook)
    }

    async fn write(&self, logbook: &Logbook) -> Result<String, LogbookError> {
        let name = &self.name;
        // The Lease may have annotations and fields of a newer version.
        let stored = self.leases.get_opt(name).await.map_err(|error| failed(name, &error))?;
        let mut stored = stored.unwrap_or_default();
        if stored.resource_version().unwrap_or_default() != logbook.version {
            return Err(LogbookError::Conflict);
        }
        let annotations = stored.annotations_mut();
        let history =
            encode(&logbook.history, annotations.get(HISTORY).map_or(b"{}", String::as_bytes))
                .map_err(|error| LogbookError::Failed(error.to_string()))?;
        annotations.insert(HISTORY.to_owned(), history.to_string());
        annotations.remove(HANDS_OFF);
        annotations.extend(logbook.hands_off.clone().map(|why| (HANDS_OFF.to_owned(), why)));
        let lease = Lease {
            metadata: ObjectMeta { name: Some(name.clone()), ..stored.metadata },
            spec: Some(LeaseSpec {
                holder_identity: logbook.holder.as_ref().map(|holder| holder.replica.clone()),
                renew_time: logbook.holder.as_ref().map(|holder| MicroTime(holder.until)),
                ..LeaseSpec::default()
            }),
        };
        let parameters = PostParams::default();
        let written = if logbook.version.is_empty() {
            self.leases.create(&parameters, &lease).await
        } else {
            match self.leases.replace(name, &parameters, &lease).await {
                // Somebody has deleted the Lease. After this error, the caller reads again, and creates a new one.
                Err(kube::Error::Api(status)) if status.code == 404 => {
                    return Err(LogbookError::Conflict);
                }
                replaced => replaced,
            }
        };
        Ok(written
            .map_err(|error| failed(name, &error))?
            .metadata
            .resource_version
            .unwrap_or_default())
    }
}

impl LogbookStore for LeaseLogbook {
    fn load(&self) -> BoxFuture<'_, Result<Logbook, LogbookError>> {
        self.read().boxed()
    }

    fn save<'a>(&'a self, logbook: &'a Logbook) -> BoxFuture<'a, Result<String, LogbookError>> {
        self.write(logbook).boxed()
    }
}

fn failed(name: &str, error: &kube::Error) -> LogbookError {
    match error {
        // Another replica has changed or created the Lease.
        kube::Error::Api(status) if status.code == 409 => LogbookError::Conflict,
        kube::Error::Api(status) if kube_error::is_retryable(error) => {
            LogbookError::Unavailable(format!("Lease {name}: {}", one_line(&status.message)))
        }
        _ if kube_error::is_retryable(error) => {
            LogbookError::Unavailable(format!("Lease {name}: {error}"))
        }
        kube::Error::Api(status) => {
            let answer = one_line(&status.message);
            if status.code == 403 {
                LogbookError::Forbidden(format!("Lease {name}: {answer}"))
            } else {
                LogbookError::Failed(format!("Lease {name}: {answer}; {}", api_remedy(error)))
            }
        }
        _ => LogbookError::Failed(format!("Lease {name}: {error}; {}", api_remedy(error))),
    }
}

impl fmt::Debug for LeaseLogbook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LeaseLogbook")
            .field("leases", &self.leases.resource_url())
            .field("name", &self.name)
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_is_tried_again_if_the_api_server_may_recover() {
        for (code, expected) in [(409, true), (429, true), (500, true), (403, false), (404, false)]
        {
            let status = serde_json::from_value(serde_json::json!({ "code": code })).unwrap();
            assert_eq!(failed(NAME, &kube::Error::Api(status)).is_retryable(), expected, "{code}");
        }
        assert!(failed(NAME, &kube::Error::Service("connection refused".into())).is_retryable());
    }

    #[test]
    fn the_remedy_fits_the_answer() {
        for (code, words) in [(401, "log in"), (403, "permissions"), (422, "admission")] {
            let status = serde_json::from_value(serde_json::json!({ "code": code })).unwrap();
            let error = failed(NAME, &kube::Error::Api(status));
            assert!(error.to_string().contains(words), "{error}");
            assert_eq!(error.is_forbidden(), code == 403, "{error}");
        }
    }
}
