//! The changes that a process sees in months, one after the other.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use hcp_testkit::{Harm, KubeFault, S3Server, eventually};
use rustix::process::{Pid, Signal, kill_process};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::hosts::{Hosts, PATIENCE, Process, Protect, printed, put};
use crate::ends;

/// Forwards each connection to the present port of the first member, as a load balancer does.
async fn forward(listener: TcpListener, port: Arc<AtomicU16>) {
    let mut connections = JoinSet::new();
    while let Ok((mut from, _)) = listener.accept().await {
        if let Ok(mut to) = TcpStream::connect(("127.0.0.1", port.load(Ordering::SeqCst))).await {
            connections
                .spawn(async move { tokio::io::copy_bidirectional(&mut from, &mut to).await });
        }
    }
}

/// Returns the open files, and the private memory in KiB.
fn resources(process: &Process) -> (usize, u64) {
    let status = fs::read_to_string(format!("/proc/{}/status", process.0.id())).unwrap();
    let memory = printed(&status, "RssAnon:").trim().trim_end_matches(" kB").parse().unwrap();
    (fs::read_dir(format!("/proc/{}/fd", process.0.id())).unwrap().count(), memory)
}

async fn enable_login(hosts: &mut Hosts) {
    let mut etcd = hosts.client(0).await;
    etcd.user_add("root", "first", None).await.unwrap();
    etcd.user_grant_role("root", "root").await.unwrap();
    etcd.auth_enable().await.unwrap();
    hosts.password = Some("first");
    fs::write(hosts.path("password"), "first").unwrap();
}

