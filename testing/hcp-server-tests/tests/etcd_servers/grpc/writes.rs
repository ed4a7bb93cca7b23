//! The writes of clients since a revision.

use etcd_client::PutOptions;
use hcp_etcd::internal::Write;
use hcp_testkit::EtcdCluster;

use crate::grpc::support::client;

#[tokio::test]
async fn writes_of_clients_are_found_and_expired_leases_are_not() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let mut etcd = cluster.client(0).await.unwrap();
    let client = client(&cluster);
    let after =
        async |revision: i64| client.first_write_after(revision.try_into().unwrap()).await.unwrap();
    // The events of these keys are larger than one message may be.
    let lease = etcd.lease_grant(3600, None).await.unwrap().id();
    for i in 0..6 {
        let leased = Some(PutOptions::new().with_lease(lease));
        etcd.put(format!("event-{i}"), vec![0; 1 << 20], leased).await.unwrap();
    }
    let backup = etcd.put("pod", "", None).await.unwrap().header().unwrap().revision();
    assert_eq!(after(backup - 1).await, Some(Write::Put("pod".to_owned())));
    assert_eq!(after(backup).await, None);
    let last = client.last_writes("po").await.unwrap();
    assert_eq!(last, [("pod".to_owned(), backup.unsigned_abs())].into());

    etcd.lease_revoke(lease).await.unwrap();
    assert_eq!(after(backup).await, None);
    let newest = etcd.delete("pod", None).await.unwrap().header().unwrap().revision();
    assert_eq!(after(backup).await, Some(Write::Delete("pod".to_owned())));

    etcd.compact(newest, None).await.unwrap();
    assert_eq!(after(backup).await, Some(Write::Compaction));
    assert_eq!(after(newest + 1).await, None);
}
