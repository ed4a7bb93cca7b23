//! [`Reason`]: a refusal or a wait as callers get it.

use std::fmt;

use hcp_core::ShellCommand;
use serde::Serialize;

use super::commands::on_side;
use crate::NextAction;
use crate::runbooks::data::location::Side;

/// The reason why a runbook refuses, waits or warns.
///
/// `{}` ends with the items of this crate that the remedy needs. `{:#}` leaves them out, for a front
/// end that words [`next`](Self::next) itself.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Reason {
    /// The kind of reason, such as `late-writes`. Ids stay the same in later releases; texts may not.
    pub id: &'static str,
    /// The object to look at, such as `NodePool workers on the source`.
    pub place: String,
    /// The cause, as a sentence that can be read without the place. Secrets are redacted.
    pub problem: String,
    /// The way out. Each refusal has one. A wait has none if it usually ends by itself.
    pub remedy: Option<String>,
    /// More lines, such as the table of etcd's members, or the commands of the remedy.
    /// [`ShellCommand::replace_in`] adds your context to these commands.
    pub details: Option<String>,
    /// The choices that the remedy offers. [`NextAction::Wait`] means that a retry can succeed.
    pub next: Vec<NextAction>,
}

/// Returns the end of a sentence that names the items of this crate for these actions.
pub(crate) fn rust_names(actions: &[NextAction]) -> String {
    let offered = actions.iter().filter(|action| **action != NextAction::Wait);
    let names: Vec<_> = offered.map(NextAction::to_string).collect();
    if names.is_empty() { String::new() } else { format!(" (see {})", names.join(" and ")) }
}

/// Returns one indented line for each command.
pub(super) fn command_lines(
    commands: impl IntoIterator<Item = ShellCommand>,
    side: Side,
) -> Option<String> {
    let line = |command| format!("    {}", on_side(side, command));
    let lines: Vec<_> = commands.into_iter().map(line).collect();
    if lines.is_empty() { None } else { Some(lines.join("\n")) }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.problem)?;
        if let Some(remedy) = &self.remedy {
            write!(f, "; {remedy}")?;
        }
        if !f.alternate() {
            f.write_str(&rust_names(&self.next))?;
        }
        self.details.iter().try_for_each(|details| write!(f, "\n{details}"))
    }
}

/// Defines an enum with the id and the texts of each variant. The texts are format strings, which
/// can name the fields of the variant, the cluster and its control-plane namespace. A reason
/// with a side writes `commands on side`, so that no command gets the context of the other side.
macro_rules! reasons {
    (@text) => { None };
    (@text $text:literal) => { Some(format!($text)) };
    (@details $($text:literal)?;) => { reasons!(@text $($text)?) };
    (@details ; $commands:expr) => {
        reasons!(@details ; $commands, $crate::runbooks::data::location::Side::Only)
    };
    (@details ; $commands:expr, $side:expr) => {
        $crate::runbooks::data::reason::text::command_lines($commands, $side)
    };
    (@next) => { Vec::new() };
    (@next $next:expr) => { Vec::from($next) };
    (
        $(#[$meta:meta])*
        $name:ident $(($cluster:ident, $namespace:ident):
        $($variant:ident $({ $($field:ident: $type:ty),* })? = $id:literal {
            place: $place:literal,
            problem: $problem:literal,
            $(remedy: $remedy:literal,)?
            $(details: $details:literal,)?
            $(commands $(on $side:ident)?: $commands:expr,)?
            $(next: $next:expr,)?
        })*)+
    ) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq)]
        pub(crate) enum $name {
            $($($variant $({ $($field: $type),* })?,)*)+
        }

        impl $name {
            #[allow(dead_code, clippy::allow_attributes, reason = "only tests read some lists")]
            pub(crate) const IDS: &[&str] = &[$($($id,)*)+];

            pub(crate) fn describe(
                &self,
                location: &$crate::runbooks::data::location::Location,
            ) -> $crate::runbooks::Reason {
                $(
                    let $cluster = &location.target;
                    let $namespace = &location.namespace;
                )+
                match self {
                    $($(Self::$variant $({ $($field),* })? => $crate::runbooks::Reason {
                        id: $id,
                        place: format!($place),
                        problem: hcp_core::redact::text(&format!($problem)).into_owned(),
                        remedy: reasons!(@text $($remedy)?),
                        details: reasons!(@details $($details)?; $($commands $(, *$side)?)?),
                        next: reasons!(@next $($next)?),
                    },)*)+
                }
            }
        }
    };
}
pub(super) use reasons;
