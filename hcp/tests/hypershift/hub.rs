//! The objects of a hub of MCE, on the bed's first management cluster. No program of MCE runs.

use std::collections::BTreeMap;

use hcp_testkit::hypershift::ManagementCluster;
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use crate::bed::{Bed, HYPERSHIFT, until};

const VERSION: &str = "cluster.open-cluster-management.io/v1";
const CREATED_VIA: &str = "open-cluster-management/created-via";

/// Lets the hub know the two sides as `first` and `second`, and the hosted cluster on the first.
pub(crate) async fn attach(bed: &Bed, second: &ManagementCluster) {
    let ours = PatchParams::apply("hub");
    let (name, schema) = (
        "managedclusters.cluster.open-cluster-management.io",
        json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true }),
    );
    let crd = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": { "name": name },
        "spec": {
            "group": "cluster.open-cluster-management.io", "scope": "Cluster", "names": { "kind": "ManagedCluster", "plural": "managedclusters" },
            "versions": [{ "name": "v1", "served": true, "storage": true, "schema": { "openAPIV3Schema": schema } }],
        },
    });
    let crds = bed.management.objects("", "apiextensions.k8s.io/v1", "CustomResourceDefinition");
    crds.patch(name, &ours, &Patch::Apply(crd)).await.unwrap();
    let mut objects =
        vec![("prod", json!({ "metadata": { "annotations": annotations_on("first") } }))];
    for (name, side) in [("first", &bed.management), ("second", second)] {
        let id = side.objects("", "v1", "Namespace").get("kube-system").await.unwrap().uid();
        objects.push((
            name,
            json!({ "status": { "clusterClaims": [{ "name": "id.k8s.io", "value": id }] } }),
        ));
    }
    for (name, mut object) in objects {
        (object["apiVersion"], object["kind"]) = (VERSION.into(), "ManagedCluster".into());
        object["metadata"]["name"] = name.into();
        let patch = Patch::Apply(object);
        until("the hub", async || clusters(bed).patch(name, &ours, &patch).await.is_ok()).await;
    }
}

/// Waits until a side has lost its `HostedCluster`. MCE would now delete a `ManagedCluster` that Hive has not made.
pub(crate) async fn assert_is_spared(bed: &Bed, side: &ManagementCluster) {
    let hosted = side.objects("clusters", HYPERSHIFT, "HostedCluster");
    until("the end of the HostedCluster", async || hosted.get_opt("prod").await.unwrap().is_none())
        .await;
    assert_eq!(clusters(bed).get("prod").await.unwrap().annotations()[CREATED_VIA], "hive");
}

pub(crate) async fn assert_is_hosted_on(bed: &Bed, side: &str) {
    assert_eq!(*clusters(bed).get("prod").await.unwrap().annotations(), annotations_on(side));
}

fn annotations_on(side: &str) -> BTreeMap<String, String> {
    let annotations = [
        (CREATED_VIA, "hypershift"),
        ("import.open-cluster-management.io/klusterlet-deploy-mode", "Hosted"),
        ("import.open-cluster-management.io/hosting-cluster-name", side),
    ];
    annotations.map(|(key, value)| (key.to_owned(), value.to_owned())).into()
}

fn clusters(bed: &Bed) -> Api<DynamicObject> {
    bed.management.objects("", VERSION, "ManagedCluster")
}
