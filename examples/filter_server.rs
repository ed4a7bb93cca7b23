//! Filters `/metrics` in a server without tower, and scrapes it once.
//!
//! `scrape` is all that the handler of any framework needs. The server here uses only `std`.
#![expect(clippy::print_stdout, reason = "an example prints")]

use std::error::Error;
use std::io::{BufRead as _, BufReader, Write as _, read_to_string};
use std::net::{TcpListener, TcpStream};

use hcp_metrics::exposition::{FilterOptions, Format, filter};
use hcp_metrics::relabel::{Rule, Rules};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

fn scrape(registry: &Registry, rules: &Rules) -> Result<Vec<u8>, Box<dyn Error>> {
    let mut all = String::new();
    encode(&mut all, registry)?;
    let options = FilterOptions::default().with_format(Format::OpenMetrics);
    let (kept, _) = filter(rules, &options, all.as_bytes())?;
    Ok(kept)
}

fn answer(mut stream: TcpStream, registry: &Registry, rules: &Rules) -> std::io::Result<()> {
    let head = BufReader::new(&stream).lines().map_while(Result::ok);
    head.take_while(|line| !line.is_empty()).for_each(drop);
    let (status, kind, body) = match scrape(registry, rules) {
        Ok(kept) => ("200 OK", CONTENT_TYPE, kept),
        Err(error) => ("500 Internal Server Error", "text/plain", error.to_string().into()),
    };
    write!(stream, "HTTP/1.0 {status}\r\nContent-Type: {kind}\r\n\r\n")?;
    stream.write_all(&body)
}

fn main() -> Result<(), Box<dyn Error>> {
    match std::env::args().nth(1).as_deref() {
        None => {}
        Some("--help") => {
            println!("usage: filter_server");
            return Ok(());
        }
        Some(_) => return Err("this example takes no arguments".into()),
    }
    let mut registry = Registry::default();
    registry.register("queue_length", "Waiting jobs", ConstGauge::new(3_i64));
    registry.register("debug_cache_entries", "Cached objects", ConstGauge::new(812_i64));
    let rules = Rules::compile(&[Rule::drop_names("debug_.*")])?;
    let listener = TcpListener::bind("127.0.0.1:0")?;

    let mut scraper = TcpStream::connect(listener.local_addr()?)?;
    scraper.write_all(b"GET /metrics HTTP/1.0\r\n\r\n")?;
    answer(listener.accept()?.0, &registry, &rules)?;
    let response = read_to_string(scraper)?;
    print!("{response}");
    assert!(response.contains("queue_length 3\n") && !response.contains("debug_"));
    Ok(())
}
