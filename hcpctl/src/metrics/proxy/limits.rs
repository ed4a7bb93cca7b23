//! The flags for the limits of the proxy.

use std::num::{NonZeroU64, NonZeroUsize};
use std::time::Duration;

use hcp_metrics::exposition::Sums;
use hcp_metrics::proxy::Limits;

/// Each flag has the name of its field in [`Limits`], apart from the limit of the sums. Large and slow targets are the reason for
/// this proxy, so the first three defaults are higher than the library's.
#[derive(clap::Args)]
#[command(next_help_heading = "Limits")]
pub(super) struct LimitFlags {
    /// The longest scrape; a shorter timeout of the scraper wins
    #[arg(long = "limit-timeout", value_name = "DURATION", value_parser = period, default_value = "5m")]
    timeout: Duration,
    /// The largest response of the target, after decompression
    #[arg(long = "limit-decompressed-bytes", value_name = "BYTES", default_value = "4294967296")]
    decompressed_bytes: NonZeroU64,
    /// The most samples that the rules may keep
    #[arg(long = "limit-samples", value_name = "N", default_value = "100000000")]
    samples: NonZeroU64,
    /// The memory for a response that cannot be streamed: protobuf, or to a scraper with HTTP/1.0
    #[arg(long = "limit-kept-bytes", value_name = "BYTES", default_value = "268435456")]
    kept_bytes: NonZeroUsize,
    /// The longest line of the target
    #[arg(long = "limit-line-bytes", value_name = "BYTES", default_value = "1048576")]
    line_bytes: NonZeroUsize,
    /// The most input series that --sum remembers
    #[arg(long = "limit-sum-inputs", value_name = "N", default_value = "1000000")]
    sum_inputs: NonZeroUsize,
    /// The size of all headers of a request or a response
    #[arg(long = "limit-header-bytes", value_name = "BYTES", default_value = "65536")]
    header_bytes: NonZeroUsize,
    /// The most scrapes at the same time; others get the status 503
    #[arg(long = "limit-concurrent-scrapes", value_name = "N", default_value = "32")]
    concurrent_scrapes: NonZeroUsize,
    /// The most connections of scrapers at the same time; others wait
    #[arg(long = "limit-connections", value_name = "N", default_value = "256")]
    connections: NonZeroUsize,
    /// The time in which a scraper must send the headers of its request
    #[arg(long = "limit-request-timeout", value_name = "DURATION", value_parser = period, default_value = "30s")]
    request_timeout: Duration,
}

impl LimitFlags {
    pub(super) fn for_sums(&self, sums: Sums) -> Sums {
        sums.with_max_inputs(self.sum_inputs.get())
    }

    pub(super) fn limits(&self) -> Limits {
        let mut limits = Limits::default();
        limits.flag_prefix = Some("--limit-");
        limits.timeout = self.timeout;
        limits.decompressed_bytes = self.decompressed_bytes.get();
        limits.samples = self.samples.get();
        limits.kept_bytes = self.kept_bytes.get();
        limits.line_bytes = self.line_bytes.get();
        limits.header_bytes = self.header_bytes.get();
        limits.concurrent_scrapes = self.concurrent_scrapes.get();
        limits.connections = self.connections.get();
        limits.request_timeout = self.request_timeout;
        limits
    }
}

fn period(text: &str) -> Result<Duration, &'static str> {
    let period = crate::time::duration(text)?;
    if period.is_zero() { Err("write a duration above 0, such as 60s") } else { Ok(period) }
}
