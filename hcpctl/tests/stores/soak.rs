//! Half an hour of faults: three members, an API server, and `SeaweedFS` behind a slow link.
//! `HCP_SOAK_SECONDS` sets another length; each fault strikes once in any case.

mod ledger;

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use hcp::core::jiff::Timestamp;
use hcp::etcd::backup::{BackupStore, Moment, Recorder, Recording};
use hcp::etcd::{Client, Clock as _};
use hcp::k8s_openapi::api::core::v1::ConfigMap;
use hcp_testkit::{KubeEnv, S3Server, ShiftedClock, SlowLink};
use kube::api::{Api, DeleteParams, PostParams};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::ledger::{Ledger, digest};
use super::weed::Weed;

const PROD: &str = "clusters/prod";
const SECOND: Duration = Duration::from_secs(1);
/// A fault makes the time since the last segment doubtful.
const REACH_BACK: Duration = Duration::from_secs(10);
const RECOVERY: Duration = Duration::from_secs(120);

#[derive(Debug, Clone, Copy)]
enum Fault {
    SilentStore,
    FrozenRecorder,
    Restore,
    FrozenMembers,
    ClockBack,
    StoreDown,
    Burst,
    ClockAhead,
    LeaderRestart,
    Compaction,
    DamagedBase,
    SecondRecorder,
}

struct Soak<'a> {
    env: &'a KubeEnv,
    weed: &'a Weed,
    link: SlowLink,
    store: BackupStore,
    clock: Arc<ShiftedClock>,
    ledger: &'a Mutex<Ledger>,
    /// They run only within [`Soak::beside`].
    recorders: Vec<BoxFuture<'static, ()>>,
    state: watch::Receiver<Recording>,
    /// The revisions that [`Fault::Restore`] has undone.
    lost: Range<u64>,
}

impl Fault {
    const ALL: [Self; 12] = [
        Self::SilentStore,
        Self::FrozenRecorder,
        Self::Restore,
        Self::FrozenMembers,
        Self::ClockBack,
        Self::StoreDown,
        Self::Burst,
        Self::ClockAhead,
        Self::LeaderRestart,
        Self::Compaction,
        Self::DamagedBase,
        Self::SecondRecorder,
    ];
}

