//! Finds the next actions of errors, findings and backups. It matches values, and never a message.

use std::error::Error;

use hcp_core::upgrade::UpgradeRule;
use hcp_core::{Finding, Severity};
#[cfg(any(feature = "objects", feature = "runbooks", feature = "runtime"))]
use hcp_etcd::backup::{Backup, BackupError, ImportProblem};

use super::NextAction;
#[cfg(feature = "objects")]
use crate::objects::{ObjectsError, Unreadable};
#[cfg(feature = "runbooks")]
use crate::runbooks::{RunbookError, Stopped};
#[cfg(feature = "upgrade")]
use crate::upgrade::{PlanError, UpgradeError};

type Cause<'a> = &'a (dyn Error + 'static);
type Matcher = fn(Cause<'_>) -> Option<Vec<NextAction>>;

/// The functions that know the actions of one type of error.
const MATCHERS: &[Matcher] = &[
    #[cfg(any(feature = "objects", feature = "runbooks", feature = "runtime"))]
    of_backup_error,
    #[cfg(feature = "runbooks")]
    |error| error.downcast_ref().map(Stopped::next_actions),
    #[cfg(any(feature = "dump", feature = "runbooks", feature = "runtime"))]
    of_kube_error,
    #[cfg(feature = "objects")]
    of_objects_error,
    #[cfg(feature = "upgrade")]
    of_upgrade_error,
];

impl NextAction {
    /// Returns the actions that help against an error of these crates, or against one of its causes.
    #[must_use]
    pub fn of_error(error: &(dyn Error + 'static)) -> Vec<Self> {
        let chain =
            std::iter::successors(Some(error), |&error| wrapped(error).or_else(|| error.source()));
        let actions = chain.flat_map(|error| MATCHERS.iter().filter_map(move |of| of(error)));
        each_once(actions.flatten())
    }

    /// Returns the actions that the findings of an upgrade check ask for.
    #[must_use]
    pub fn of_findings<'a>(
        findings: impl IntoIterator<Item = &'a Finding<UpgradeRule>>,
    ) -> Vec<Self> {
        each_once(findings.into_iter().flat_map(|finding| match finding.rule {
            UpgradeRule::ReleaseUnknown { .. } | UpgradeRule::PoolReleaseUnknown { .. } => {
                vec![Self::NameRelease]
            }
            UpgradeRule::ReleaseUnchecked { .. } if finding.severity == Severity::Refusal => {
                vec![Self::GiveGraph, Self::AcceptRule]
            }
            UpgradeRule::NoGraph { .. }
            | UpgradeRule::NotInGraph { .. }
            | UpgradeRule::NoPath { .. } => vec![Self::GiveGraph],
            // An accepted risk or rule is a warning.
            _ if finding.severity != Severity::Refusal => Vec::new(),
            UpgradeRule::RiskApplies { .. } | UpgradeRule::RiskNotEvaluated { .. } => {
                vec![Self::AcceptRisk]
            }
            UpgradeRule::KnownRisk { .. } => vec![Self::AcceptRisk, Self::AcceptRule],
            // Only these remedies offer to accept the rule. Other refusals should be fixed.
            UpgradeRule::NoNodePools
            | UpgradeRule::NotInstalled
            | UpgradeRule::ServersAtRisk { .. }
            | UpgradeRule::ReconciliationFails { .. }
            | UpgradeRule::MayHaveBegun { .. }
            | UpgradeRule::PoolFailed { .. }
            | UpgradeRule::ImagesPinned { .. } => vec![Self::AcceptRule],
            _ => Vec::new(),
        }))
    }

    /// Returns the actions that would make these backups complete.
    #[cfg(any(feature = "objects", feature = "runbooks", feature = "runtime"))]
    #[must_use]
    pub fn of_backups<'a>(backups: impl IntoIterator<Item = &'a Backup>) -> Vec<Self> {
        let lacks_a_key = backups.into_iter().any(|backup| !backup.unsaved_keys.is_empty());
        lacks_a_key.then_some(Self::NameSavedKey).into_iter().collect()
    }
}

/// Returns the error inside a transparent one. `source` skips it.
fn wrapped(error: Cause<'_>) -> Option<Cause<'_>> {
    #[cfg(feature = "runbooks")]
    {
        match error.downcast_ref() {
            Some(crate::Error::Runbook(stopped)) => return Some(stopped),
            Some(crate::Error::Backup(inner)) => return Some(inner),
            #[cfg(feature = "upgrade")]
            Some(crate::Error::Upgrade(inner)) => return Some(inner),
            _ => {}
        }
        if let Some(stopped) = error.downcast_ref::<Stopped>() {
            return Some(&stopped.error);
        }
        if let Some(RunbookError::Backup(inner)) = error.downcast_ref() {
            return Some(inner);
        }
    }
    #[cfg(any(feature = "objects", feature = "runbooks", feature = "runtime"))]
    if let Some(shared) = error.downcast_ref::<std::sync::Arc<BackupError>>() {
        return Some(&**shared);
    }
    #[cfg(feature = "objects")]
    if let Some(ObjectsError::Backup(inner)) = error.downcast_ref() {
        return Some(inner);
    }
    error.downcast_ref::<std::io::Error>()?.get_ref().map(|inner| inner as Cause<'_>)
}

#[cfg(any(feature = "objects", feature = "runbooks", feature = "runtime"))]
fn of_backup_error(error: Cause<'_>) -> Option<Vec<NextAction>> {
    Some(vec![match error.downcast_ref::<BackupError>()? {
        BackupError::Key { .. } => NextAction::GiveIdentity,
        BackupError::Import { problem: ImportProblem::TooLarge(_), .. } => {
            NextAction::RaiseImportLimit
        }
        BackupError::Import { problem: ImportProblem::FromFuture(_), .. } => {
            NextAction::CorrectImportTime
        }
        BackupError::NotRecorded { last_good: Some(_), .. } => NextAction::NameMoment,
        BackupError::DataLost(_) | BackupError::MassDeletion(_) => {
            return Some(vec![NextAction::ChooseLastGood, NextAction::AcceptLoss]);
        }
        BackupError::NewestInDoubt(_) => NextAction::NameBackup,
        other if other.needs_recipients() && other.needs_signing_key() => {
            return Some(vec![NextAction::GiveRecipients, NextAction::GiveSigningKey]);
        }
        other if other.needs_recipients() => NextAction::GiveRecipients,
        other if other.needs_signing_key() => NextAction::GiveSigningKey,
        other if other.needs_programs() => NextAction::NamePrograms,
        other if other.is_retryable() => NextAction::Wait,
        _ => return None,
    }])
}

#[cfg(any(feature = "dump", feature = "runbooks", feature = "runtime"))]
fn of_kube_error(error: Cause<'_>) -> Option<Vec<NextAction>> {
    let boxed = error.downcast_ref::<Box<kube::Error>>().map(|error| &**error);
    let is_refused = matches!(boxed.or_else(|| error.downcast_ref())?, kube::Error::Api(status) if status.code == 401);
    is_refused.then(|| vec![NextAction::LogInAgain])
}

#[cfg(feature = "objects")]
fn of_objects_error(error: Cause<'_>) -> Option<Vec<NextAction>> {
    Some(vec![match error.downcast_ref::<ObjectsError>()? {
        ObjectsError::NoObjects => NextAction::NamePrefix,
        ObjectsError::SecretsHidden(_) => NextAction::ShowSecrets,
        ObjectsError::Unreadable {
            reason: Unreadable::KeyMissing { .. } | Unreadable::WrongKey { .. },
            ..
        } => NextAction::GiveEncryptionKey,
        _ => return None,
    }])
}

#[cfg(feature = "upgrade")]
fn of_upgrade_error(error: Cause<'_>) -> Option<Vec<NextAction>> {
    if let Some(PlanError::NoRelease(finding)) = error.downcast_ref() {
        return Some(NextAction::of_findings([&**finding]));
    }
    let error = error.downcast_ref::<UpgradeError>()?;
    let mut actions = match error {
        UpgradeError::Blocked(clusters) => {
            NextAction::of_findings(clusters.iter().flat_map(|cluster| &cluster.findings))
        }
        UpgradeError::Plan(inner) => of_upgrade_error(inner).unwrap_or_default(),
        _ => Vec::new(),
    };
    actions.extend(error.is_retryable().then_some(NextAction::Wait));
    Some(actions)
}

fn each_once(actions: impl Iterator<Item = NextAction>) -> Vec<NextAction> {
    let mut found = Vec::new();
    for action in actions {
        if !found.contains(&action) {
            found.push(action);
        }
    }
    found
}

#[cfg(all(test, feature = "objects", feature = "upgrade"))]
mod tests {
    use hcp_etcd::backup::{BackupStore, ImportOptions};

    use super::*;

    #[test]
    fn a_refusal_that_offers_acceptance_says_how_to_accept() {
        let text = String::new;
        for rule in [
            UpgradeRule::NoNodePools,
            UpgradeRule::NotInstalled,
            UpgradeRule::ReleaseUnchecked { version: "4.17.3".parse().unwrap() },
            UpgradeRule::ServersAtRisk { condition: text(), remedy: "" },
            UpgradeRule::ReconciliationFails { condition: text() },
            UpgradeRule::MayHaveBegun { release: text() },
            UpgradeRule::PoolFailed { state: text() },
            UpgradeRule::ImagesPinned { images: text() },
            UpgradeRule::KnownRisk { version: "4.17.3".parse().unwrap(), message: text() },
        ] {
            let mut finding = Finding::refusal(hcp_core::JsonPath::fields("spec"), rule);
            let actions = NextAction::of_findings([&finding]);
            assert!(actions.contains(&NextAction::AcceptRule), "{finding}");
            finding.severity = Severity::Warning;
            assert_eq!(NextAction::of_findings([&finding]), [], "{finding}");
        }
    }

    #[tokio::test]
    async fn an_action_is_found_behind_sources_and_transparent_errors() {
        let directory = tempfile::tempdir().unwrap();
        let store = BackupStore::directory(directory.path()).unwrap();
        let file = directory.path().join("large.db");
        std::fs::write(&file, [0; 8192]).unwrap();
        let mut options = ImportOptions::default();
        options.size_limit = 1;
        let wrappers: [fn(BackupError) -> Box<dyn Error>; 4] = [
            |error| error.into(),
            |error| ObjectsError::from(error).into(),
            |error| RunbookError::from(error).into(),
            |error| {
                let error = UpgradeError::Backup { cluster: String::new(), cause: error.into() };
                crate::Error::from(error).into()
            },
        ];
        for wrap in wrappers {
            let error = wrap(store.import("clusters/prod", &file, &options).await.unwrap_err());
            assert_eq!(NextAction::of_error(&*error), [NextAction::RaiseImportLimit], "{error}");
        }
    }

    #[test]
    fn a_message_that_names_a_method_has_no_action() {
        let error = BackupError::Config("with_recipients show_secrets".to_owned());
        assert_eq!(NextAction::of_error(&error), []);
    }
}
