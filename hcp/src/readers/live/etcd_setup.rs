//! Reads the claims, nodes and certificates of a cluster's etcd. It needs only the rights of a probe.

use std::sync::Arc;

use hcp_etcd::kube::HostedEtcd;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Secret};
use kube::{Api, Client};

use crate::incidents::ObjectName;
use crate::incidents::certificates::Certificate;
use crate::quantity::bytes;
use crate::readers::Error;
use crate::status::{EtcdSetup, Seen};

pub(crate) async fn read(
    kube: &Client,
    etcd: &HostedEtcd,
    members: &hcp_etcd::Client,
) -> Seen<Arc<EtcdSetup>> {
    let setup = async {
        let mut setup = objects(kube, etcd).await?;
        setup.served = Box::pin(served(etcd, members)).await;
        Ok(Arc::new(setup))
    };
    Seen::of(setup.await)
}

async fn objects(kube: &Client, etcd: &HostedEtcd) -> Result<EtcdSetup, Error> {
    let namespace = etcd.namespace();
    let pods = Api::<Pod>::namespaced(kube.clone(), namespace);
    let claims = Api::<PersistentVolumeClaim>::namespaced(kube.clone(), namespace);
    let mut setup = EtcdSetup { quota: etcd.quota(), ..EtcdSetup::default() };
    for member in etcd.topology().members() {
        let name = member.name.to_string();
        let node = Box::pin(pods.get_opt(&name)).await?.and_then(|pod| pod.spec?.node_name);
        let claim = Box::pin(claims.get_opt(&format!("data-{name}"))).await?;
        // A claim that is not bound has no capacity, and its member does not run.
        if let Some(capacity) = claim.and_then(|claim| claim.status?.capacity?.remove("storage")) {
            let unreadable = || format!("claim data-{name} has the unknown size {:?}", capacity.0);
            setup.capacities.insert(name.clone(), bytes(&capacity.0).ok_or_else(unreadable)?);
        }
        setup.nodes.insert(name, node);
    }

    let now = SystemClock.now();
    let secret = Api::<Secret>::namespaced(kube.clone(), namespace).get("etcd-client-tls").await?;
    setup.certificates = Certificate::all_in(&secret, now).into_iter().collect::<Result<_, _>>()?;
    let ca = Api::<ConfigMap>::namespaced(kube.clone(), namespace).get("etcd-ca").await?;
    let ca = ca.data.unwrap_or_default().remove("ca.crt").unwrap_or_default();
    let place = ObjectName::new("ConfigMap", namespace, "etcd-ca");
    setup.certificates.push(Certificate::from_pem(&place, ca.as_bytes(), now)?);
    Ok(setup)
}

/// All members load their certificate from one Secret for each connection, so one answer is enough.
async fn served(etcd: &HostedEtcd, members: &hcp_etcd::Client) -> Seen<Certificate> {
    let mut failure = Seen::NotAsked;
    for member in etcd.topology().members() {
        match members.served_certificate(&member.name).await {
            Ok(Some(der)) => {
                let pod = ObjectName::new("Pod", etcd.namespace(), member.name.as_str());
                let read = Certificate::from_der(&pod, &der, SystemClock.now());
                return Seen::of(read.map_err(Into::into));
            }
            Ok(None) => {}
            Err(error) if error.is_forbidden() => return Seen::Forbidden(error.message),
            Err(error) => failure = Seen::Failed(error.to_string()),
        }
    }
    failure
}
