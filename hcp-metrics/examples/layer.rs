//! A server that filters its own `/metrics`. Without an address, it answers one request in memory.
//!
//! `cargo run -p hcp-metrics --features layer --example layer -- 127.0.0.1:9100`
#![expect(clippy::print_stdout, reason = "an example prints")]

use std::error::Error;

use axum::{Router, routing::get};
use hcp_metrics::layer::FilterLayer;
use hcp_metrics::relabel::{Rule, Rules};

fn app() -> Result<Router, Box<dyn Error>> {
    let filter = FilterLayer::new(Rules::compile(&[Rule::drop_names("go_.*")])?);
    let metrics = get(async || "go_threads 9\nprocess_open_fds 7\nup 1\n");
    let app = Router::new().route("/metrics", metrics).layer(filter.clone());
    filter.set_rules(Rules::compile(&[Rule::drop_names("(go|process)_.*")])?); // at any time
    Ok(app)
}

async fn serve(address: std::net::SocketAddr) -> Result<(), Box<dyn Error>> {
    let listener = tokio::net::TcpListener::bind(address).await?;
    println!("serving http://{}/metrics", listener.local_addr()?);
    Ok(axum::serve(listener, app()?).await?)
}

async fn scrape_once() -> Result<(), Box<dyn Error>> {
    use axum::http::Request;
    use hcp_metrics::tower_service::Service as _;

    let request = Request::get("/metrics").body(String::new())?;
    let response = app()?.call(request).await?;
    println!("GET /metrics: {}", response.status());
    let body = axum::body::to_bytes(response.into_body(), usize::MAX).await?;
    print!("{}", str::from_utf8(&body)?);
    Ok(())
}

const USAGE: &str = "usage: layer [ADDRESS], such as 127.0.0.1:9100";

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    match arguments.as_slice() {
        [flag] if flag == "--help" => println!("{USAGE}"),
        [] => scrape_once().await?,
        [address] => serve(address.parse().map_err(|_| USAGE)?).await?,
        _ => return Err(USAGE.into()),
    }
    Ok(())
}
