//! Reads the settings of a management cluster on which its hosted clusters depend.

use hcp_core::OPERATOR_NAMESPACE;
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use super::connection::{Connection, unless_forbidden};
use super::objects::Objects;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::site::{FORMAT, OperatorFlags, SiteRecord};
use crate::runbooks::data::view::workloads::{DEPLOYMENT, Workload};

/// A role for one cluster's backups may lack these permissions. A plan names what is unknown.
pub(super) async fn record(connection: Connection<'_>) -> Result<SiteRecord, Fault> {
    if let Some(saved) = &connection.memory.saved_record {
        return Ok(saved.clone());
    }
    let system = Objects::new(connection.client, "", "v1", "Namespace").get("kube-system").await;
    let operators = Objects::new(connection.client, OPERATOR_NAMESPACE, "apps/v1", DEPLOYMENT);
    let operator = unless_forbidden(operators.get("operator").await)?.flatten();
    let if_broken = |object: DynamicObject| {
        let deployment = Workload::read(DEPLOYMENT, &object, &[]);
        (deployment.replicas > 0 && deployment.ready == 0).then_some(deployment.name)
    };
    Ok(SiteRecord {
        format: FORMAT,
        identity: unless_forbidden(system)?.flatten().and_then(|system| system.uid()),
        operator: operator.as_ref().map(OperatorFlags::read),
        broken_parts: connection.in_plane("apps/v1", DEPLOYMENT).list_with(if_broken).await?,
    })
}

pub(super) async fn has_default_class(connection: Connection<'_>) -> Result<bool, Fault> {
    let classes =
        Objects::new(connection.client, "", "storage.k8s.io/v1", "StorageClass").list().await?;
    let mut annotations = classes.iter().flat_map(DynamicObject::annotations);
    Ok(annotations.any(|(key, value)| key.ends_with("/is-default-class") && value == "true"))
}
