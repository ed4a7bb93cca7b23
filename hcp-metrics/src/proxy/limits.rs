//! Limits of time and memory.

use std::fmt;
use std::time::Duration;

/// The limits of the proxy.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// The longest time from the request to the end of the response. The default is 10 s.
    ///
    /// The timeout of the scraper can shorten it. A slow scraper has the same time again to read the data. Then the proxy closes the connection.
    /// Targets whose samples are merged have three quarters of this time.
    pub timeout: Duration,
    /// The time between the end of a scrape and the timeout of the scraper, so that the scraper still gets the error. The default is 0.5 s.
    pub timeout_margin: Duration,
    /// The largest response of a target after decompression, in bytes, as `body_size_limit` in Prometheus. The default is 256 MiB.
    pub decompressed_bytes: u64,
    /// The memory for merging the filtered samples of several targets, in bytes, for each response. The default is 256 MiB.
    /// The labels of the targets count too, and can double the size of the samples. A target fails if it needs more than an equal share.
    ///
    /// The samples of a single target are streamed. They need this memory only for protobuf, or if the scraper uses HTTP/1.0.
    pub kept_bytes: usize,
    /// The largest number of samples in a response after filtering, as `sample_limit` in Prometheus. The default is 1,000,000.
    pub samples: u64,
    /// The longest line in the response of a target, or metric in protobuf, in bytes. The default is 1 MiB.
    pub line_bytes: usize,
    /// The largest size of all headers of a request or response, in bytes. The default is 64 KiB.
    pub header_bytes: usize,
    /// The largest number of scrapes at the same time. The default is 32. Other scrapes get the status 503.
    pub concurrent_scrapes: usize,
    /// The largest number of connections at the same time. The default is 256. Other connections wait.
    pub connections: usize,
    /// The longest time for a TLS handshake, and for receiving the headers of a request. The default is 30 s.
    pub request_timeout: Duration,
    /// The beginning of your flags for these limits. With `--limit-`, the message about `line_bytes`
    /// names `--limit-line-bytes`. By default, messages name no flag.
    pub flag_prefix: Option<&'static str>,
}

/// A limit that a response can exceed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Limit {
    /// [`Limits::decompressed_bytes`]
    DecompressedBytes,
    /// [`Limits::kept_bytes`]
    KeptBytes,
    /// [`Limits::samples`]
    Samples,
    /// [`Limits::line_bytes`]
    LineBytes,
    /// [`Sums::with_max_inputs`](crate::exposition::Sums::with_max_inputs)
    SumInputs,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            timeout: Duration::from_secs(10),
            timeout_margin: Duration::from_millis(500),
            decompressed_bytes: 256 << 20,
            kept_bytes: 256 << 20,
            samples: 1_000_000,
            line_bytes: 1 << 20,
            header_bytes: 64 << 10,
            concurrent_scrapes: 32,
            connections: 256,
            request_timeout: Duration::from_secs(30),
            flag_prefix: None,
        }
    }
}

impl Limit {
    /// Returns the advice beside raising the limit. Rules cannot shorten what the target sends.
    pub(super) const fn remedy(self) -> &'static str {
        match self {
            Self::KeptBytes | Self::Samples => "drop more samples with rules",
            Self::DecompressedBytes => "make the target send less",
            Self::LineBytes => "make the target send shorter lines",
            Self::SumInputs => "sum fewer families",
        }
    }
}

/// Returns the host's flag for a field of [`Limits`].
pub(super) fn flag(prefix: Option<&str>, field: &str) -> Option<String> {
    Some(format!("{}{}", prefix?, field.replace('_', "-")))
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::DecompressedBytes => "decompressed_bytes",
            Self::KeptBytes => "kept_bytes",
            Self::Samples => "samples",
            Self::LineBytes => "line_bytes",
            Self::SumInputs => "sum_inputs",
        })
    }
}
