//! `hcpctl check --operator`

use std::str::FromStr;

use anyhow::{Context as _, Error, Result, ensure};
use hcp::check::{Checks, check_operator};
use hcp::core::input::Input;
use hcp::core::upgrade::Fleet;
use hcp::core::version::Minor;
use hcp::core::{Operator, SUPPORTED_VERSIONS};
use serde_json::json;

use crate::cluster::Kube;

/// The operator that a fleet is compared with.
#[derive(Clone, Copy)]
pub(super) enum Choice {
    /// The one after the operator that runs now.
    Next,
    Given(Operator),
}

impl Choice {
    pub(super) async fn check(self, kube: &Kube, files: Option<Input>) -> Result<Checks> {
        let fleet = match (files, &kube.namespace) {
            (Some(files), _) => Fleet::from_input(&files)?,
            (None, Some(namespace)) => {
                Fleet::read_namespace(&kube.connect().await?.client, namespace).await?
            }
            (None, None) => Fleet::read(&kube.connect().await?.client).await?,
        };
        ensure!(fleet.clusters().next().is_some(), "there is no HostedCluster to check");
        let operator = match self {
            Self::Given(operator) => operator,
            Self::Next => {
                let present = fleet.operator.context(
                    "the version of the installed HyperShift operator is not known without the \
                     ConfigMap hypershift/supported-versions; name the operator version to check \
                     against, as in --operator 4.18",
                )?;
                known(present.newest().plus(1))?
            }
        };
        Ok(check_operator(&fleet, operator))
    }
}

impl FromStr for Choice {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        if text == "next" {
            return Ok(Self::Next);
        }
        let Some((oldest, newest)) = text.split_once("..") else {
            return Ok(Self::Given(known(text.parse()?)?));
        };
        let versions: [Minor; 2] = [oldest.parse()?, newest.parse()?];
        let data = [(SUPPORTED_VERSIONS.to_owned(), json!({ "versions": versions }).to_string())];
        Ok(Self::Given(Operator::from_config_map(&data.into())?))
    }
}

fn known(version: Minor) -> Result<Operator> {
    Operator::new(version).ok().with_context(|| {
        format!(
            "hcpctl does not know which OpenShift versions the HyperShift operator {version} \
             supports; look up the oldest one in the operator's release notes, and write it in \
             place of OLDEST in --operator OLDEST..{version}"
        )
    })
}
