//! The diagnosis of etcd in a dump. No object of Kubernetes shows an alarm or a lost member.

use std::collections::BTreeMap;
use std::sync::Arc;

use hcp_core::ClusterName;
use hcp_etcd::kube::{Access, HostedEtcd};
use hcp_etcd::recovery::Plan;
use hcp_etcd::{Diagnosis, Observation, Report};
use kube::Client;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::readers::Error;
use crate::readers::live::etcd;
use crate::readers::query::MEASUREMENT;
use crate::status::{ClusterObservation, EtcdSetup, Seen};

pub(crate) const FILE: &str = "etcd-diagnosis.json";
const FORMAT: u32 = 1;

#[derive(Serialize, Deserialize)]
pub(super) struct Saved {
    format: u32,
    pub(super) namespace: String,
    observation: Observation,
    diagnosis: Diagnosis,
    plan: Plan,
    problem: Option<String>,
    setup: Option<Setup>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Setup {
    quota: Option<u64>,
    capacities: BTreeMap<String, u64>,
    nodes: BTreeMap<String, Option<String>>,
}

/// Probes the members, and returns the content of [`FILE`]. It has no key or value of etcd.
pub(crate) async fn probe(client: &Client, cluster: &ClusterName) -> Result<Value, Error> {
    let namespace = cluster.control_plane_namespace();
    let etcd = HostedEtcd::of_cluster(client, &namespace, cluster.name()).await?;
    let etcd = etcd.with_access(Access::Auto);
    let members = etcd.client()?;
    let (Report { observation, diagnosis, plan, problem, .. }, setup) =
        etcd::probe(client, &etcd, &members, MEASUREMENT).await;
    let setup = setup.get().map(|setup| {
        let EtcdSetup { quota, capacities, nodes, .. } = (**setup).clone();
        Setup { quota, capacities, nodes }
    });
    Ok(json!(Saved { format: FORMAT, namespace, observation, diagnosis, plan, problem, setup }))
}

impl Saved {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let value: Value = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        if value["format"] != FORMAT {
            return Err("its format is unknown; update this program".to_owned());
        }
        serde_json::from_value(value).map_err(|error| error.to_string())
    }

    /// `lacking` stands for the certificates, which a dump does not have.
    pub(super) fn add_to(&self, seen: &mut ClusterObservation, lacking: &str) {
        let mut report =
            Report::new(self.observation.clone(), self.diagnosis.clone(), self.plan.clone());
        report.problem.clone_from(&self.problem);
        seen.etcd = Some(Arc::new(report));
        if let Some(Setup { quota, capacities, nodes }) = self.setup.clone() {
            let (certificates, served) = (Vec::new(), Seen::Absent(lacking.to_owned()));
            seen.etcd_setup =
                Seen::Read(Arc::new(EtcdSetup { quota, capacities, nodes, certificates, served }));
        }
    }
}
