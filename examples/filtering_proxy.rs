//! Runs a filtering proxy in front of a target. Scrape it with `curl`.
//!
//! ```text
//! cargo run -p hcp-examples --example filtering_proxy -- RULES.yaml [URL | once]
//! ```
//!
//! Without a URL, the target serves the saved `/metrics` of a kube-apiserver. With `once`, the example scrapes the
//! proxy itself, prints the counts, and ends. Otherwise, it serves until Ctrl-C. The exit code is 2 after an error.

#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::convert::Infallible;
use std::error::Error;
use std::process::ExitCode;

use hcp_core::input::Input;
use hcp_metrics::LabelCompat;
use hcp_metrics::files::RuleFiles;
use hcp_metrics::proxy::{Endpoint, ProxyConfig, ProxyMetrics, ProxyService, Target, serve};
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1 as client;
use hyper::server::conn::http1 as server;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

const PAYLOAD: &[u8] = include_bytes!("../benches/data/kube-apiserver.prom.gz");

#[tokio::main]
async fn main() -> ExitCode {
    let args =
        usage::arguments(include_str!("filtering_proxy.rs"), |words| matches!(words, [_] | [_, _]));
    if let Err(error) = run(&args).await {
        eprintln!("{error}");
        return ExitCode::from(2);
    }
    ExitCode::SUCCESS
}

async fn run(args: &[String]) -> Result<(), Box<dyn Error>> {
    let rules = RuleFiles::find(&Input::read(&args[..1])?)?.select(None)?.compile()?;
    let what = args.get(1).map_or("", String::as_str);
    let is_sample = ["", "once"].contains(&what);
    if is_sample {
        eprintln!("This run uses sample data. See --help.");
    }
    let (sample, mut tasks) = (TcpListener::bind("127.0.0.1:0").await?, JoinSet::new());
    let own = format!("http://{}/metrics", sample.local_addr()?);
    let target = Target::new(if is_sample { &own } else { what })?;
    tasks.spawn(serve_payload(sample));

    // The rules of this example were written for Prometheus 2, where rules see `le` as written in the text.
    let endpoint = Endpoint::new([target], rules).with_compat(LabelCompat::Raw);
    let config = ProxyConfig::default().with_endpoint("kube-apiserver", endpoint);
    let mut registry = Registry::with_prefix("hcp_metrics_proxy");
    let service = ProxyService::new(config, ProxyMetrics::register(&mut registry))?;
    let (listener, shutdown) = (TcpListener::bind("127.0.0.1:0").await?, CancellationToken::new());
    let address = listener.local_addr()?;
    tasks.spawn(serve(listener, service, None, shutdown.clone()));
    println!("curl --compressed http://{address}/metrics/kube-apiserver");

    if what == "once" {
        let bytes = scrape(TcpStream::connect(address).await?).await?;
        let mut counts = String::new();
        encode(&mut counts, &registry)?;
        println!("{bytes} bytes came through\n\n{counts}");
    } else {
        tokio::signal::ctrl_c().await?;
    }
    shutdown.cancel();
    Ok(())
}

/// Answers every request with the compressed payload.
async fn serve_payload(listener: TcpListener) {
    let answer = service_fn(|_: Request<Incoming>| async {
        let answer = Response::builder().header("content-type", "text/plain; version=0.0.4");
        let answer = answer.header("content-encoding", "gzip").body(Full::<Bytes>::from(PAYLOAD));
        Ok::<_, Infallible>(answer.unwrap_or_default())
    });
    while let Ok((stream, _)) = listener.accept().await {
        let _ = server::Builder::new().serve_connection(TokioIo::new(stream), answer).await;
    }
}

/// Scrapes the proxy, and returns the number of bytes.
async fn scrape(stream: TcpStream) -> Result<usize, Box<dyn Error>> {
    let (mut sender, connection) = client::handshake(TokioIo::new(stream)).await?;
    let request = Request::get("/metrics/kube-apiserver").body(Full::<Bytes>::default())?;
    let answer = async { sender.send_request(request).await?.into_body().collect().await };
    tokio::select! {
        body = answer => Ok(body?.to_bytes().len()),
        broken = connection => Err(format!("the proxy closed the connection: {broken:?}").into()),
    }
}
