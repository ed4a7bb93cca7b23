//! Our proxy between a target and a scraper, with TLS and gzip on both sides. Both are played by another process, so the
//! CPU time of this process is that of the proxy.

use std::path::PathBuf;
use std::time::Duration;

use hcp_benches::{Row, Workload};
use hcp_metrics::proxy::{
    Endpoint, ProxyConfig, ProxyMetrics, ProxyService, ServerTls, Target, TargetTls, serve,
};
use serde::Deserialize;
use stats_alloc::Region;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;

use crate::core::time;
use crate::dialogue::Dialogue;
use crate::ours::Tally;
use crate::peers::Peers;
use crate::{ALLOCATOR, Failure};

/// A running proxy with one endpoint for each target.
pub(crate) struct Proxy {
    site: Dialogue,
    urls: Vec<String>,
    _runtime: Runtime,
}

/// The greeting of `hcp-peers site`.
#[derive(Deserialize)]
struct Site {
    target: String,
    certificate: PathBuf,
    key: PathBuf,
}

/// The result of one scrape of each target.
#[derive(Deserialize)]
pub(crate) struct Scraped {
    #[serde(flatten)]
    pub(crate) tally: Tally,
    p99_millis: f64,
}

impl Proxy {
    pub(crate) fn start(peers: &Peers, workload: &Workload, targets: u16) -> Result<Self, Failure> {
        let (site, Site { target, certificate, key }) =
            Dialogue::start(&mut peers.serving("site", workload)?)?;
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
        let (address, rules) = (listener.local_addr()?, workload.compile()?);
        let target = Target::new(&target)?.with_tls(TargetTls::from_ca_file(&certificate)?);
        let config = (0..targets).fold(ProxyConfig::default(), |config, number| {
            config.with_endpoint(
                number.to_string(),
                Endpoint::new([target.clone()], rules.clone()).with_compression(true),
            )
        });
        let service = ProxyService::new(config, ProxyMetrics::default())?;
        let tls = ServerTls::from_files(certificate, key)?;
        runtime.spawn(serve(listener, service, Some(tls), CancellationToken::new()));
        let urls = (0..targets).map(|number| format!("https://{address}/metrics/{number}"));
        Ok(Self { site, urls: urls.collect(), _runtime: runtime })
    }

    /// Scrapes every target once, 16 at a time.
    pub(crate) fn scrape(&mut self) -> Result<Scraped, Failure> {
        self.site.ask(&self.urls)
    }
}

/// Measures one proxy in front of 1,000 etcd members.
pub(crate) fn many_targets(peers: &Peers) -> Result<Vec<Row>, Failure> {
    const TARGETS: u16 = 1000;
    let workload = Workload::etcd()?;
    let region = Region::new(ALLOCATOR);
    let mut proxy = Proxy::start(peers, &workload, TARGETS)?;
    let scraping = std::thread::spawn(move || time(|| proxy.scrape()));
    let mut peak = 0;
    while !scraping.is_finished() {
        let change = region.change();
        peak = peak.max(change.bytes_allocated.saturating_sub(change.bytes_deallocated));
        std::thread::sleep(Duration::from_millis(5));
    }
    let (worked, scraped) = scraping.join().map_err(|_| "the scraper has panicked")?;
    let mebibytes = f64::from(u32::try_from(peak >> 10)?) / 1024.0;
    Ok(vec![
        Row::plain("1,000 targets through one proxy: peak heap", "MiB", mebibytes),
        Row::plain("  CPU time of a scrape", "ms", worked.as_secs_f64() * 1e3 / f64::from(TARGETS)),
        Row::plain("  elapsed time, 99th percentile, 16 at a time", "ms", scraped?.p99_millis),
    ])
}