impl Soak<'_> {
    fn client(&self) -> Client {
        let etcd = self.env.etcd();
        let client = Client::new(etcd.topology().clone(), etcd.client_options().unwrap());
        client.unwrap().with_clock(self.clock.clone())
    }

    fn start_recorder(&mut self) {
        let recorder = Recorder::new(self.store.clone(), PROD, self.client());
        self.state = recorder.subscribe();
        self.recorders.push(Box::pin(recorder.run(CancellationToken::new())));
    }

    async fn beside<T>(&mut self, work: impl Future<Output = T>) -> T {
        tokio::select! {
            _ = join_all(&mut self.recorders) => unreachable!("nobody stops the recorders"),
            done = Box::pin(work) => done,
        }
    }

    /// Waits for a proof that is younger than this call, and was quick.
    async fn recover(&mut self) {
        let (mut state, clock, since) = (self.state.clone(), self.clock.clone(), self.clock.now());
        let is_recent = |state: &Recording| {
            let now = clock.now();
            state.proved.is_some_and(|proved| (since.max(now - SECOND * 2)..=now).contains(&proved))
        };
        let is_late = self.beside(timeout(RECOVERY, state.wait_for(is_recent))).await.is_err();
        assert!(!is_late, "{:?}", self.state.borrow());
    }

    /// Returns the time of each fault, up to the recovery.
    async fn run(&mut self, length: Duration) -> Vec<Range<Instant>> {
        let (began, mut faults) = (Instant::now(), Vec::new());
        let pause = length / u32::try_from(Fault::ALL.len() + 1).unwrap();
        for (number, fault) in (1..).zip(Fault::ALL) {
            self.beside(sleep((pause * number).saturating_sub(began.elapsed()))).await;
            let struck = Instant::now();
            let repeated = Box::pin(self.strike(fault)).await;
            self.recover().await;
            println!(
                "{fault:?} at {:.0?}, recovered after {:.0?}",
                struck - began,
                struck.elapsed()
            );
            faults.push(struck - REACH_BACK - repeated..Instant::now());
        }
        self.beside(sleep(length.saturating_sub(began.elapsed()))).await;
        faults
    }

    /// Returns the time before the fault that the clock shows again.
    async fn strike(&mut self, fault: Fault) -> Duration {
        let etcd = self.env.etcd();
        match fault {
            Fault::SilentStore => self.link.silence(),
            Fault::FrozenRecorder => sleep(SECOND * 30).await,
            Fault::Restore => self.restore().await,
            Fault::FrozenMembers => {
                for member in 0..etcd.len() {
                    etcd.stop(member).unwrap();
                    self.beside(sleep(SECOND * 10)).await;
                    etcd.cont(member).unwrap();
                }
            }
            Fault::ClockBack => {
                self.clock.step(-20);
                self.beside(sleep(SECOND * 26)).await;
                return SECOND * 20;
            }
            Fault::StoreDown => {
                self.link.set_down(true);
                self.beside(sleep(SECOND * 30)).await;
                self.link.set_down(false);
            }
            Fault::Burst => self.burst().await,
            Fault::ClockAhead => {
                self.clock.step(3_600);
                self.recover().await;
                self.beside(sleep(SECOND * 10)).await;
                self.recorders.clear();
                self.clock.step(-3_600);
                self.start_recorder();
            }
            Fault::LeaderRestart => {
                let leader = etcd.leader().await.unwrap();
                self.beside(etcd.restart(leader)).await.unwrap();
            }
            Fault::Compaction => {
                self.recorders.clear();
                sleep(SECOND * 10).await;
                self.compact().await;
                self.start_recorder();
            }
            Fault::DamagedBase => self.damage_base().await,
            Fault::SecondRecorder => self.start_recorder(),
        }
        Duration::ZERO
    }

    /// Goes back without a new id or revision, and passes the old revision before the recorder looks.
    async fn restore(&mut self) {
        let etcd = self.env.etcd();
        let file = etcd.snapshot(0, "soak.db").await.unwrap();
        self.recover().await;
        self.recover().await;
        let mut ledger = self.ledger.lock().await;
        let reached = ledger.update().await.unwrap();
        for member in 0..etcd.len() {
            etcd.kill(member).await.unwrap();
        }
        for member in 0..etcd.len() {
            etcd.wipe_data(member).await.unwrap();
            etcd.restore(member, &file, &etcd.cluster_flags(member, etcd.token())).unwrap();
            etcd.control().start(etcd.name(member)).await.unwrap();
        }
        etcd.wait_healthy(RECOVERY).await.unwrap();
        let restored = hcp::etcd::snapshot::verify(&file).unwrap().revision.cast_signed();
        ledger.rewind(restored);
        self.lost = restored.cast_unsigned() + 1..reached.cast_unsigned() + 1;
        let mut client = etcd.client(0).await.unwrap();
        for revision in restored..=reached {
            client.put(format!("/restored/{revision}"), "", None).await.unwrap();
        }
    }

    async fn burst(&mut self) {
        let mut client = self.env.etcd().client(0).await.unwrap();
        for _ in 0..5 {
            let mut value = vec![0; 900_000];
            fastrand::fill(&mut value);
            client.put("/burst", value, None).await.unwrap();
        }
        client.delete("/burst", None).await.unwrap();
        self.recover().await;
        self.compact().await;
        // Otherwise, each later snapshot would have these pages.
        for member in 0..self.env.etcd().len() {
            self.env.etcd().client(member).await.unwrap().defragment().await.unwrap();
        }
    }

    async fn compact(&self) {
        let revision = self.ledger.lock().await.update().await.unwrap();
        let physical = etcd_client::CompactionOptions::new().with_physical();
        self.env.etcd().client(0).await.unwrap().compact(revision, Some(physical)).await.unwrap();
    }

    async fn damage_base(&mut self) {
        let (store, client) = (self.store.clone(), self.client());
        let base = self.beside(store.take(PROD, &client)).await.unwrap();
        let zeros = self.env.dir().join("zeros");
        std::fs::File::create(&zeros).unwrap().set_len(base.stored_size()).unwrap();
        let path = format!("plain/{PROD}/{}", base.file);
        self.weed.request(&path, &["--upload-file", zeros.to_str().unwrap()]).unwrap();
    }
}

