//! The promises of `hcpctl etcd protect` with default settings, for three members that get 100
//! writes a second. The program may be that of any release.

use std::cell::RefCell;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant, SystemTime};

use etcd_client::{DeleteOptions, Txn, TxnOp};
use futures_util::future::try_join_all;
use hcp_benches::disaster::medians;
use hcp_benches::{Row, processor_seconds};
use hcp_testkit::{EtcdCluster, Harm, KubeFault, Ports, S3Server};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::time::{MissedTickBehavior, interval, sleep};

use crate::{Failure, now};

/// The default of `--period`.
const PERIOD: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(100);
/// The longest wait for the protector. A row that has this value has taken longer.
const PATIENCE: Duration = Duration::from_secs(180);
const RECOVERY_POINT: &str = "hcp_etcd_backup_recovery_point_timestamp_seconds{";

#[derive(Clone, Copy)]
pub(crate) struct Size {
    rounds: u32,
    /// The time for which readiness is watched after a volume is back.
    watch: Duration,
    keys: u32,
}

/// Three members, and the revision and the time of each acknowledged write.
struct Etcd {
    cluster: EtcdCluster,
    writes: RefCell<Vec<(u64, Instant)>>,
}

struct Protector<'a> {
    hcpctl: &'a Path,
    etcd: &'a Etcd,
    port: u16,
    _child: Child,
    _ports: Ports,
}

impl Size {
    pub(crate) const FULL: Self = Self { rounds: 3, watch: Duration::from_secs(70), keys: 200_000 };
    /// Only shows that the benchmark works.
    pub(crate) const SMALL: Self = Self { rounds: 1, watch: Duration::from_secs(15), keys: 10_000 };
}

pub(crate) async fn measure(hcpctl: &Path, size: Size) -> Result<[Row; 3], Failure> {
    let mut lost = 0.0_f64;
    for _ in 0..size.rounds {
        lost = lost.max(Box::pin(lost_at_a_kill(hcpctl)).await?);
    }
    let unmounted = Box::pin(ready_after_an_unmount(hcpctl, size.watch)).await?;
    let stalled = Box::pin(ready_while_writes_stall(hcpctl)).await?;
    let period = PERIOD.as_secs_f64();
    Ok([
        Row::within("lost writes if all members are killed", "s", lost, 0.2),
        Row::within("ready after an unrestorable write, unmount", "s", unmounted, period + 5.0),
        Row::within("ready after an unrestorable write, stall", "s", stalled, period + 5.0),
    ])
}

/// etcd's own work for a deletion varies by more than a reader adds, so each row is a median.
pub(crate) async fn measure_deletion(hcpctl: &Path, size: Size) -> Result<[Row; 2], Failure> {
    let mut rounds = Vec::new();
    for _ in 0..size.rounds {
        let (recorded, ours) = Box::pin(recorded_deletion(hcpctl, size.keys)).await?;
        let theirs = Box::pin(watched_deletion(size.keys)).await?;
        println!("etcd's processor time: {ours:.2} s; with etcdctl watch: {theirs:.2} s");
        rounds.push([recorded, ours, theirs]);
    }
    let [recorded, ours, theirs] = medians(&mut rounds);
    let deletion = format!("until a deletion of {} keys is recorded", size.keys);
    Ok([
        Row::within(&deletion, "s", recorded, 2.0 * PERIOD.as_secs_f64()),
        Row::at_most("etcd's processor time for that", "s", ours, "etcdctl watch", theirs, 2.0),
    ])
}

/// Returns the seconds from the first lost write to the last one. The kill comes late in a period.
async fn lost_at_a_kill(hcpctl: &Path) -> Result<f64, Failure> {
    let etcd = Etcd::start(0).await?;
    let protector = Protector::start(hcpctl, &etcd, None).await?;
    let kill = async {
        protector.next_proof().await?;
        sleep(PERIOD * 9 / 10).await;
        Ok(try_join_all((0..3).map(|member| etcd.cluster.kill(member))).await?)
    };
    // The writer continues until its member is dead.
    let (killed, _): (Result<_, Failure>, _) = tokio::join!(kill, etcd.write());
    killed?;
    sleep(2 * PERIOD).await;
    let restored = protector.restorable(&etcd.store()).await?;
    let last = etcd.writes.borrow().last().ok_or("nothing was written")?.1;
    Ok(etcd.first_after(restored).map_or(0.0, |first| (last - first).as_secs_f64()))
}

/// The store is an empty directory for ten seconds, as below a mount point.
async fn ready_after_an_unmount(hcpctl: &Path, watch: Duration) -> Result<f64, Failure> {
    let etcd = Etcd::start(0).await?;
    let protector = Protector::start(hcpctl, &etcd, None).await?;
    let [store, volume, hidden] = ["store", "volume", "hidden"].map(|name| etcd.path(name));
    let work = async {
        protector.next_proof().await?;
        let mut restored = protector.restorable(&store).await?;
        fs::rename(&store, &volume)?;
        fs::create_dir(&store)?;
        let away = protector.oldest_while_ready(&volume, 2 * PERIOD, &mut restored).await?;
        fs::rename(&store, &hidden)?;
        fs::rename(&volume, &store)?;
        Ok(away.max(protector.oldest_while_ready(&store, watch, &mut restored).await?))
    };
    etcd.writing(work).await
}

