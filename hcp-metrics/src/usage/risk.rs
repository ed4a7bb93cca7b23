//! [`Risk`]: what rules may do to series that no payload shows.

use super::harm::Harm;
use super::undecided::Doubt;

/// A rule that is not known to be harmless. Certain harm sorts first.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Risk {
    Harm { rule: usize, harm: Harm, example: Option<String> },
    Doubt { rule: usize, doubt: Doubt },
}
