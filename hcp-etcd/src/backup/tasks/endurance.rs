//! [`Endurance`]: decides when a long-running part gives up.

use std::time::Duration;

use tokio::time::Instant;

use crate::backup::BackupError;

/// The time that a rotation of passwords, certificates or permissions may take.
pub(super) const ROTATION: Duration = Duration::from_secs(60);

/// The start of a series of [fatal](BackupError::is_fatal) errors.
#[derive(Debug, Default)]
pub(super) struct Endurance(Option<Instant>);

impl Endurance {
    /// Notes the result of an attempt. Returns `true` if fatal errors have lasted for `patience`.
    pub(super) fn is_exhausted(&mut self, error: Option<&BackupError>, patience: Duration) -> bool {
        let Some(error) = error.filter(|error| error.is_fatal()) else {
            self.0 = None;
            return false;
        };
        // The settings of a running program do not change.
        matches!(
            error,
            BackupError::Config(_)
                | BackupError::NoRecipients
                | BackupError::NoSigningKey
                | BackupError::Unprotected(_)
        ) || self.0.get_or_insert_with(Instant::now).elapsed() >= patience
    }
}