/// A bucket answers reads, but no write.
async fn ready_while_writes_stall(hcpctl: &Path) -> Result<f64, Failure> {
    let (etcd, server) = (Etcd::start(0).await?, S3Server::start().await?);
    let protector = Protector::start(hcpctl, &etcd, Some(&server)).await?;
    let work = async {
        protector.next_proof().await?;
        server.harm(|call| (call.method == "PUT").then_some(KubeFault::Before(Harm::Hang)));
        let mut restored = protector.restorable(&server.bucket()).await?;
        protector.oldest_while_ready(&server.bucket(), 4 * PERIOD, &mut restored).await
    };
    etcd.writing(work).await
}

/// Returns the seconds until the recovery point is past the deletion, and etcd's processor time.
async fn recorded_deletion(hcpctl: &Path, keys: u32) -> Result<(f64, f64), Failure> {
    let etcd = Etcd::start(keys).await?;
    let protector = Protector::start(hcpctl, &etcd, None).await?;
    let is_recorded = async |deleted| Ok(protector.recovery_point().await > Some(deleted));
    etcd.writing(etcd.delete(protector.next_proof(), is_recorded)).await
}

/// Returns etcd's processor time if `etcdctl watch` gets the same deletion.
async fn watched_deletion(keys: u32) -> Result<f64, Failure> {
    let etcd = Etcd::start(keys).await?;
    let output = etcd.path("events");
    let mut watch = Command::new(&etcd.cluster.assets().etcdctl);
    watch.args(["watch", "--prefix", "/", "--endpoints", &etcd.endpoints()]);
    let _watch = watch.stdout(File::create(&output)?).kill_on_drop(true).spawn()?;
    let last = range_key(keys - 1);
    let is_seen = async |_| Ok(fs::read_to_string(&output)?.contains(&last));
    let (seen, seconds) = etcd.writing(etcd.delete(async { Ok(()) }, is_seen)).await?;
    if seen >= PATIENCE.as_secs_f64() {
        return Err("etcdctl watch has not printed the deletion".into());
    }
    Ok(seconds)
}

impl Etcd {
    async fn start(range_keys: u32) -> Result<Self, Failure> {
        let cluster = EtcdCluster::builder().plaintext().start().await?;
        let mut client = cluster.client(0).await?;
        client.put("/first", "", None).await?;
        for first in (0..range_keys).step_by(128) {
            let keys = (first..range_keys.min(first + 128)).map(range_key);
            let puts: Vec<_> = keys.map(|key| TxnOp::put(key, "x", None)).collect();
            client.txn(Txn::new().and_then(puts)).await?;
        }
        Ok(Self { cluster, writes: RefCell::default() })
    }

    fn path(&self, name: &str) -> PathBuf {
        self.cluster.dir().join(name)
    }

    fn store(&self) -> PathBuf {
        self.path("store")
    }

    fn endpoints(&self) -> String {
        let port = |member| self.cluster.declared(member).client_url.port();
        [0, 1, 2].map(|member| format!("127.0.0.1:{}", port(member))).join(",")
    }

    /// Writes until a write fails.
    async fn write(&self) -> Result<std::convert::Infallible, Failure> {
        let (mut client, mut ticks) = (self.cluster.client(0).await?, interval(POLL / 10));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            ticks.tick().await;
            let key = format!("/busy/{}", self.writes.borrow().len() % 100);
            let written = client.put(key, "x".repeat(100), None).await?;
            let revision = written.header().ok_or("no header")?.revision().unsigned_abs();
            self.writes.borrow_mut().push((revision, now()));
        }
    }

    async fn writing<T>(
        &self,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        tokio::select! {
            done = Box::pin(work) => done,
            Err(error) = Box::pin(self.write()) => Err(error),
        }
    }

    /// Returns the time of the first write after a revision.
    fn first_after(&self, revision: u64) -> Option<Instant> {
        self.writes.borrow().iter().find(|write| write.0 > revision).map(|write| write.1)
    }

    /// Deletes the range after `moment`, and waits until `has_arrived` at the reader.
    ///
    /// Returns the seconds for that, and the members' processor time beyond their earlier rate, in
    /// at least four periods.
    async fn delete(
        &self,
        moment: impl Future<Output = Result<(), Failure>>,
        has_arrived: impl AsyncFn(f64) -> Result<bool, Failure>,
    ) -> Result<(f64, f64), Failure> {
        let mut client = self.cluster.client(0).await?;
        sleep(PERIOD).await;
        let (quiet, first) = (now(), self.processor_seconds()?);
        sleep(2 * PERIOD).await;
        moment.await?;
        let (sent, before) = (now(), self.processor_seconds()?);
        let rate = (before - first) / (sent - quiet).as_secs_f64();
        client.delete("/range/", Some(DeleteOptions::new().with_prefix())).await?;
        let (deleted, time) = (now(), SystemTime::UNIX_EPOCH.elapsed()?.as_secs_f64());
        while deleted.elapsed() < PATIENCE && !has_arrived(time).await? {
            sleep(POLL).await;
        }
        let arrived = deleted.elapsed().min(PATIENCE);
        sleep((4 * PERIOD).saturating_sub(sent.elapsed())).await;
        let extra = self.processor_seconds()? - before - rate * sent.elapsed().as_secs_f64();
        Ok((arrived.as_secs_f64(), extra))
    }

    fn processor_seconds(&self) -> Result<f64, Failure> {
        let of = |member| {
            processor_seconds(self.cluster.process(member)?.ok_or("etcd has ended")?.pid())
        };
        (0..3).map(of).sum()
    }
}