/// Creates and deletes objects. The ledger finds out which requests took effect.
async fn write(env: &KubeEnv) {
    let maps = Api::<ConfigMap>::namespaced(env.client(), "default");
    loop {
        let (name, mut map) = (format!("soak-{}", fastrand::u8(..40)), ConfigMap::default());
        map.metadata.name = Some(name.clone());
        if !matches!(timeout(SECOND, maps.create(&PostParams::default(), &map)).await, Ok(Ok(_))) {
            let _ = timeout(SECOND, maps.delete(&name, &DeleteParams::default())).await;
        }
        sleep(SECOND).await;
    }
}

async fn open(port: u16) -> BackupStore {
    // It has the same access key, and a configuration of TLS.
    let mut config = S3Server::start().await.unwrap().config().clone();
    (config.bucket, config.endpoint) = ("plain".into(), Some(format!("http://127.0.0.1:{port}")));
    BackupStore::s3(&config).unwrap().allowing_unencrypted().with_compression()
}

async fn judge(
    store: &BackupStore,
    ledger: &Ledger,
    times: &[(Instant, Timestamp)],
    faults: &[Range<Instant>],
) {
    let (mut equal, mut findings) = (0, Vec::new());
    for &(real, shown) in fastrand::choose_multiple(times, 100) {
        match store.index_at(PROD, Moment::Time(shown), "/").await {
            Ok((index, fold)) => {
                let state = index.entries().map(|(key, entry)| (key, index.value(entry).unwrap()));
                if ledger.had(fold.revision, digest(state), real) {
                    equal += 1;
                } else {
                    findings.push(format!("{shown} is wrong: {fold}"));
                }
            }
            Err(_) if faults.iter().any(|fault| fault.contains(&real)) => {}
            Err(error) => findings.push(format!("refused outside a fault: {error}")),
        }
    }
    println!("{equal} of 100 folds equal the ledger");
    assert!(findings.is_empty() && equal > 0, "{}", findings.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn each_fold_of_a_soak_equals_the_ledger_or_is_refused_within_a_fault() {
    let seconds = std::env::var_os("HCP_SOAK_SECONDS");
    let length = SECOND * seconds.map_or(1_800, |text| text.to_str().unwrap().parse().unwrap());
    let weed = Weed::start().await;
    // Its cache would outlast the restore.
    let env = KubeEnv::builder().etcd_members(3).apiserver_arg("--watch-cache=false");
    let env = env.start().await.unwrap();
    let link = SlowLink::start(weed.port(), 2_000_000).await.unwrap();
    let (store, clock) = (open(link.port()).await, Arc::new(ShiftedClock::default()));
    let ledger = Mutex::new(Ledger::new(env.etcd()).await);
    ledger.lock().await.update().await.unwrap();
    let (recorders, state) = (Vec::new(), watch::channel(Recording::default()).1);
    let mut soak = Soak {
        env: &env,
        weed: &weed,
        link,
        store,
        clock: clock.clone(),
        ledger: &ledger,
        recorders,
        state,
        lost: 0..0,
    };
    soak.start_recorder();
    soak.recover().await;

    let mut times = Vec::new();
    let sampling = async {
        loop {
            times.push((Instant::now(), clock.now()));
            sleep(SECOND / 7).await;
        }
    };
    let reading = async {
        loop {
            ledger.lock().await.update().await;
            sleep(SECOND / 2).await;
        }
    };
    let faults = tokio::select! {
        faults = Box::pin(soak.run(length)) => faults,
        ((), (), ()) = Box::pin(async { tokio::join!(sampling, reading, write(&env)) }) => unreachable!(),
    };
    env.etcd().client(0).await.unwrap().put("/end", "", None).await.unwrap();
    soak.recover().await;
    let (store, mut ledger) = (open(weed.port()).await, ledger.lock().await);
    ledger.update().await.unwrap();
    judge(&store, &ledger, &times, &faults).await;

    // `Fault::Restore` has lost acknowledged writes, and no later fault may hide that loss.
    let refusal = store.index_at(PROD, Moment::Latest, "/end").await.map(drop).unwrap_err();
    assert!(refusal.to_string().contains("etcd has lost data"), "{refusal}");
    let (index, last_good) = store.index_at(PROD, Moment::LastGood, "/restored/").await.unwrap();
    assert!(soak.lost.contains(&last_good.revision), "{last_good} is not in {:?}", soak.lost);
    assert_eq!(index.entries().count(), 0);
    store.accept_loss(PROD).await.unwrap();
    assert_eq!(store.index_at(PROD, Moment::Latest, "/end").await.unwrap().0.entries().count(), 1);
}
