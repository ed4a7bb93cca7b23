//! [`UnfinishedWork`]: the work that a stopped runtime has left.

use std::fmt;

/// The work that a [`Runtime`](super::Runtime) has left at its stop. The next start resumes it.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnfinishedWork {
    /// The number of tasks that had not ended after the grace period.
    pub tasks: usize,
    /// The clusters whose running backup was abandoned.
    pub abandoned_backups: Vec<String>,
    /// The clusters with a continuous backup whose last writes may not be in the store.
    pub unrecorded_writes: Vec<String>,
}

impl fmt::Display for UnfinishedWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the runtime has stopped with unfinished work, which the next start resumes")?;
        if self.tasks > 0 {
            write!(f, "; abandoned tasks: {}", self.tasks)?;
        }
        for (what, clusters) in [
            ("abandoned backups", &self.abandoned_backups),
            ("the last writes may not be recorded", &self.unrecorded_writes),
        ] {
            match clusters.as_slice() {
                [] => {}
                [only] => write!(f, "; {what}: {only}")?,
                [first, others @ ..] => write!(f, "; {what}: {first} and {} more", others.len())?,
            }
        }
        Ok(())
    }
}

impl std::error::Error for UnfinishedWork {}
