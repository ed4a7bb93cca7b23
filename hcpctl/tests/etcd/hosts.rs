//! [`Hosts`]: members that a test starts as systemd would, and [`Protect`]: the command beside them.

use std::fs::{self, File, Permissions};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Duration;

use etcd_client::{Certificate, Client, ConnectOptions, TlsOptions};
use hcp::etcd::{Clock as _, SystemClock};
use hcp_testkit::{EtcdAssets, Pki, Ports, eventually};
use tempfile::TempDir;

use crate::{ends, hcpctl};

pub(super) const PATIENCE: Duration = Duration::from_secs(90);

/// Three hosts. etcd has its own user if the test runs as root.
pub(super) struct Hosts {
    processes: [Option<Process>; 3],
    pub(super) dir: TempDir,
    pub(super) ports: Ports,
    pub(super) client_ports: [u16; 3],
    peer_ports: [u16; 3],
    pub(super) owner: (u32, u32),
    pub(super) password: Option<&'static str>,
}

/// A process that is killed when the value is dropped.
pub(super) struct Process(pub(super) Child);

pub(super) struct Protect {
    pub(super) process: Process,
    pub(super) port: u16,
    log: PathBuf,
}

impl Hosts {
    pub(super) fn new() -> Self {
        let (dir, mut ports) = (tempfile::tempdir().unwrap(), Ports::default());
        fs::set_permissions(&dir, Permissions::from_mode(0o755)).unwrap();
        // The other user may not be able to enter the checkout.
        fs::copy(EtcdAssets::find().unwrap().etcd, dir.path().join("etcd")).unwrap();
        let own = (rustix::process::getuid().as_raw(), rustix::process::getgid().as_raw());
        let owner = if own.0 == 0 { (4242, 4243) } else { own };
        let [client_ports, peer_ports] = [(); 2].map(|()| [(); 3].map(|()| ports.claim().unwrap()));
        let hosts = Self {
            processes: Default::default(),
            dir,
            ports,
            client_ports,
            peer_ports,
            owner,
            password: None,
        };
        hosts.issue_certificates(None);
        (0..3).for_each(|member| hosts.wipe(member));
        hosts
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Replaces the CA, and the certificate of all members.
    pub(super) fn issue_certificates(&self, life: Option<Duration>) {
        let scratch = tempfile::tempdir().unwrap();
        let pki = Pki::new(scratch.path(), "ca").unwrap();
        let pair = match life {
            Some(life) => pki.server_cert_until("etcd", SystemClock.now() + life),
            None => pki.server_cert("etcd", "etcd"),
        };
        let pair = pair.unwrap();
        for (from, to) in [(pki.ca(), "ca.crt"), (&pair.cert, "tls.crt"), (&pair.key, "tls.key")] {
            fs::write(self.path(to), fs::read(from).unwrap()).unwrap();
            fs::set_permissions(self.path(to), Permissions::from_mode(0o644)).unwrap();
        }
    }

    /// Leaves the member an empty data directory.
    pub(super) fn wipe(&self, member: usize) {
        let data = self.path(&format!("m{member}"));
        let _ = fs::remove_dir_all(&data);
        fs::create_dir(&data).unwrap();
        chown(&data, Some(self.owner.0), Some(self.owner.1)).unwrap();
    }

    /// Gives the member a new host: other ports, and an empty data directory.
    pub(super) fn move_away(&mut self, member: usize) {
        self.stop(member);
        self.client_ports[member] = self.ports.claim().unwrap();
        self.peer_ports[member] = self.ports.claim().unwrap();
        self.wipe(member);
    }

    pub(super) fn url(&self, member: usize) -> String {
        format!("https://127.0.0.1:{}", self.client_ports[member])
    }

    pub(super) fn peer_url(&self, member: usize) -> String {
        format!("http://127.0.0.1:{}", self.peer_ports[member])
    }

    /// Starts a member of a cluster of this size.
    pub(super) fn start(&mut self, member: usize, size: usize, flags: &str) {
        let all: Vec<_> =
            (0..size).map(|other| format!("m{other}={}", self.peer_url(other))).collect();
        let (url, peer, all) = (self.url(member), self.peer_url(member), all.join(","));
        let line = format!(
            "--name=m{member} --data-dir=m{member} --listen-client-urls={url} --advertise-client-urls={url} \
             --listen-peer-urls={peer} --initial-advertise-peer-urls={peer} --initial-cluster={all} \
             --cert-file=tls.crt --key-file=tls.key --bcrypt-cost=4 --log-level=error {flags}"
        );
        let mut etcd = Command::new(self.path("etcd"));
        etcd.current_dir(&self.dir)
            .args(line.split_whitespace())
            .uid(self.owner.0)
            .gid(self.owner.1);
        let log = File::options().create(true).append(true).open(self.path("etcd.log")).unwrap();
        // Another thread may have forked while the copy of the program was open for writing.
        let started = (0..1000).find_map(|_| etcd.stderr(log.try_clone().unwrap()).spawn().ok());
        self.processes[member] = Some(Process(started.unwrap()));
    }

    pub(super) async fn start_all(&mut self, size: usize) -> Client {
        (0..size).for_each(|member| self.start(member, size, ""));
        for member in 1..size {
            self.client(member).await;
        }
        self.client(0).await
    }

    pub(super) fn stop(&mut self, member: usize) {
        self.processes[member] = None;
    }

    pub(super) fn stop_all(&mut self) {
        self.processes = Default::default();
    }

    /// Waits until the member serves.
    pub(super) async fn client(&self, member: usize) -> Client {
        let ca = Certificate::from_pem(fs::read(self.path("ca.crt")).unwrap());
        let options = ConnectOptions::new()
            .with_tls(TlsOptions::new().ca_certificate(ca))
            .with_timeout(Duration::from_secs(5));
        let options = self
            .password
            .into_iter()
            .fold(options, |options, password| options.with_user("root", password));
        let connect = async || {
            let mut etcd = Client::connect([self.url(member)], Some(options.clone())).await.ok()?;
            etcd.get("any", None).await.is_ok().then_some(etcd)
        };
        let found = Box::pin(eventually("a member", PATIENCE, connect)).await;
        found.unwrap_or_else(|_| panic!("{}", fs::read_to_string(self.path("etcd.log")).unwrap()))
    }

    /// `ETCD` in the line stands for the flags that reach the first member.
    pub(super) fn command(&self, line: &str) -> Command {
        let mut command =
            hcpctl(&line.replace("ETCD", &format!("--endpoints {} --cacert ca.crt", self.url(0))));
        // This directory has etcd, but no `etcdutl`.
        let programs = self.dir.path().display();
        command
            .current_dir(&self.dir)
            .env("HCP_STORE", "store")
            .env("XDG_STATE_HOME", self.path("state"))
            .env("PATH", format!("{programs}:/usr/bin:/bin"));
        command
    }

    /// Checks the exit code, and returns all output.
    pub(super) fn run(&self, line: &str, code: i32) -> String {
        let (out, err) = ends(&mut self.command(line), code);
        println!("$ hcpctl {line}\n{err}{out}");
        err + &out
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

impl Protect {
    pub(super) fn start(hosts: &mut Hosts, mut command: Command) -> Self {
        let (port, log) = (hosts.ports.claim().unwrap(), hosts.path("protect.log"));
        command.arg(format!("--listen=127.0.0.1:{port}")).stderr(File::create(&log).unwrap());
        Self { process: Process(command.spawn().unwrap()), port, log }
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    /// Returns the whole answer, or nothing if there is none.
    pub(super) fn get(&self, path: &str) -> String {
        let ask = || {
            let (mut stream, mut answer) =
                (TcpStream::connect(("127.0.0.1", self.port))?, String::new());
            write!(stream, "GET {path} HTTP/1.0\r\n\r\n")?;
            stream.read_to_string(&mut answer).map(|_| answer)
        };
        ask().unwrap_or_default()
    }

    pub(super) async fn wait_for(&self, path: &str, is_reached: impl Fn(&str) -> bool) {
        let found =
            eventually(path, PATIENCE, async || is_reached(&self.get(path)).then_some(())).await;
        assert!(found.is_ok(), "{}\n{}", self.get(path), self.log());
    }

    /// Waits until a metric with a time has passed this moment.
    pub(super) async fn passes_now(&self, metric: &str) {
        let (now, series) = (
            SystemClock.now().as_duration().as_secs_f64(),
            format!("{metric}{{hosted_cluster=\"main\"}} "),
        );
        let is_later = |line: &str| {
            line.strip_prefix(&series).is_some_and(|time| time.parse::<f64>().unwrap() > now)
        };
        self.wait_for("/metrics", |text| text.lines().any(is_later)).await;
    }

    /// Waits until all earlier writes are in the store.
    pub(super) async fn caught_up(&self) {
        self.passes_now("hcp_etcd_backup_recovery_point_timestamp_seconds").await;
    }

    pub(super) async fn has_no_problem(&self) {
        let is_healthy = |text: &str| {
            text.contains("hcp_etcd_cluster_state{hosted_cluster=\"main\",state=\"healthy\"} 1")
        };
        self.wait_for("/metrics", |text| is_healthy(text) && !text.contains("hcp_problems{")).await;
    }
}

pub(super) async fn put(etcd: &mut Client, numbers: std::ops::Range<u32>) {
    for number in numbers {
        etcd.put(format!("key/{number:04}"), format!("value-{number:04}"), None).await.unwrap();
    }
}

/// Returns the arguments of the whole command that follows `after`, for a run without a question.
pub(super) fn printed_run(output: &str, after: &str) -> String {
    let command = printed(output, &format!("{after}run `hcpctl ")).trim_end_matches('`');
    format!("{} --yes", command.replace(" --dry-run", ""))
}

/// Returns the words of the first hint or next step that follow `after`, up to the end of a clause.
pub(super) fn printed<'a>(output: &'a str, after: &str) -> &'a str {
    output.split_once(after).expect(after).1.split(['\n', ';']).next().unwrap()
}
