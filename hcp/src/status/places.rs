//! [`Places`]: the files of a dump that have each object, so that the next step needs no cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hcp_core::ShellCommand;

use super::ProblemStatus;
use crate::NextAction;
use crate::incidents::ObjectName;

/// The file and the first line of each object of one API server.
pub(crate) type Index = BTreeMap<ObjectName, (Arc<Origin>, usize)>;

#[derive(Clone, Debug, Default)]
pub(crate) struct Places {
    pub(crate) management: Arc<Index>,
    pub(crate) hosted: Arc<Index>,
}

/// The way to the text of a file.
#[derive(Clone, Debug)]
pub(crate) enum Origin {
    /// Standard input or a pipe, which cannot be read again.
    Stream,
    File(PathBuf),
    Gzip(PathBuf),
    Archive {
        path: PathBuf,
        entry: String,
    },
}

impl Places {
    /// Returns `None` if the next action is more than a look, or if no file has its object.
    pub(super) fn command(
        &self,
        problem: &ProblemStatus,
        waiter: Option<&ObjectName>,
        namespace: &str,
    ) -> Option<String> {
        let object = match problem.next_action? {
            NextAction::InspectPool => {
                ObjectName::new("NodePool", namespace, problem.node_pool.as_ref()?)
            }
            NextAction::InspectObject | NextAction::ReadLastLog => {
                waiter.or(problem.object.as_ref())?.clone()
            }
            _ => return None,
        };
        let index = if object.is_inside { &self.hosted } else { &self.management };
        let (origin, line) =
            index.get(&ObjectName { container: None, is_inside: false, ..object })?;
        let less = ShellCommand::new("less").arg(format_args!("+{line}"));
        let unpack = match &**origin {
            Origin::Stream => return None,
            Origin::File(path) => return Some(less.arg(argument(path)).to_string()),
            Origin::Gzip(path) => ShellCommand::new("gzip -dc").arg(argument(path)),
            Origin::Archive { path, entry } => {
                ShellCommand::new("tar -xOf").arg(argument(path)).arg("--").arg(entry)
            }
        };
        Some(format!("{unpack} | {less}"))
    }
}

/// Words a path so that no program takes it for an option, or for the name of a host.
fn argument(path: &Path) -> String {
    let text = path.to_string_lossy();
    let is_ambiguous = path.is_relative() && (text.starts_with(['-', '+']) || text.contains(':'));
    format!("{}{text}", if is_ambiguous { "./" } else { "" })
}
