//! One API server for many tests. Each of them has pools and nodes with names of its own.

use hcp_core::api::crds;
use hcp_testkit::{PlayedNodes, SharedKubeEnv};

use super::pool::machines_of;

const POOLS: [&str; 28] = [
    "large", "killed", "bad", "paused", "drained", "kept", "empty", "sized", "vanished", "shared",
    "opened", "lost", "silent", "foreign", "mixed", "pruned", "late", "behind", "moved", "left",
    "own", "timed", "beating", "garbled", "held", "visited", "older", "newer",
];

pub(super) static SERVER: SharedKubeEnv = SharedKubeEnv::new(|env| {
    Box::pin(async {
        env.install_crds(&[crds(), PlayedNodes::definitions()?].concat()).await?;
        env.create_namespace("clusters").await?;
        for pool in POOLS {
            env.create_namespace(&machines_of(pool)).await?;
        }
        Ok(())
    })
});
