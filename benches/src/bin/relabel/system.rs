//! The saving that a user gets: the processor time of a real Prometheus with its own rules, against
//! that of a Prometheus behind the proxy plus that of the proxy.
//!
//! Both servers run at the same time, so that other work on the machine affects them equally. The
//! clocks are read whenever a request reaches the exporter. The time between two requests is then
//! one whole scrape, with storing its samples. No response has TLS. The proxy asks its local target
//! for no gzip.

mod exporter;
mod prometheus;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, thread};

use hcp_benches::{Better, Figure, Row, SEED_RULES, Workload, compile};
use hcp_metrics::proxy::{Endpoint, ProxyConfig, ProxyMetrics, ProxyService, Target, serve};
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;

use self::exporter::Exporter;
use self::prometheus::Prometheus;
use crate::Failure;
use crate::compare::progress;
use crate::peers::Peers;
use crate::race::Side;

/// The first scrapes create the series and fill the caches, and do not count.
const WARM_UP_SCRAPES: usize = 4;
const ROUNDS: usize = 7;
const SCRAPES_PER_ROUND: u32 = 4;

/// A payload with its rules, and the settings of its row.
struct SystemCase {
    workload: Workload,
    /// `true` if the Prometheus with its own rules asks for gzip, which is its default.
    gzip: bool,
    goal: Option<f64>,
}

/// The proxy, on a thread of its own.
struct Proxy {
    address: SocketAddr,
    /// The folder of its thread in `/proc`.
    thread: PathBuf,
    _runtime: Runtime,
}

/// The processor time of a scrape, or of all scrapes so far.
#[derive(Clone, Copy)]
struct Cost {
    prometheus: Duration,
    proxy: Duration,
    exporter: Duration,
}

/// The measurements of one Prometheus.
struct Scrapes {
    /// The mean cost of a scrape in each round, or `None` after a timeout.
    rounds: Vec<Option<Cost>>,
    /// The number of samples that each scrape without a timeout has stored.
    stored: u64,
}

/// Measures the user's workloads, or else the recorded kube-apiserver. `program` is Prometheus 3.
#[expect(clippy::print_stderr, reason = "names the rows that are missing")]
pub(crate) fn rows(peers: &Peers, program: &Path, own: &[Workload]) -> Result<Vec<Row>, Failure> {
    if !cfg!(target_os = "linux") {
        eprintln!("not measured: the whole system, because its clocks are read from Linux' /proc");
        return Ok(Vec::new());
    }
    let case =
        |workload: &Workload| SystemCase { workload: workload.clone(), gzip: true, goal: None };
    let cases = if own.is_empty() { usual_cases()? } else { own.iter().map(case).collect() };
    let mut rows = Vec::new();
    for case in &cases {
        let name = format!("whole system, {}", case.workload.name);
        let measured = measure(peers, program, case).and_then(|sides| compare(&name, case, sides));
        rows.extend(measured.map_err(|why| format!("{name}: {why}"))?);
    }
    Ok(rows)
}

fn usual_cases() -> Result<Vec<SystemCase>, Failure> {
    let payload = Workload::kube_apiserver()?.payload;
    let case = |name, rules: &str, gzip, goal| {
        let workload = Workload::new(name, rules.to_owned(), payload.clone());
        SystemCase { workload, gzip, goal }
    };
    let three_families = include_str!("../../../rules/three-families.yaml");
    let derived = include_str!("../../../rules/kube-prometheus-set.yaml");
    Ok(vec![
        case("three families", three_families, true, Some(3.5)),
        case("three families, against no compression", three_families, false, None),
        case("derived from kube-prometheus", derived, true, Some(1.7)),
        // Prometheus caches its decisions, so no proxy wins if the rules keep most series.
        case("the documentation's example", SEED_RULES, true, None),
    ])
}

/// Returns the rows of a case. A round with a timeout is left out of both sides.
fn compare(name: &str, case: &SystemCase, sides: [Scrapes; 2]) -> Result<Vec<Row>, Failure> {
    let [direct, proxied] = sides;
    if direct.stored != proxied.stored {
        let counts = format!("{} samples, but {} behind the proxy", direct.stored, proxied.stored);
        return Err(format!("Prometheus has stored {counts}").into());
    }
    let name = format!("{name}, keeps {}", direct.stored);
    let pairs = direct.rounds.into_iter().zip(proxied.rounds);
    let (direct, proxied): (Vec<_>, Vec<_>) =
        pairs.filter_map(|(one, other)| one.zip(other)).unzip();
    if 2 * proxied.len() < ROUNDS {
        return Err("scrapes have timed out in most rounds; use a quieter machine".into());
    }
    progress(&format!("{name}, in {} rounds", proxied.len()));
    let totals = |rounds: &[Cost]| {
        Side::of_rounds(rounds.iter().map(|cost| cost.prometheus + cost.proxy).collect())
    };
    let ours = totals(&proxied);
    let theirs = totals(&direct);
    let round = ours.median_round(&theirs);
    let (direct, proxied) = (direct[round], proxied[round]);
    let millis = |time: Duration| time.as_secs_f64() * 1e3;
    let own = millis(proxied.prometheus + proxied.proxy);
    let other = millis(direct.prometheus);
    let with_exporter = (other + millis(direct.exporter)) / (own + millis(proxied.exporter));
    Ok(vec![
        Row::faster(
            &name,
            ("ms/scrape", Better::Smaller),
            Figure::new(own, ours.spread()),
            ("Prometheus with its own rules", Figure::new(other, theirs.spread())),
            case.goal,
        ),
        Row::plain("  of this, the proxy", "ms/scrape", millis(proxied.proxy)),
        Row::plain("  besides, the exporter", "ms/scrape", millis(proxied.exporter))
            .beside("without the proxy", millis(direct.exporter)),
        Row::plain("  the ratio with the exporter's time", "×", with_exporter),
    ])
}

