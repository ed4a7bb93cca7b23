//! [`Reason`]: a refusal or a wait as callers get it.

use std::fmt;

use serde::Serialize;

/// The reason why a runbook refuses or waits.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Reason {
    /// The kind of reason, such as `late-writes`. Ids stay the same in later releases; texts may not.
    pub id: &'static str,
    /// The object to look at, such as `NodePool workers on the source`.
    pub place: String,
    /// The cause, as a sentence that can be read without the place.
    pub problem: String,
    /// The way out. Each refusal has one. A wait has none if it usually ends by itself.
    pub remedy: Option<String>,
    /// More lines, such as the table of etcd's members.
    pub details: Option<String>,
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.problem)?;
        if let Some(remedy) = &self.remedy {
            write!(f, "; {remedy}")?;
        }
        self.details.iter().try_for_each(|details| write!(f, "\n{details}"))
    }
}

/// Defines an enum with the id and the texts of each variant. The texts are format strings, which
/// can name the fields of the variant, the cluster and its control-plane namespace.
macro_rules! reasons {
    (@text) => { None };
    (@text $text:literal) => { Some(format!($text)) };
    (
        $(#[$meta:meta])*
        $name:ident($cluster:ident, $namespace:ident):
        $($variant:ident $({ $($field:ident: $type:ty),* })? = $id:literal {
            place: $place:literal,
            problem: $problem:literal,
            $(remedy: $remedy:literal,)?
            $(details: $details:literal,)?
        })*
    ) => {
        $(#[$meta])*
        #[derive(Clone, Debug, PartialEq)]
        pub(crate) enum $name {
            $($variant $({ $($field: $type),* })?,)*
        }

        impl $name {
            #[cfg(test)]
            pub(crate) const IDS: &[&str] = &[$($id),*];

            pub(crate) fn describe(
                &self,
                location: &$crate::runbooks::location::Location,
            ) -> $crate::runbooks::Reason {
                let $cluster = &location.target;
                let $namespace = &location.namespace;
                match self {
                    $(Self::$variant $({ $($field),* })? => $crate::runbooks::Reason {
                        id: $id,
                        place: format!($place),
                        problem: format!($problem),
                        remedy: reasons!(@text $($remedy)?),
                        details: reasons!(@text $($details)?),
                    },)*
                }
            }
        }
    };
}
pub(super) use reasons;
