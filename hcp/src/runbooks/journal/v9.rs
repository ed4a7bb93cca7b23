//! Format 9 of the record in the Lease: a recovery. Moves and restores have format 8.

use std::collections::BTreeSet;
use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;
use serde::{Deserialize, Serialize};

use super::v8::{Stored, parse_format, step_at};
use crate::runbooks::reason::Refusal;
use crate::runbooks::recover::state::RecoverState;
use crate::runbooks::recover::table::Step;
use crate::runbooks::steps::RunState as _;

const FORMAT: u32 = 9;

#[derive(Serialize, Deserialize)]
struct Record {
    format: u32,
    run: String,
    undo: bool,
    done: usize,
    backup: Backup,
    since: Timestamp,
    revision: u64,
    nodes: BTreeSet<String>,
}

impl Stored for RecoverState {
    fn encode(&self) -> serde_json::Result<String> {
        let Self { run, is_undo, backup, since, revision, nodes, .. } = self.clone();
        let backup = Arc::unwrap_or_clone(backup);
        serde_json::to_string(&Record {
            format: FORMAT,
            run,
            undo: is_undo,
            done: self.done(),
            backup,
            since,
            revision,
            nodes,
        })
    }

    fn decode(text: &str) -> Result<Self, Refusal> {
        let Record { run, undo, done, backup, since, revision, nodes, .. } =
            parse_format(text, FORMAT)?;
        let ended = Self {
            run,
            is_undo: undo,
            step: Step::End,
            backup: backup.into(),
            since,
            revision,
            nodes,
        };
        Ok(Self { step: step_at(ended.rows(), done, Step::End)?, ..ended })
    }
}