/// Measures a Prometheus with its own rules, and a Prometheus behind the proxy.
fn measure(peers: &Peers, program: &Path, case: &SystemCase) -> Result<[Scrapes; 2], Failure> {
    let rules = &case.workload.rules;
    let direct = Exporter::start(peers, &case.workload)?;
    let behind = Exporter::start(peers, &case.workload)?;
    let proxy = Proxy::start(behind.address, rules)?;
    let with_rules = Prometheus::start(program, direct.address, rules, case.gzip)?;
    let without_rules = Prometheus::start(program, proxy.address, "[]", true)?;
    thread::scope(|scope| {
        let own_rules = scope.spawn(|| scrapes(direct, with_rules, None));
        let proxied = scrapes(behind, without_rules, Some(&proxy.thread))?;
        Ok([own_rules.join().map_err(|_| "a measurement has panicked")??, proxied])
    })
}

/// Measures all rounds. `proxy` is the folder of the proxy's thread in `/proc`.
#[expect(clippy::needless_pass_by_value, reason = "Prometheus must end with its measurement")]
fn scrapes(
    mut exporter: Exporter,
    prometheus: Prometheus,
    proxy: Option<&Path>,
) -> Result<Scrapes, Failure> {
    let scrapes = WARM_UP_SCRAPES + ROUNDS * SCRAPES_PER_ROUND as usize;
    let mut clocks = Vec::new();
    for _ in 0..=scrapes {
        clocks.push(Cost {
            exporter: exporter.next_scrape()?,
            prometheus: prometheus.threads()?.iter().map(worked).sum::<Result<_, _>>()?,
            proxy: proxy.map_or(Ok(Duration::ZERO), worked)?,
        });
    }
    let stored = prometheus.stored_samples()?;
    let kept = stored.iter().copied().max().unwrap_or(0);
    if kept == 0 {
        let why = "no scrape has stored a sample: the rules keep nothing, or each scrape takes \
                   more than a second; use a quieter machine or a smaller payload";
        return Err(why.into());
    }
    if stored.len() < scrapes || stored.iter().any(|count| ![0, kept].contains(count)) {
        return Err(format!("{scrapes} scrapes have stored {stored:?} samples").into());
    }
    let round = |first: usize| {
        let end = first + SCRAPES_PER_ROUND as usize;
        let mean = |clock: fn(&Cost) -> Duration| {
            clock(&clocks[end]).saturating_sub(clock(&clocks[first])) / SCRAPES_PER_ROUND
        };
        // A timeout also changes the work of the next scrape.
        (!stored[first - 1..end].contains(&0)).then(|| Cost {
            prometheus: mean(|cost| cost.prometheus),
            proxy: mean(|cost| cost.proxy),
            exporter: mean(|cost| cost.exporter),
        })
    };
    let rounds =
        (WARM_UP_SCRAPES..scrapes).step_by(SCRAPES_PER_ROUND as usize).map(round).collect();
    Ok(Scrapes { rounds, stored: kept })
}

/// Returns the processor time of a thread. `stat` would count it only in steps of 10 ms.
fn worked(thread: impl AsRef<Path>) -> Result<Duration, Failure> {
    let file = thread.as_ref().join("schedstat");
    let text = fs::read_to_string(&file).map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(Duration::from_nanos(text.split(' ').next().unwrap_or_default().parse()?))
}

impl Proxy {
    fn start(target: SocketAddr, rules: &str) -> Result<Self, Failure> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let thread = runtime.spawn(async { fs::canonicalize("/proc/thread-self") });
        let thread = runtime.block_on(thread)??;
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
        let address = listener.local_addr()?;
        let target = Target::new(&format!("http://{target}/metrics"))?;
        let endpoint = Endpoint::new([target], compile(rules)?);
        let config = ProxyConfig::default().with_endpoint(prometheus::COMPONENT, endpoint);
        let service = ProxyService::new(config, ProxyMetrics::default())?;
        runtime.spawn(serve(listener, service, None, CancellationToken::new()));
        Ok(Self { address, thread, _runtime: runtime })
    }
}
