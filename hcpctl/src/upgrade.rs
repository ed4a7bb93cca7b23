//! `hcpctl upgrade`

use std::path::PathBuf;

use anyhow::{Result, ensure};
use hcp::core::input::Input;
use hcp::core::upgrade::{Fleet, Release, UpgradeCheck, UpgradePolicy};
use hcp::etcd::{Clock as _, SystemClock};

use crate::cluster::Kube;
use crate::exit::{Exit, Strictness};
use crate::output::{Output, lines};

#[derive(clap::Subcommand)]
pub(crate) enum Command {
    /// Check whether clusters may be upgraded, and print the steps
    Check {
        /// NAMESPACE/NAME, or NAME with -n [default: all clusters]
        cluster: Option<String>,
        /// The release to reach
        #[arg(long, value_name = "VERSION=IMAGE", value_parser = release)]
        to: Release,
        /// A release that the steps may use on the way; can be repeated (`UpgradePolicy::via`)
        #[arg(long, value_name = "VERSION=IMAGE", value_parser = release)]
        via: Vec<Release>,
        /// Turn the refusals of a rule into warnings; can be repeated (`UpgradePolicy::accepted`)
        #[arg(long, value_name = "RULE")]
        accept: Vec<String>,
        /// Read a file, a directory or - instead of the management cluster; can be repeated
        #[arg(long, short, value_name = "FILE")]
        filename: Vec<PathBuf>,
        #[command(flatten)]
        strictness: Strictness,
    },
}

impl Command {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Exit> {
        let Self::Check { cluster, to, via, accept, filename, strictness } = self;
        let wanted = cluster.map(|text| kube.id(&text)).transpose()?.map(|id| id.to_string());
        let prefix = kube.namespace.as_ref().map(|name| format!("{name}/")).unwrap_or_default();
        let fleet = if filename.is_empty() {
            Fleet::read(&kube.connect().await?.client).await?
        } else {
            Fleet::from_input(&Input::read(&filename)?)?
        };
        let mut policy = UpgradePolicy::default();
        policy.via = via;
        policy.accepted.extend(accept);
        let is_chosen =
            |name: &str| name.starts_with(&prefix) && wanted.as_ref().is_none_or(|it| it == name);
        let clusters: Vec<_> = fleet.clusters().filter(|it| is_chosen(&it.name())).collect();
        ensure!(!clusters.is_empty(), "no HostedCluster matches; check the name and the namespace");
        let checks: Vec<_> =
            clusters.iter().map(|it| it.check_upgrade(&to, &policy, SystemClock.now())).collect();
        output.either(lines(checks.iter().map(|check| format!("{check}\n"))), &checks)?;
        if clusters.iter().any(|it| it.hosted_cluster.is_err() || !it.unreadable.is_empty()) {
            return Ok(Exit::Failed);
        }
        Ok(strictness.judge(checks.iter().filter_map(UpgradeCheck::worst).max()))
    }
}

fn release(text: &str) -> Result<Release, String> {
    let (version, image) = text.split_once('=').ok_or("write the version, =, and its image")?;
    Release::new(version, image).map_err(|error| error.to_string())
}
