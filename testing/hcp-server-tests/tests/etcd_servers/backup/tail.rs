//! Gives a restored etcd the later writes of its original.

use std::collections::BTreeMap;

use etcd_client::{DeleteOptions, GetOptions, PutOptions, Txn, TxnOp};
use hcp_etcd::backup::{BackupError, BackupStore};
use hcp_etcd::internal::send_tail;
use hcp_etcd::snapshot::RestoreMember;
use hcp_testkit::EtcdCluster;

use super::{PROD, connect, single};

/// Returns each key with its value and its lease.
async fn state(cluster: &EtcdCluster) -> BTreeMap<Vec<u8>, (Vec<u8>, i64)> {
    let mut etcd = cluster.client(0).await.unwrap().kv_client().max_decoding_message_size(1 << 26);
    let found = etcd.get("", Some(GetOptions::new().with_all_keys())).await.unwrap();
    found.kvs().iter().map(|kv| (kv.key().to_vec(), (kv.value().to_vec(), kv.lease()))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_etcd_gets_all_later_writes_though_they_are_compacted() {
    let (original, from) = single().await;
    let mut etcd = original.client(0).await.unwrap();
    // More keys than one page of a list has.
    for group in 0..110 {
        let puts: Vec<_> =
            (0..100).map(|key| TxnOp::put(format!("/{group}/{key}"), "old", None)).collect();
        etcd.txn(Txn::new().and_then(puts)).await.unwrap();
    }
    let store = BackupStore::directory(original.dir().join("backups")).unwrap();
    let store = store.with_programs(original.assets().etcd.parent().unwrap());
    let base = store.take(PROD, &from).await.unwrap();
    let restored = EtcdCluster::builder().members(1).start().await.unwrap();
    let to = connect(&restored);
    let stranger = send_tail(&base, &from, &to).await.unwrap_err();
    assert!(stranger.to_string().contains("restored etcd does not have the data"), "{stranger}");
    restored.control().stop(restored.name(0)).await.unwrap();
    let url = restored.declared(0).peer_url.to_string();
    let member = RestoreMember::new(restored.name(0).as_str(), &url, restored.data_dir(0)).unwrap();
    store.restore(&base, &[member]).await.unwrap();
    restored.restart(0).await.unwrap();
    restored.leader().await.unwrap();

    let lease = etcd.lease_grant(600, None).await.unwrap().id();
    etcd.put("/leased", "", Some(PutOptions::new().with_lease(lease))).await.unwrap();
    etcd.delete("/7", Some(DeleteOptions::new().with_prefix())).await.unwrap();
    for key in ["/99/98", "/99/99", "/large"] {
        etcd.put(key, vec![7; 1_400_000], None).await.unwrap();
    }
    let last = etcd.put("/7/1", "again", None).await.unwrap().header().unwrap().revision();
    etcd.compact(last, None).await.unwrap();
    let tail = send_tail(&base, &from, &to).await.unwrap();
    assert_eq!((tail.original, tail.keys), (last.unsigned_abs(), 1_100 + 4));
    assert!(state(&restored).await == state(&original).await);
    assert_eq!(to.first_write_after(tail.restored).await.unwrap(), None);
    let left = restored.client(0).await.unwrap().lease_time_to_live(lease, None).await.unwrap();
    assert!((1..=600).contains(&left.ttl()));

    // A second call also takes back what the first one has sent.
    etcd.delete("/large", None).await.unwrap();
    send_tail(&base, &from, &to).await.unwrap();
    assert!(state(&restored).await == state(&original).await);

    for (first, second) in [(&to, &from), (&from, &from)] {
        let refused = send_tail(&base, first, second).await.unwrap_err();
        assert!(matches!(refused, BackupError::OtherHistory { .. }), "{refused}");
    }
}