async fn damage_a_follower(hosts: &mut Hosts) {
    // The first member leads, so the recorder has to choose between the damaged follower and the other one.
    let first = hosts.client(0).await.status().await.unwrap().header().unwrap().member_id();
    for member in 1..3 {
        let _ = hosts.client(member).await.move_leader(first).await;
    }
    hosts.stop(1);
    let (file, value) = (hosts.path("m1/member/snap/db"), b"value-0003");
    let mut database = fs::read(&file).unwrap();
    while let Some(at) = database.windows(value.len()).position(|bytes| bytes == value) {
        database[at] = b'V';
    }
    fs::write(file, database).unwrap();
    hosts.start(1, 3, "");
    hosts.client(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_process_follows_members_and_credentials_and_outlasts_faults() {
    let (mut hosts, s3) = (Hosts::new(), S3Server::start().await.unwrap());
    hosts.start_all(1).await;
    enable_login(&mut hosts).await;
    let (listener, target) = (
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
        Arc::new(AtomicU16::new(hosts.client_ports[0])),
    );
    let endpoint = listener.local_addr().unwrap();
    let _balancer = JoinSet::from_iter([forward(listener, Arc::clone(&target))]);
    let in_bucket = |hosts: &Hosts, line: &str| {
        let config = s3.config();
        let mut command = hosts.command(&format!(
            "{line} --store s3://{} --endpoint {}",
            config.bucket,
            config.endpoint.as_ref().unwrap()
        ));
        command
            .env("HCP_UNENCRYPTED", "1")
            .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET)
            .env("AWS_CA_BUNDLE", s3.ca());
        command
    };
    let line = format!(
        "etcd protect main --endpoints {endpoint} --cacert ca.crt --user root --password-file password --period 1s --no-drills"
    );
    let command = in_bucket(&hosts, &line);
    let protect = Protect::start(&mut hosts, command);
    let mut written = 0;
    let mut step = async |hosts: &Hosts, name: &str| {
        println!("after {name}");
        put(&mut hosts.client(0).await, written..written + 10).await;
        written += 10;
        protect.caught_up().await;
    };
    step(&hosts, "the start").await;

    for member in 1..3 {
        let add =
            async || hosts.client(0).await.member_add([hosts.peer_url(member)], None).await.ok();
        Box::pin(eventually("a new member", PATIENCE, add)).await.unwrap();
        hosts.start(member, member + 1, "--initial-cluster-state=existing");
        hosts.client(member).await;
    }
    protect
        .wait_for("/metrics", |text| text.contains("healthy_voters{hosted_cluster=\"main\"} 3"))
        .await;
    hosts.stop(0);
    hosts.client(1).await;
    protect.caught_up().await;
    protect.wait_for("/metrics", |text| text.contains("reason=\"etcd-degraded\"")).await;
    hosts.start(0, 3, "");
    step(&hosts, "the growth").await;
    protect.has_no_problem().await;
    let before = resources(&protect.process);

    hosts.stop_all();
    hosts.client_ports = [(); 3].map(|()| hosts.ports.claim().unwrap());
    target.store(hosts.client_ports[0], Ordering::SeqCst);
    hosts.start_all(3).await;
    step(&hosts, "new addresses").await;

    hosts.client(0).await.user_change_password("root", "second").await.unwrap();
    hosts.password = Some("second");
    fs::write(hosts.path("password"), "second").unwrap();
    step(&hosts, "a new password").await;

    hosts.stop_all();
    hosts.issue_certificates(None);
    hosts.start_all(3).await;
    step(&hosts, "a new CA").await;

    s3.harm(|call| {
        (call.method == "PUT").then_some(KubeFault::Before(Harm::S3(403, "QuotaExceeded")))
    });
    put(&mut hosts.client(0).await, 9000..9001).await;
    protect
        .wait_for("/readyz", |answer| {
            answer.contains(" 503 ") && answer.contains("recording-behind")
        })
        .await;
    s3.harm(|_| None);
    step(&hosts, "a full store").await;
    protect.has_no_problem().await;

    Box::pin(damage_a_follower(&mut hosts)).await;
    hosts.stop(2);
    step(&hosts, "a divergent follower, and the loss of the other one").await;
    hosts.start(2, 3, "");
    hosts.client(2).await;
    step(&hosts, "its return").await;

    let (log, after) = (protect.log(), resources(&protect.process));
    println!("{log}\nopen files and memory: {before:?}, then {after:?}");
    assert!(after.0 <= before.0 + 6 && after.1 <= before.1 * 3 / 2);
    for words in ["LOST DATA", "another history", "history differs", "hyper::"] {
        assert!(!log.contains(words), "{words}");
    }
    let spans = ends(&mut in_bucket(&hosts, "backup list main"), 0).1;
    assert_eq!(spans.matches("recorded from").count(), 1, "{spans}");
    ends(&mut in_bucket(&hosts, "backup export main fold.db --at latest"), 0);
    let found = hcp::etcd::snapshot::read(&hosts.path("fold.db"), "key/").unwrap();
    let ledger = (0..written)
        .chain([9000])
        .map(|it| (format!("key/{it:04}").into(), format!("value-{it:04}").into()));
    assert_eq!(found, ledger.collect());
    assert_eq!(hcp::etcd::snapshot::inspect(&hosts.path("fold.db")).unwrap().members.len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recorder_expires_segments_proves_idle_time_and_gives_up_without_its_password() {
    let mut hosts = Hosts::new();
    hosts.start_all(1).await;
    enable_login(&mut hosts).await;
    let record = |hosts: &Hosts| {
        let mut command = hosts.command(
            "backup record main ETCD --user root --password-file password --period 200ms --keep 1s",
        );
        Process(command.stderr(fs::File::create(hosts.path("log")).unwrap()).spawn().unwrap())
    };
    let log = |hosts: &Hosts| fs::read_to_string(hosts.path("log")).unwrap();
    let (mut recorder, mut etcd) = (record(&hosts), hosts.client(0).await);
    let has_expired = async || {
        put(&mut etcd.clone(), 0..1).await;
        let chain = fs::read_dir(hosts.path("store/main/changes")).ok()?.next()?.unwrap().path();
        let first = fs::read_dir(chain).ok()?.map(|file| file.unwrap().file_name()).min()?;
        let base = fs::read_dir(hosts.path("store/main"))
            .unwrap()
            .filter(|it| it.as_ref().unwrap().path().extension().is_some_and(|it| it == "json"));
        Some(first).filter(|_| base.count() > 1)
    };
    let first = eventually("a second base", PATIENCE, has_expired).await.unwrap();
    eventually("an expired segment", PATIENCE, async || {
        has_expired().await.filter(|now| *now != first)
    })
    .await
    .unwrap();

    // The last period has no write, so it has no segment.
    let segments = || fs::read_dir(hosts.path("store/main")).unwrap().count();
    let before = segments();
    put(&mut etcd, 1..2).await;
    eventually("an idle time", PATIENCE, async || (segments() > before).then_some(()))
        .await
        .unwrap();
    kill_process(Pid::from_child(&recorder.0), Signal::TERM).unwrap();
    assert!(recorder.0.wait().unwrap().success(), "{}", log(&hosts));
    let until = printed(&log(&hosts), "recorded until ").split(',').next().unwrap().to_owned();
    assert!(hosts.run(&format!("backup export main idle.db --at {until}"), 0).contains("2 keys"));

    let mut recorder = record(&hosts);
    eventually("the start", PATIENCE, async || {
        log(&hosts).contains("recording main").then_some(())
    })
    .await
    .unwrap();
    put(&mut etcd, 2..3).await;
    etcd.user_change_password("root", "unknown").await.unwrap();
    let recorder = std::cell::RefCell::new(&mut recorder);
    let ended =
        eventually("the end", PATIENCE, async || recorder.borrow_mut().0.try_wait().unwrap())
            .await
            .unwrap();
    assert_eq!(ended.code(), Some(3));
    assert!(log(&hosts).contains("incorrect user name or password"), "{}", log(&hosts));
}
