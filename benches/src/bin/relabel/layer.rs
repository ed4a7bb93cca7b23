//! The cost of `FilterLayer` in a server that encodes its metrics with `prometheus-client`.
//!
//! A pass is one scrape over loopback, without compression. The scraper only discards the bytes.

use std::sync::Arc;

use hcp_benches::Row;
use hcp_metrics::layer::FilterLayer;
use hcp_metrics::relabel::{Rule, Rules};
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use tokio::io::{AsyncWriteExt as _, BufReader, copy_buf, sink};
use tokio::net::{TcpListener, TcpStream};
use tower::{Layer as _, service_fn};

use crate::Failure;
use crate::ours::{CHUNK, Pass, Tally};
use crate::race::{ROUNDS, Side};

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The rule drops a tenth of the series.
pub(crate) fn row() -> Result<Row, Failure> {
    let runtime = &tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let registry = &Arc::new(registry());
    let layer = FilterLayer::new(Rules::compile(&[Rule::drop_names("shop_part0_.*")])?);
    let scrape = |layer| runtime.block_on(scrape(registry, layer));
    let percent = 100 * scrape(Some(&layer))? / scrape(None)?;
    if !(89..=90).contains(&percent) {
        return Err(format!("the layer has kept {percent} % of the bytes, and not 90 %").into());
    }
    let mut sides = [Side::default(), Side::default()];
    for _ in 0..ROUNDS {
        for (side, layer) in sides.iter_mut().zip([Some(&layer), None]) {
            let mut pass: Pass<'_> = Box::new(move || scrape(layer).map(|_| Tally::default()));
            side.run(&mut pass)?;
        }
    }
    let [with, without] = sides[0].median_rounds(&sides[1]).map(|round| round.nanos(1e6).median);
    let name = "a server with 100,000 series and FilterLayer";
    Ok(Row::at_most(name, "ms/scrape", with, "without the layer", without, 1.3))
}

/// Returns 50,000 series of counters, and as many of histograms.
fn registry() -> Registry {
    let labels = |number: u32| {
        [
            ("method", if number.is_multiple_of(3) { "POST" } else { "GET" }.to_owned()),
            ("route", format!("/api/v1/items/{}", number / 5)),
            ("status", (100 * (1 + number % 5)).to_string()),
        ]
    };
    let mut registry = Registry::with_prefix("shop");
    for part in 0..10 {
        let requests = Family::<_, Counter>::default();
        for number in 0..5_000 {
            requests.get_or_create(&labels(number)).inc_by(number.into());
        }
        let durations = Family::<_, Histogram>::new_with_constructor(|| {
            Histogram::new(exponential_buckets(0.001, 2.0, 17))
        });
        for number in 0..250 {
            durations.get_or_create(&labels(number)).observe(f64::from(number) / 7.0);
        }
        registry.register(format!("part{part}_requests"), "The requests", requests);
        registry.register(format!("part{part}_duration_seconds"), "Their duration", durations);
    }
    registry
}

/// Serves one request, and returns the length of the response.
async fn scrape(registry: &Arc<Registry>, layer: Option<&FilterLayer>) -> Result<u64, Failure> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let mut scraper = TcpStream::connect(listener.local_addr()?).await?;
    scraper.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await?;
    let metrics = service_fn(|_| {
        let registry = Arc::clone(registry);
        async move {
            let mut text = String::new();
            encode(&mut text, &registry)?;
            let head = http::Response::builder().header("content-type", OPEN_METRICS);
            Ok::<_, Failure>(head.body(text)?)
        }
    });
    let (server, stream) = (http1::Builder::new(), TokioIo::new(listener.accept().await?.0));
    let serving = async {
        match layer.map(|layer| TowerToHyperService::new(layer.layer(metrics))) {
            Some(filtered) => server.serve_connection(stream, filtered).await,
            None => server.serve_connection(stream, TowerToHyperService::new(metrics)).await,
        }
    };
    let (mut scraper, mut nowhere) = (BufReader::with_capacity(CHUNK, scraper), sink());
    let (ended, length) = tokio::join!(serving, copy_buf(&mut scraper, &mut nowhere));
    ended?;
    Ok(length?)
}
