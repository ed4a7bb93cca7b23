//! One table of signals, rotations and invalid files for the four services.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::Duration;

use futures_util::FutureExt as _;
use hcp_testkit::{Harm, KubeFault, S3Server, eventually};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use super::hosts::{Hosts, PATIENCE, Process, Protect, put};
use crate::logins::write_kubeconfig;

const AGENT: &str = concat!("hcpctl/", env!("CARGO_PKG_VERSION"));
const SECRETS: [&str; 2] = ["the-first-secret-of-this-test", "the-other-secret-of-this-test"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Serve,
    Protect,
    Record,
    Proxy,
}

#[derive(Clone, Copy, Debug)]
enum Row {
    ShowsItsProcess,
    OutlivesSighup,
    FollowsARotation,
    KeepsTheOldSecret(Option<&'static str>),
    FinishesAtSigterm,
    LogsEachBackupOnceInJson,
}

const TABLE: [Row; 7] = [
    Row::ShowsItsProcess,
    Row::OutlivesSighup,
    Row::FollowsARotation,
    Row::KeepsTheOldSecret(Some("\n")),
    Row::KeepsTheOldSecret(None),
    Row::FinishesAtSigterm,
    Row::LogsEachBackupOnceInJson,
];

/// A service with the file `secret`, and the other side that knows the same secret.
struct Stage {
    kind: Kind,
    hosts: Hosts,
    peer: Peer,
    /// The port of the proxy of `serve`.
    proxy_port: u16,
    secret: &'static str,
}

/// A scrape target. It also stands for each other server that a test only needs to be asked.
struct Peer {
    url: String,
    /// Holding this lock holds the answers back.
    token: Arc<Mutex<&'static str>>,
    requests: mpsc::Receiver<String>,
}

#[tokio::test(flavor = "multi_thread")]
async fn serve_keeps_the_rules_of_a_service() {
    Box::pin(run_table(Kind::Serve)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn etcd_protect_keeps_the_rules_of_a_service() {
    Box::pin(run_table(Kind::Protect)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_record_keeps_the_rules_of_a_service() {
    Box::pin(run_table(Kind::Record)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_proxy_keeps_the_rules_of_a_service() {
    Box::pin(run_table(Kind::Proxy)).await;
}

async fn run_table(kind: Kind) {
    let mut stage = Box::pin(Stage::new(kind)).await;
    let mut failed = Vec::new();
    for row in TABLE {
        if AssertUnwindSafe(Box::pin(stage.check(row))).catch_unwind().await.is_err() {
            failed.push(row);
        }
    }
    assert!(failed.is_empty(), "{kind:?} fails {failed:?}");
}

impl Stage {
    async fn new(kind: Kind) -> Self {
        let mut hosts = Hosts::new();
        let peer = Peer::start();
        let proxy_port = hosts.ports.claim().unwrap();
        let listen = format!("127.0.0.1:{proxy_port}");
        let proxy = json!({ "listen": listen, "selector": {}, "token_file": "secret" });
        fs::write(hosts.path("serve.yaml"), json!({ "metrics_proxy": proxy }).to_string()).unwrap();
        fs::write(hosts.path("rules.yaml"), "[{action: labeldrop, regex: pod}]").unwrap();
        write_kubeconfig(&hosts.path("kubeconfig"), &peer.url, "a");
        if matches!(kind, Kind::Protect | Kind::Record) {
            let mut etcd = hosts.start_all(1).await;
            etcd.user_add("root", SECRETS[0], None).await.unwrap();
            etcd.user_grant_role("root", "root").await.unwrap();
            etcd.auth_enable().await.unwrap();
            hosts.password = Some(SECRETS[0]);
        }
        Self { kind, hosts, peer, proxy_port, secret: SECRETS[0] }
    }

    async fn check(&mut self, row: Row) {
        let file = self.hosts.path("secret");
        fs::write(&file, self.secret).unwrap();
        for directory in ["store", "state"] {
            let _ = fs::remove_dir_all(self.hosts.path(directory));
        }
        let is_json = matches!(row, Row::LogsEachBackupOnceInJson);
        let mut service = self.start(if is_json { "--log-format json" } else { "" });
        self.works(&service).await;
        match row {
            Row::ShowsItsProcess => {
                let path = if self.kind == Kind::Proxy { "/-/metrics" } else { "/metrics" };
                let text = service.get(path);
                let build = concat!("hcp_build_info{version=\"", env!("CARGO_PKG_VERSION"));
                for name in [build, "process_cpu_seconds_total ", "process_resident_memory_bytes "]
                {
                    assert!(text.lines().any(|line| line.starts_with(name)), "{name}\n{text}");
                }
            }
            Row::OutlivesSighup => {
                signal(&service.process, Signal::HUP);
                logs(&mut service, "SIGHUP").await;
                self.works(&service).await;
            }
            Row::FollowsARotation => {
                fs::write(&file, SECRETS[1]).unwrap();
                Box::pin(self.accept_only(SECRETS[1])).await;
                self.works(&service).await;
            }
            Row::KeepsTheOldSecret(content) => {
                content
                    .map_or_else(|| fs::remove_file(&file), |text| fs::write(&file, text))
                    .unwrap();
                self.works(&service).await;
                signal(&service.process, Signal::HUP);
                logs(&mut service, "the old value stays in use").await;
                self.works(&service).await;
                assert_eq!(service.log().matches("the old value stays in use").count(), 1);
            }
            Row::FinishesAtSigterm => Box::pin(self.finishes_its_work(&mut service)).await,
            Row::LogsEachBackupOnceInJson => self.logs_json(&mut service).await,
        }
        assert!(SECRETS.iter().all(|secret| !service.log().contains(secret)), "{}", service.log());
    }

    fn start(&mut self, flags: &str) -> Protect {
        let etcd = "main ETCD --user root --password-file secret --period 1s";
        let line = match self.kind {
            Kind::Serve => "serve --config serve.yaml --kubeconfig kubeconfig".to_owned(),
            Kind::Protect if flags.is_empty() => format!("etcd protect {etcd} --no-drills"),
            Kind::Protect => format!("etcd protect {etcd} --every 87600h --drill-every 87600h"),
            Kind::Record => format!("backup record {etcd}"),
            Kind::Proxy => {
                format!(
                    "metrics proxy -f rules.yaml {}/metrics --target-token-file secret",
                    self.peer.url
                )
            }
        };
        let command = self.hosts.command(&format!("{line} {flags}"));
        Protect::start(&mut self.hosts, command)
    }

    /// Waits until the service has done work that needs the present secret.
    async fn works(&self, service: &Protect) {
        match self.kind {
            Kind::Protect | Kind::Record => service.caught_up().await,
            Kind::Proxy => service.wait_for("/metrics", |text| text.ends_with("up 1\n")).await,
            Kind::Serve => {
                // Without an API server, the proxy answers 503 for a good token, and 401 for others.
                let status = |token| status(self.proxy_port, token).unwrap_or_default();
                service
                    .wait_for("/livez", |text| !text.is_empty() && status(self.secret) == "503")
                    .await;
                assert_eq!(status("a-secret-that-nobody-has"), "401");
            }
        }
    }

    async fn accept_only(&mut self, secret: &'static str) {
        if self.hosts.password.is_some() {
            self.hosts.client(0).await.user_change_password("root", secret).await.unwrap();
            self.hosts.password = Some(secret);
        }
        *self.peer.token.lock().unwrap() = secret;
        self.secret = secret;
    }

    async fn finishes_its_work(&self, service: &mut Protect) {
        match self.kind {
            Kind::Serve => terminate(service).await,
            Kind::Protect | Kind::Record => {
                put(&mut self.hosts.client(0).await, 0..3).await;
                terminate(service).await;
                assert!(
                    self.hosts.run("backup export main last.db --at latest", 0).contains("3 keys")
                );
            }
            Kind::Proxy => {
                self.peer.requests.try_iter().for_each(drop);
                let answer = thread::scope(|scope| {
                    let held = self.peer.token.lock().unwrap();
                    let scrape = scope.spawn(|| service.get("/metrics"));
                    self.peer.requests.recv_timeout(PATIENCE).unwrap();
                    signal(&service.process, Signal::TERM);
                    // The port closes when the stop has begun.
                    while TcpStream::connect(("127.0.0.1", service.port)).is_ok() {
                        thread::sleep(Duration::from_millis(10));
                    }
                    drop(held);
                    scrape.join().unwrap()
                });
                assert!(answer.ends_with("up 1\n"), "{answer}");
                assert!(service.process.0.wait().unwrap().success(), "{}", service.log());
            }
        }
    }

    async fn logs_json(&self, service: &mut Protect) {
        if self.kind == Kind::Protect {
            logs(service, "the backup has passed a drill").await;
        }
        terminate(service).await;
        let log = service.log();
        let events: Vec<Value> = log.lines().map(|line| line.parse().expect(line)).collect();
        for event in &events {
            assert!(
                ["time", "level", "message"].iter().all(|key| event[key].is_string()),
                "{event}"
            );
        }
        let count = |message| events.iter().filter(|event| event["message"] == message).count();
        let expected = match self.kind {
            Kind::Protect => [1, 1],
            Kind::Record => [1, 0],
            Kind::Serve | Kind::Proxy => [0, 0],
        };
        assert!(!events.is_empty());
        assert_eq!(
            ["backup taken", "the backup has passed a drill (test restore)"].map(count),
            expected,
            "{log}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_running_backup_ends_after_sigterm() {
    let mut hosts = Hosts::new();
    hosts.start_all(1).await;
    for line in ["etcd protect main ETCD --no-drills", "backup record main ETCD"] {
        let server = S3Server::start().await.unwrap();
        let (sender, uploads) = mpsc::channel();
        // The upload takes longer than the three seconds that a recorder has for its last writes.
        server.harm(move |call| {
            let is_upload = call.query.starts_with("uploads") && sender.send(()).is_ok();
            is_upload.then_some(KubeFault::Before(Harm::Delay(Duration::from_secs(4))))
        });
        let endpoint = server.config().endpoint.as_ref().unwrap();
        let mut command = hosts
            .command(&format!("{line} --store s3://backups --endpoint {endpoint} --unencrypted"));
        with_keys(&mut command).env("AWS_CA_BUNDLE", server.ca());
        let log = hosts.path("upload.log");
        let mut process = Process(command.stderr(File::create(&log).unwrap()).spawn().unwrap());
        uploads.recv_timeout(PATIENCE).unwrap();
        drop(uploads);
        signal(&process, Signal::TERM);
        process.0.wait().unwrap();
        let log = fs::read_to_string(log).unwrap();
        assert!(has_manifest(&server.bucket().join("main")), "{line}\n{log}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_warns_if_the_store_lacks_the_last_writes() {
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(1).await;
    for (number, line) in
        ["etcd protect main ETCD --no-drills", "backup record main ETCD"].iter().enumerate()
    {
        let store = format!("store-{number}");
        let command = hosts.command(&format!("{line} --store {store}"));
        let mut service = Protect::start(&mut hosts, command);
        logs(&mut service, "recording main").await;
        fs::rename(hosts.path(&store), hosts.path(&format!("{store}-away"))).unwrap();
        fs::write(hosts.path(&store), "").unwrap();
        put(&mut etcd, 0..3).await;
        signal(&service.process, Signal::TERM);
        assert_eq!(service.process.0.wait().unwrap().code(), Some(1), "{}", service.log());
        assert!(service.log().contains("later writes are not recorded"), "{}", service.log());
    }
}

#[test]
fn each_request_names_the_program() {
    let hosts = Hosts::new();
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data");
    fs::copy(format!("{samples}/preflight.yaml"), hosts.path("fleet.yaml")).unwrap();
    fs::write(hosts.path("rules.yaml"), "[{action: labeldrop, regex: pod}]").unwrap();
    fs::write(hosts.path("payload"), "up 1\n").unwrap();
    for line in [
        "pause clusters/prod --dry-run --kubeconfig kubeconfig",
        "backup list a/b --store s3://backups --endpoint URL",
        "metrics breaks -f rules.yaml --payload etcd=payload --prometheus URL",
        "upgrade plan clusters/prod --to 4.17 -f fleet.yaml --channel stable --graph URL",
    ] {
        let peer = Peer::start();
        write_kubeconfig(&hosts.path("kubeconfig"), &peer.url, "a");
        let output = with_keys(&mut hosts.command(&line.replace("URL", &peer.url))).output();
        let heads: Vec<_> = peer.requests.try_iter().collect();
        assert!(!heads.is_empty(), "{line}: {output:?}");
        for head in heads {
            assert!(head.contains(&format!("user-agent: {AGENT}\r\n")), "{line}\n{head}");
        }
    }
}

#[tokio::test]
async fn the_client_of_the_alert_gate_follows_its_token_file() {
    let peer = Peer::start();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, SECRETS[0]).unwrap();
    let api = crate::commands::gates::api(&peer.url).with_token_file(&file).unwrap();
    for (content, sent) in [(SECRETS[0], SECRETS[0]), (SECRETS[1], SECRETS[1]), ("", SECRETS[1])] {
        fs::write(&file, content).unwrap();
        api.rules().await.unwrap_err();
        let head = peer.requests.try_recv().unwrap();
        assert!(head.contains(sent) && head.contains("user-agent: hcp/"), "{head}");
    }
}

impl Peer {
    /// Answers a request with the token and our user agent, and refuses all others.
    fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let token = Arc::new(Mutex::new(SECRETS[0]));
        let expected = Arc::clone(&token);
        let (sender, requests) = mpsc::channel();
        thread::spawn(move || {
            for stream in listener.incoming() {
                let mut stream = BufReader::new(stream.unwrap());
                let mut head = String::new();
                while stream.read_line(&mut head).is_ok_and(|length| length > 2) {}
                if sender.send(head.clone()).is_err() {
                    return;
                }
                let bearer = format!("Bearer {}\r\n", expected.lock().unwrap());
                let status = if head.contains(&bearer) && head.contains(AGENT) { 200 } else { 403 };
                let headers = "content-type: text/plain\r\ncontent-length: 5\r\nconnection: close";
                // The client may have ended.
                let _ = write!(stream.get_mut(), "HTTP/1.1 {status} \r\n{headers}\r\n\r\nup 1\n");
            }
        });
        Self { url, token, requests }
    }
}

fn with_keys(command: &mut Command) -> &mut Command {
    command
        .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
        .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET)
}

fn has_manifest(folder: &Path) -> bool {
    let mut files = fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path());
    files.any(|file| file.extension().is_some_and(|end| end == "json"))
}

fn status(port: u16, token: &str) -> Option<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
    write!(stream, "GET /targets HTTP/1.0\r\nAuthorization: Bearer {token}\r\n\r\n").ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    answer.split(' ').nth(1).map(str::to_owned)
}

fn signal(process: &Process, signal: Signal) {
    kill_process(Pid::from_child(&process.0), signal).unwrap();
}

/// Waits for these words in the log of a service that must stay alive.
async fn logs(service: &mut Protect, words: &str) {
    let found = eventually(words, PATIENCE, async || {
        assert_eq!(service.process.0.try_wait().unwrap(), None, "{}", service.log());
        service.log().contains(words).then_some(())
    });
    assert!(found.await.is_ok(), "{words}\n{}", service.log());
}

async fn terminate(service: &mut Protect) {
    signal(&service.process, Signal::TERM);
    let ended = eventually("the end", PATIENCE, async || service.process.0.try_wait().unwrap());
    assert!(ended.await.unwrap().success(), "{}", service.log());
}
