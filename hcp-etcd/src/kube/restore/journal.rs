//! [`Journal`]: the decisions and the phase of a restore, in a ConfigMap.

use std::fmt;

use futures_util::FutureExt as _;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, DeleteParams, ObjectMeta, PostParams};
use serde::{Deserialize, Serialize};

use super::place::{SetPlace, accepting};
use crate::backup::tasks::restore::Run;
use crate::kube::KubeError;
use crate::kube::discovery::answer;
use crate::snapshot::copy_mark::{is_revision_of_copy, token_of_copy};

const FORMAT: u32 = 1;
const KEY: &str = "journal.json";

/// A phase of the restore of a `StatefulSet`.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RestorePhase {
    /// Helper pods unpack the data beside the old data. The members still run.
    Prepare,
    /// All members stop.
    Stop,
    /// The new data take the place of the old data.
    Swap,
    /// All members start, and are checked.
    Start,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Journal {
    format: u32,
    pub(super) phase: RestorePhase,
    /// The revision at which the cluster starts.
    pub(super) revision: u64,
    pub(super) run: Run,
    /// The members that have got no data. An older program ignores this field, and waits for all members.
    #[serde(default, rename = "left_out_1", skip_serializing_if = "Vec::is_empty")]
    pub(super) left_out: Vec<String>,
    /// The token of a copy's cluster. A copy that version 0.1.5 has begun keeps the token of its run.
    #[serde(default, rename = "copy_token_1", skip_serializing_if = "Option::is_none")]
    copy_token: Option<String>,
    /// The version of the ConfigMap. Two processes cannot both change it.
    #[serde(skip)]
    version: Option<String>,
}

impl RestorePhase {
    pub(super) const ALL: [Self; 4] = [Self::Prepare, Self::Stop, Self::Swap, Self::Start];

    pub(super) const fn effect(self) -> &'static str {
        match self {
            Self::Prepare => "the members are unchanged",
            Self::Stop | Self::Swap => "etcd STAYS DOWN",
            Self::Start => "etcd may be down",
        }
    }
}

impl Journal {
    /// Members that an earlier restore has stopped, or given its data, must stay stopped.
    pub(super) fn new(revision: u64, run: Run, replaced: Option<&Self>) -> Self {
        let phase = replaced.map(|old| old.phase).filter(|phase| *phase < RestorePhase::Start);
        let version = replaced.and_then(|old| old.version.clone());
        Self {
            format: FORMAT,
            phase: phase.unwrap_or(RestorePhase::Prepare),
            revision,
            copy_token: is_revision_of_copy(revision)
                .then(|| token_of_copy(revision, &run.token())),
            run,
            left_out: Vec::new(),
            version,
        }
    }

    /// Returns the value of etcd's `--initial-cluster-token`.
    pub(super) fn cluster_token(&self) -> String {
        self.copy_token.clone().unwrap_or_else(|| self.run.token())
    }

    pub(super) fn members(&self) -> Vec<String> {
        self.run.members.iter().map(|(name, _)| name.to_string()).collect()
    }

    pub(super) async fn read(place: SetPlace<'_>) -> Result<Option<Self>, KubeError> {
        let (maps, name) = map_of(place);
        let Some(map) = answer(format!("get ConfigMap {name}"), maps.get_opt(&name)).await? else {
            return Ok(None);
        };
        let journal = map.data.as_ref().and_then(|data| Self::parse(data.get(KEY)?));
        let journal = journal.ok_or_else(|| KubeError::Unsuitable {
            object: format!("ConfigMap {name}"),
            problem:
                "is not a restore progress record (journal) that this version can read; finish the restore with the program that began it"
                    .to_owned(),
        })?;
        Ok(Some(Self { version: map.metadata.resource_version, ..journal }))
    }

    fn parse(json: &str) -> Option<Self> {
        serde_json::from_str::<Self>(json).ok().filter(|journal| journal.format == FORMAT)
    }

    pub(super) async fn write(&mut self, place: SetPlace<'_>) -> Result<(), KubeError> {
        let ((maps, name), post) = (map_of(place), PostParams::default());
        let map = ConfigMap {
            metadata: ObjectMeta {
                name: Some(name.clone()),
                resource_version: self.version.clone(),
                ..ObjectMeta::default()
            },
            data: Some([(KEY.to_owned(), serde_json::json!(self).to_string())].into()),
            ..ConfigMap::default()
        };
        let writing = async {
            match self.version {
                Some(_) => maps.replace(&name, &post, &map).await,
                None => maps.create(&post, &map).await,
            }
        };
        let written = answer(
            format!(
                "save the restore's progress in ConfigMap {name} (after a Conflict, \
                check whether another process is running or cancelling this restore)"
            ),
            writing,
        )
        .await?;
        self.version = written.metadata.resource_version;
        Ok(())
    }

    pub(super) async fn delete(place: SetPlace<'_>) -> Result<(), KubeError> {
        let (maps, name) = map_of(place);
        answer(
            format!("delete ConfigMap {name}"),
            maps.delete(&name, &DeleteParams::default()).map(accepting(&[404])),
        )
        .await
    }
}

fn map_of(place: SetPlace<'_>) -> (Api<ConfigMap>, String) {
    (place.api(), format!("hcp-restore-{}", place.name))
}

impl fmt::Display for RestorePhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Prepare => "unpack the data onto each volume",
            Self::Stop => "stop all members",
            Self::Swap => "give each member the new data",
            Self::Start => "start all members, and check them",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_frozen_journal_of_a_majority_names_the_other_member() {
        let frozen = include_str!("../../../tests/data/released/set-restore-left-out.json");
        let journal = Journal::parse(frozen).unwrap();
        assert_eq!(journal.left_out, ["m0"]);
        assert_eq!(serde_json::json!(journal), frozen.parse::<serde_json::Value>().unwrap());
    }

    #[test]
    fn the_frozen_journal_of_a_copy_has_its_token() {
        let frozen = include_str!("../../../tests/data/released/set-restore-copy.json");
        let journal = Journal::parse(frozen).unwrap();
        let new = Journal::new(journal.revision, journal.run.clone(), None);
        assert!(journal.cluster_token().starts_with("hcp-copy-2-"));
        assert_eq!(new.cluster_token(), journal.cluster_token());
        assert_eq!(serde_json::json!(journal), frozen.parse::<serde_json::Value>().unwrap());
    }

    #[test]
    fn the_journal_of_format_1_opens_and_a_newer_one_does_not() {
        let frozen = include_str!("../../../tests/data/released/set-restore-1.json");
        let journal = Journal::parse(frozen).unwrap();
        assert_eq!((journal.phase, journal.run.members.len()), (RestorePhase::Swap, 3));
        assert_eq!(serde_json::json!(journal), frozen.parse::<serde_json::Value>().unwrap());
        assert_eq!(Journal::parse(&frozen.replace(r#""format":1"#, r#""format":2"#)), None);
    }
}
