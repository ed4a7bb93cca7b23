//! `hcp-peers`: the Go program with the code of Prometheus and `VictoriaMetrics`, built from `benches/peers`.

use std::path::PathBuf;

use crate::error::Result;
use crate::golang::{self, Pins, Stamp};
use crate::suite::{PEERS, own_folder};

/// The state of `hcp-peers`. It cannot be downloaded, so it needs Go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Peers {
    /// The path of the program, which is up to date.
    Built(PathBuf),
    /// The reason why this machine cannot build the program.
    NotHere(String),
}

/// Builds the program if it is missing or out of date. A failed build is an error, but a missing Go is not.
pub(crate) fn provide() -> Result<Peers> {
    let file = own_folder().join("hcp-peers");
    if golang::stamp(&PEERS) == Stamp::Current && file.is_file() {
        return Ok(Peers::Built(file));
    }
    let pins = Pins::read(&PEERS)?;
    match golang::find(&PEERS, &pins) {
        Ok(go) => golang::build(&PEERS, &go, &pins).map(|()| Peers::Built(file)),
        Err(why) => Ok(Peers::NotHere(format!("Go {} or newer builds hcp-peers: {why}", pins.go))),
    }
}
