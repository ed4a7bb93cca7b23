//! A Go exporter that renders a payload for each scrape. Clocks can be read between two scrapes.

use std::net::SocketAddr;
use std::time::Duration;

use hcp_benches::Workload;

use crate::Failure;
use crate::dialogue::Dialogue;
use crate::peers::Peers;

/// A running `hcp-peers exporter`, for one scraper.
pub(super) struct Exporter {
    process: Dialogue,
    pub(super) address: SocketAddr,
}

impl Exporter {
    pub(super) fn start(peers: &Peers, workload: &Workload) -> Result<Self, Failure> {
        let (process, address) = Dialogue::start(&mut peers.serving("exporter", workload)?)?;
        Ok(Self { process, address })
    }

    /// Answers the waiting scrape, and waits for the next one. Returns the processor time of the
    /// exporter so far.
    pub(super) fn next_scrape(&mut self) -> Result<Duration, Failure> {
        Ok(Duration::from_nanos(self.process.ask(&"next")?))
    }
}
