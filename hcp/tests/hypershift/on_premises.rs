//! Journeys with `hcpctl` that all platforms share. The cluster begins on the bed's first management cluster.

use std::collections::BTreeSet;

use hcp_testkit::hypershift::{CONTROL_PLANE, ManagementCluster};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt as _};
use serde_json::Value;

use crate::age_keys::{IDENTITY, RECIPIENT};
use crate::bed::{Bed, until};
use crate::ctl::{Ctl, Printed};
use crate::moves::assert_is_only_on;
use crate::writer::Writer;

pub(crate) const RECOVER: &str =
    "recover clusters/prod --source-is-off --identity-file identity --yes";

/// The API of the hosted cluster on two sides, with the credentials from the first.
pub(crate) struct Apis {
    pub(crate) old: Client,
    pub(crate) new: Client,
}

impl Apis {
    pub(crate) async fn of(old: &ManagementCluster, new: &ManagementCluster) -> Self {
        Self {
            old: old.hosted_client().await.unwrap(),
            new: old.hosted_client_at(new).await.unwrap(),
        }
    }
}

pub(crate) fn kubeconfig(side: &ManagementCluster) -> String {
    side.env().kubeconfig().display().to_string()
}

pub(crate) fn move_to(destination: &ManagementCluster) -> String {
    // An earlier journey may have taken an encrypted backup.
    let flags = "--without-whole-backup --unencrypted";
    format!("move clusters/prod {flags} --to-kubeconfig {}", kubeconfig(destination))
}

/// Returns the plan of the restore.
pub(crate) async fn restore(bed: &Bed, ctl: &Ctl) -> Printed {
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let (before_backup, computers) = (writer.acknowledged(), bed.cloud.log());
    ctl.ends("backup take clusters/prod", 0).await;
    writer.wait_for_more().await;
    let printed = ctl.ends("restore clusters/prod --yes", 0).await;
    assert!(printed.out.contains("the API was down for") && !printed.out.contains("note:"));
    assert!(printed.err.contains("put the backup in place: done"));
    let lost = writer.lost_by(&hosted).await;
    assert!(!lost.is_empty() && lost.is_disjoint(&before_backup));
    bed.management.wait_settled().await.unwrap();
    assert_eq!(bed.cloud.log(), computers);
    printed
}

/// The provider has no pod during a pause, and gets one again afterwards.
pub(crate) async fn pause(bed: &Bed, ctl: &Ctl) {
    let pods = bed.management.objects(CONTROL_PLANE, "v1", "Pod");
    let of_provider = ListParams::default().labels("app=capi-provider-controller-manager");
    let has_provider = async || !pods.list(&of_provider).await.unwrap().items.is_empty();
    ctl.ends("pause clusters/prod --yes", 0).await;
    assert!(!has_provider().await);
    ctl.ends("unpause clusters/prod --yes", 0).await;
    until("a pod of the provider", has_provider).await;
}

/// Moves the cluster. `person` does meanwhile what the plan asks for.
pub(crate) async fn move_cluster(
    bed: &Bed,
    ctl: &Ctl,
    destination: &ManagementCluster,
    person: impl AsyncFnOnce(&Apis),
) {
    let apis = Apis::of(&bed.management, destination).await;
    let writer = Writer::start(&[&apis.old, &apis.new]).await;
    let (computers, old_pods) = (bed.cloud.log(), ovn_pods(&apis.old).await);
    let plan = ctl.ends(&format!("{} --dry-run", move_to(destination)), 0).await.out;
    assert!(!plan.contains("does not know it"));
    let line = format!("{} --max-outage 15m --yes", move_to(destination));
    let (result, ()) = tokio::join!(ctl.json(&line), person(&apis));
    assert_eq!(result["notes"], Value::Array(Vec::new()));
    assert_eq!(writer.lost_by(&apis.new).await, [].into());
    assert_is_only_on(destination, &bed.management).await;
    assert_eq!(bed.cloud.log(), computers);
    let new_pods = ovn_pods(&apis.new).await;
    assert!(!new_pods.is_empty() && new_pods.is_disjoint(&old_pods));
}

/// Takes a whole backup on `side`. Returns a client that writes to both sides, its writes so far, and the warnings.
pub(crate) async fn back_up(
    ctl: &Ctl,
    side: &ManagementCluster,
    apis: &Apis,
) -> (Writer, BTreeSet<String>, String) {
    ctl.write("recipients", RECIPIENT);
    ctl.write("identity", IDENTITY);
    let writer = Writer::start(&[&apis.old, &apis.new]).await;
    let saved = writer.acknowledged();
    let take = "backup take clusters/prod --whole --recipients-file recipients";
    let warnings = ctl.ends(&format!("{take} --kubeconfig {}", kubeconfig(side)), 0).await.err;
    (writer, saved, warnings)
}

/// Returns the names of the OVN pods that are not being deleted.
async fn ovn_pods(hosted: &Client) -> BTreeSet<String> {
    let pods = Api::<Pod>::namespaced(hosted.clone(), "openshift-ovn-kubernetes");
    let pods = pods.list(&ListParams::default()).await.unwrap().into_iter();
    pods.filter(|pod| pod.metadata.deletion_timestamp.is_none()).map(|pod| pod.name_any()).collect()
}
