//! The reasons why a `StatefulSet` is not restored in place.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Service;

use super::SetRestoreError;
use crate::backup::RestoreRefusal;
use crate::kube::layout::Layout;
use crate::kube::permissions::{Permission, denied};
use crate::kube::{HostedEtcd, RepairObstacle};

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
            "it belongs to a hosted cluster; use the restore of hosted clusters".to_owned(),
        ]);
    };
    let mut reasons = match Layout::of(&set, Some(&etcd.names.container)) {
        Ok(layout) => reasons(&layout, service.as_ref()),
        Err(problem) => vec![problem],
    };
    let needed = NEEDED.iter().flat_map(|(group, resource, verbs)| {
        verbs.iter().map(|verb| Permission::new(verb, group, resource))
    });
    let missing = denied(&etcd.kube, etcd.namespace(), needed.collect()).await?;
    reasons.extend(
        missing.iter().map(|it| {
            format!("you lack permission to {} {} in its namespace", it.verb, it.resource)
        }),
    );
    if reasons.is_empty() { Ok(set) } else { refuse(reasons) }
}

fn reasons(layout: &Layout<'_>, service: Option<&Service>) -> Vec<String> {
    const BY_HAND: &str =
        "stop etcd as its operator or chart requires, and restore each volume as on a host";
    let has_peers = layout.pods().len() > 1;
    let of_repair = layout.obstacles(service).into_iter().filter_map(|obstacle| match obstacle {
        RepairObstacle::Script => Some(format!("a script or the image starts etcd, and may change its data; {BY_HAND}")),
        RepairObstacle::Setting { name } => Some(format!("with {name}, etcd may not start from the restored data; {BY_HAND}")),
        RepairObstacle::InitContainer { name } => Some(format!("the init container {name} may change the restored data; {BY_HAND}")),
        RepairObstacle::Operator { kind } => Some(format!("the operator of {kind} owns it, and may act during the restore; {BY_HAND}")),
        RepairObstacle::NoClaim => Some("--data-dir is not on a volume of volumeClaimTemplates, so a new pod would lose the data; add such a volume".to_owned()),
        RepairObstacle::HiddenUntilReady if has_peers => Some(obstacle.to_string()),
        RepairObstacle::OtherMembers => Some(obstacle.to_string()),
        _ => None,
    });
    let mut reasons: Vec<_> = of_repair.collect();
    if has_peers && layout.is_ordered() && layout.may_run_unready() {
        reasons.push("its first pod may not get ready without the others, which wait for it; recreate it with podManagementPolicy Parallel".to_owned());
    }
    if layout.pods().iter().any(|pod| layout.data_dir(pod).is_some_and(|path| path.contains('$'))) {
        reasons.push(
            "--data-dir has a variable from outside the template; write the path into the template"
                .to_owned(),
        );
    }
    reasons
}

#[cfg(test)]
mod tests {
    use super::*;

    const KAMAJI: &str = include_str!("../../../tests/data/charts/kamaji.yaml");
    const VCLUSTER: &str = include_str!("../../../tests/data/charts/vcluster.yaml");

    #[test]
    fn only_a_set_that_starts_from_its_data_is_restored() {
        for (manifest, expected) in [
            (KAMAJI.to_owned(), None),
            (VCLUSTER.to_owned(), None),
            (VCLUSTER.replace("Parallel", "OrderedReady"), Some("Parallel")),
            (VCLUSTER.replace("- etcd\n", "- /start.sh\n"), Some("a script")),
            (VCLUSTER.replace("- etcd\n", "- etcd\n        - --wal-dir=/wal\n"), Some("--wal-dir")),
            (
                KAMAJI.replace("--data-dir=/var/run/etcd", "--data-dir=/tmp"),
                Some("volumeClaimTemplates"),
            ),
            (KAMAJI.replace("replicas: 3", "replicas: 5"), Some("exactly its pods")),
        ] {
            let (service, set) = manifest.split_once("\n---\n").unwrap();
            let (service, set) =
                (serde_saphyr::from_str(service).unwrap(), serde_saphyr::from_str(set).unwrap());
            let found = reasons(&Layout::of(&set, None).unwrap(), Some(&service));
            assert_eq!(found.len(), usize::from(expected.is_some()), "{found:?}");
            assert!(found.iter().all(|reason| reason.contains(expected.unwrap())), "{found:?}");
        }
    }
}
