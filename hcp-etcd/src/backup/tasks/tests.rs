//! Opens the records of a restore on hosts that 0.1.3 has written.

use crate::backup::BackupStore;
use crate::snapshot::restore::restored_by;

/// This is both the store and the data directory.
const DIRECTORY: &str = "tests/data/released/restored";

#[tokio::test]
async fn the_report_of_a_host_and_the_mark_of_its_data_belong_to_their_run() {
    let store = BackupStore::directory(DIRECTORY).unwrap();
    let (number, shared) = store.last_restore("main").await.unwrap();
    let shared = shared.unwrap();
    assert_eq!(number, 1);
    assert_eq!(shared.done, ["m1".parse().unwrap()]);
    assert_eq!(shared.run.began.to_string(), "2027-01-02T14:48:55.376Z");
    assert_eq!(restored_by(DIRECTORY.as_ref()), Some(shared.run.token()));
}
