use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, fs};

use async_trait::async_trait;
use futures_util::future::try_join_all;
use futures_util::stream::BoxStream;
use object_store::memory::InMemory;
use object_store::{
    CopyOptions, GetOptions, GetResult, ListResult, MultipartUpload, ObjectStore,
    ObjectStoreExt as _, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use tokio::time::{sleep, timeout};

use super::*;
use crate::time::after;

const FROZEN: &str = "000001.1.1798790400123-590258a8.ballot";

/// A store that ignores `If-None-Match`, and delays each request and each answer.
#[derive(Debug)]
struct Careless(InMemory, Mutex<fastrand::Rng>);

impl Careless {
    async fn delay(&self) {
        let delay = self.1.lock().unwrap().choice([0, 1, 2, 50, 700, 20_000]).unwrap();
        sleep(Duration::from_millis(delay)).await;
    }

    async fn delayed<T>(&self, request: impl Future<Output = T>) -> T {
        self.delay().await;
        let answer = request.await;
        self.delay().await;
        answer
    }
}

#[async_trait]
impl ObjectStore for Careless {
    async fn put_opts(&self, at: &Path, content: PutPayload, _: PutOptions) -> Result<PutResult> {
        self.delayed(self.0.put(at, content)).await
    }

    async fn put_multipart_opts(
        &self,
        at: &Path,
        how: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.0.put_multipart_opts(at, how).await
    }

    async fn get_opts(&self, at: &Path, how: GetOptions) -> Result<GetResult> {
        self.delayed(self.0.get_opts(at, how)).await
    }

    fn delete_stream(
        &self,
        paths: BoxStream<'static, Result<Path>>,
    ) -> BoxStream<'static, Result<Path>> {
        self.0.delete_stream(paths)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.0.list(prefix)
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.delayed(self.0.list_with_delimiter(prefix)).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, how: CopyOptions) -> Result<()> {
        self.0.copy_opts(from, to, how).await
    }
}

impl fmt::Display for Careless {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("careless")
    }
}

/// Returns the run of the frozen records, begun some seconds later.
fn run_after(seconds: u64) -> Run {
    let record = fs::read("tests/data/released/000001.restore").unwrap();
    let record: serde_json::Value = serde_json::from_slice(&record).unwrap();
    let run: Run = serde_json::from_value(record["record"].clone()).unwrap();
    Run { began: after(run.began, Duration::from_secs(seconds)), ..run }
}

#[tokio::test(start_paused = true)]
async fn hosts_agree_in_a_store_that_ignores_conditions_also_if_one_is_killed() {
    let runs = [0, 1, 2, 3, 4].map(run_after);
    for seed in 0..300 {
        let objects = Careless(InMemory::new(), Mutex::new(fastrand::Rng::with_seed(seed)));
        let store = BackupStore::new(Arc::new(objects));
        let agree = |run| store.agree_on_restore("main", 1, run);
        let killed = timeout(Duration::from_millis(seed * 200), agree(&runs[0]));
        let (_, agreed) = tokio::join!(killed, try_join_all(runs[1..].iter().map(agree)));
        let stored = store.last_restore("main").await.unwrap().1.unwrap().run;
        assert!(agreed.unwrap().iter().all(|run| *run == stored), "seed {seed}");
    }
}

#[tokio::test]
async fn the_frozen_ballot_of_a_killed_host_counts_for_a_day_and_is_then_deleted() {
    for (later, expected) in [(60, 0), (25 * 3600, 25 * 3600)] {
        let store = BackupStore::new(Arc::new(InMemory::new()));
        let frozen = fs::read(format!("tests/data/released/{FROZEN}")).unwrap();
        store.replace(&Path::from(format!("main/{FROZEN}")), frozen).await.unwrap();
        let agreed = store.agree_on_restore("main", 1, &run_after(later)).await.unwrap();
        assert_eq!(agreed, run_after(expected));
        assert_eq!(store.files("main").await.unwrap().len(), 1);
    }
}
