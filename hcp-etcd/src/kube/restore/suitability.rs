//! The reasons why a `StatefulSet` is not restored in place.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;

use super::SetRestoreError;
use crate::backup::RestoreRefusal;
use crate::kube::environment::Sources;
use crate::kube::layout::Layout;
use crate::kube::permissions::{Permission, denied};
use crate::kube::{HostedEtcd, KubeError};

/// The API group, the resource and the verbs of each permission, beyond those that have found the members.
const NEEDED: [(&str, &str, &[&str]); 5] = [
    ("", "pods", &["get", "create", "patch", "delete"]),
    ("", "pods/exec", &["get", "create"]),
    ("", "persistentvolumeclaims", &["get", "create"]),
    ("", "configmaps", &["get", "create", "update", "delete"]),
    ("coordination.k8s.io", "leases", &["get", "create", "update"]),
];

/// Returns the `StatefulSet`, or refuses with all reasons.
pub(super) async fn check(etcd: &HostedEtcd) -> Result<StatefulSet, SetRestoreError> {
    let object = format!("StatefulSet {}/{}", etcd.namespace(), etcd.names.set);
    let refuse =
        |reasons| Err(RestoreRefusal::Unsuitable { object: object.clone(), reasons }.into());
    let Some((set, service)) = etcd.members().set_and_service().await? else {
        return refuse(vec![
            "the StatefulSet belongs to a hosted cluster; restore the hosted cluster instead of the StatefulSet"
                .to_owned(),
        ]);
    };
    let mut reasons = reasons(etcd, &set, service.as_ref()).await?;
    let needed = NEEDED.iter().flat_map(|(group, resource, verbs)| {
        verbs.iter().map(|verb| Permission::new(verb, group, resource))
    });
    let missing = denied(&etcd.kube, etcd.namespace(), needed.collect()).await?;
    reasons.extend(missing.iter().map(|it| {
        format!("you lack permission to {} {} in the StatefulSet's namespace", it.verb, it.resource)
    }));
    if reasons.is_empty() { Ok(set) } else { refuse(reasons) }
}

async fn reasons(
    etcd: &HostedEtcd,
    set: &StatefulSet,
    service: Option<&Service>,
) -> Result<Vec<String>, KubeError> {
    let layout = match Layout::of(set, Some(&etcd.names.container)) {
        Ok(layout) => layout.with_sources(&etcd.names.sources),
        Err(problem) => return Ok(vec![problem]),
    };
    let places = |layout: &Layout<'_>| {
        let of_pod =
            |pod: &String| (layout.data_dir(pod), layout.wal_dir(pod), layout.data_mount_of(pod));
        (layout.pods().iter().map(of_pod).collect::<Vec<_>>(), layout.topology())
    };
    let known = places(&layout);
    let sources = Sources::read(&etcd.kube, etcd.namespace(), layout.container).await?;
    let layout = layout.with_sources(&sources.into());
    let mut reasons: Vec<_> =
        layout.restore_obstacles(service).iter().map(|it| it.explain(&layout)).collect();
    if places(&layout) != known {
        reasons.push(
            "the members or their directories, which etcd's container takes from a ConfigMap, \
             have changed since the StatefulSet was read; run the restore again, so that the \
             StatefulSet is read again"
                .to_owned(),
        );
    }
    Ok(reasons)
}
