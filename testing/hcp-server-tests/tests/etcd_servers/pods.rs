//! Chapter 8.1 of the product documentation, on a real Kubernetes API with real members in pods: a member has lost its volume.

use std::time::Duration;

use hcp_etcd::kube::{HostedEtcd, LeaseLogbook};
use hcp_etcd::recovery::{Executor, MemberControl as _, RecoveryPolicy, hands_off};
use hcp_etcd::{Client, MemberName};
use hcp_testkit::{Harm, KubeEnv, KubeFault, Writer, faulty_client};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use kube::{Api, ResourceExt};
use tokio_util::sync::CancellationToken;

const MEMBERS: [&str; 3] = ["etcd-0", "etcd-1", "etcd-2"];

fn executor(
    etcd: &HostedEtcd,
    directory: &std::path::Path,
) -> Executor<Client, hcp_etcd::kube::PodMembers> {
    let mut policy = RecoveryPolicy::default();
    policy.replace_after = Duration::from_secs(8);
    etcd.executor(directory).expect("certificates that fit").with_policy(policy)
}

#[tokio::test]
async fn a_member_that_lost_its_volume_is_repaired_while_clients_write() {
    let builder = KubeEnv::builder().with_controller_manager();
    let env = builder.start().await.unwrap();
    let pods = hcp_testkit::HostedEtcd::start(&env, "prod", 3).await.unwrap();
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(env.client(), pods.namespace());
    let volumes: Api<PersistentVolume> = Api::all(env.client());
    let claim = claims.get("data-etcd-2").await.unwrap();
    let volume = claim.spec.as_ref().unwrap().volume_name.clone().unwrap();

    // Each write to the API takes effect, but its first answer is lost. Only writes to the logbook are spared.
    let mut lost = Vec::new();
    let (client, faults) = faulty_client(&env.client(), move |call| {
        let is_new =
            call.write.is_some() && !call.path.contains("/leases") && !lost.contains(&call.path);
        is_new.then(|| {
            lost.push(call.path.clone());
            KubeFault::After(Harm::Lost)
        })
    });
    let (found, failed) = HostedEtcd::all(&client).await.unwrap();
    assert!(failed.is_empty(), "{failed:?}");
    let [etcd] = found.as_slice() else { panic!("{found:?}") };
    assert_eq!(etcd.namespace(), "clusters-prod");
    HostedEtcd::of_cluster(&client, "clusters-prod", "prod").await.unwrap();
    let foreign = HostedEtcd::of_cluster(&client, "clusters-prod", "b-prod").await.unwrap_err();
    assert!(foreign.to_string().contains("belongs to the hosted cluster prod,"), "{foreign}");
    let directory = tempfile::tempdir().unwrap();
    let mut executor = executor(etcd, directory.path());
    let never = CancellationToken::new();
    let outcome = executor.run(&never, |_| {}).await.unwrap();
    assert!(outcome.is_healthy(), "{outcome}");

    let mut clients = Vec::new();
    for member in MEMBERS {
        clients.push(pods.client(member).await.unwrap());
    }
    let writer = Writer::through(clients);
    writer.wait_acknowledged(100, Duration::from_secs(60)).await.unwrap();
    let writer = writer.paced();
    pods.destroy_volume("etcd-2").await.unwrap();
    let outcome = executor.run(&never, |_| {}).await.unwrap();
    assert!(outcome.is_healthy(), "{outcome}");
    assert_eq!(faults.struck(), 3, "volume, claim and pod");
    let ledger = writer.stop().await;
    for member in MEMBERS {
        let name = MemberName::new(member).unwrap();
        let lost = ledger.lost_by(&name, pods.client(member).await.unwrap()).await.unwrap();
        assert_eq!(lost, []);
    }

    // The old volume is kept.
    assert_ne!(claims.get("data-etcd-2").await.unwrap().uid(), claim.uid());
    let kept = volumes.get(&volume).await.unwrap().spec.unwrap();
    assert_eq!(kept.persistent_volume_reclaim_policy.as_deref(), Some("Retain"));
    let aside = executor.set_aside().await.unwrap();
    let [data] = aside.as_slice() else { panic!("{aside:?}") };
    assert_eq!(data.data_id, volume);
    // Nobody can read a released volume, so nothing proves that it may be deleted.
    executor.delete(data).await.unwrap_err();
    let kept = volumes.get(&volume).await.unwrap().spec.unwrap();
    assert_eq!(kept.persistent_volume_reclaim_policy.as_deref(), Some("Retain"));

    // Only its pod keeps a deleted claim alive.
    claims.delete("data-etcd-0", &kube::api::DeleteParams::default()).await.unwrap();
    let (members, first) = (etcd.members(), MemberName::new("etcd-0").unwrap());
    let refused =
        members.restart(&first, &members.inspect(&first).await.unwrap()).await.unwrap_err();
    assert!(refused.to_string().contains("deleted the member's volume claim"), "{refused}");

    // The reason is an annotation of the Lease, which people can change, too.
    let logbook = executor.logbook().unwrap();
    hands_off(&*logbook, Some("restore in progress")).await.unwrap();
    let leases: Api<Lease> = Api::namespaced(env.client(), pods.namespace());
    let lease = leases.get("hcp-etcd").await.unwrap();
    assert_eq!(lease.annotations()["etcd.hcp/hands-off"], "restore in progress");
    hands_off(&*logbook, None).await.unwrap();
    assert_eq!(logbook.load().await.unwrap().hands_off, None);
    let nowhere = LeaseLogbook::new(env.client(), "clusters-gone");
    hands_off(&nowhere, Some("a typing error")).await.unwrap_err();
}