fn range_key(number: u32) -> String {
    format!("/range/{number:06}")
}

impl<'a> Protector<'a> {
    /// Returns when the protector is ready.
    async fn start(
        hcpctl: &'a Path,
        etcd: &'a Etcd,
        bucket: Option<&S3Server>,
    ) -> Result<Self, Failure> {
        let mut ports = Ports::default();
        let (port, mut command) = (ports.claim()?, Command::new(hcpctl));
        command.args(["etcd", "protect", "main", "--no-drills", "--endpoints", &etcd.endpoints()]);
        command.arg(format!("--listen=127.0.0.1:{port}")).stderr(Stdio::null());
        command.env_clear().env("XDG_STATE_HOME", etcd.path("state"));
        if let Some(server) = bucket {
            command
                .args(["--store=s3://backups", "--region=us-east-1", "--endpoint"])
                .args(&server.config().endpoint)
                .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
                .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET)
                .env("AWS_CA_BUNDLE", server.ca())
                .env("HCP_UNENCRYPTED", "1");
        } else {
            command.arg("--store").arg(etcd.store());
        }
        let child = command.kill_on_drop(true).spawn()?;
        let (protector, begun) = (Self { hcpctl, etcd, port, _child: child, _ports: ports }, now());
        while !protector.is_ready().await {
            pause(begun).await?;
        }
        Ok(protector)
    }

    async fn get(&self, path: &str) -> Option<String> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).await.ok()?;
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await.ok()?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.ok().map(|_| answer)
    }

    async fn is_ready(&self) -> bool {
        self.get("/readyz").await.is_some_and(|answer| answer.split(' ').nth(1) == Some("200"))
    }

    async fn recovery_point(&self) -> Option<f64> {
        let metrics = self.get("/metrics").await?;
        let line = metrics.lines().find(|line| line.starts_with(RECOVERY_POINT))?;
        line.rsplit(' ').next()?.parse().ok()
    }

    /// Returns right after the recovery point has passed the time of the call.
    async fn next_proof(&self) -> Result<(), Failure> {
        let (begun, time) = (now(), SystemTime::UNIX_EPOCH.elapsed()?.as_secs_f64());
        while self.recovery_point().await <= Some(time) {
            pause(begun).await?;
        }
        Ok(())
    }

    /// Returns the revision of the export of `latest`, as `etcdutl` reads it.
    async fn restorable(&self, store: &Path) -> Result<u64, Failure> {
        let directory = tempfile::tempdir()?;
        let file = directory.path().join("snapshot.db");
        let mut export = Command::new(self.hcpctl);
        export.env_clear().args(["backup", "export", "main", "--at=latest"]).arg(&file);
        export.arg("--store").arg(store);
        let exported = export.output().await?;
        if !exported.status.success() {
            return Err(String::from_utf8_lossy(&exported.stderr).into());
        }
        let mut status = Command::new(&self.etcd.cluster.assets().etcdutl);
        let status = status.args(["snapshot", "status", "-w=json"]).arg(&file).output().await?;
        let status: serde_json::Value = serde_json::from_slice(&status.stdout)?;
        Ok(status["revision"].as_u64().ok_or("etcdutl prints no revision")?)
    }

    /// Returns the highest age of a write that was not restorable while the protector was ready.
    ///
    /// `restored` is the revision of the last export that has worked.
    async fn oldest_while_ready(
        &self,
        store: &Path,
        watch: Duration,
        restored: &mut u64,
    ) -> Result<f64, Failure> {
        let (begun, mut oldest) = (now(), Duration::ZERO);
        while begun.elapsed() < watch {
            let asked = now();
            if self.is_ready().await {
                *restored = self.restorable(store).await.unwrap_or(*restored);
                let first = self.etcd.first_after(*restored).unwrap_or(asked);
                oldest = oldest.max(asked.saturating_duration_since(first));
            }
            sleep(POLL).await;
        }
        Ok(oldest.as_secs_f64())
    }
}

async fn pause(begun: Instant) -> Result<(), Failure> {
    if begun.elapsed() > PATIENCE {
        return Err("the protector records nothing".into());
    }
    sleep(POLL).await;
    Ok(())
}
