//! The actions of rules.

use std::fmt;
use std::str::FromStr;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::letter_case::push_lower;
use crate::label::Quoted;

/// The action of a rule. Source: Prometheus, `relabel_config`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Action {
    /// Set the target label from a template if the sources match.
    #[default]
    Replace,
    /// Drop the series unless the sources match.
    Keep,
    /// Drop the series if the sources match.
    Drop,
    /// Drop the series unless the sources equal the target label.
    KeepEqual,
    /// Drop the series if the sources equal the target label.
    DropEqual,
    /// Set the target label to the MD5 hash of the sources, modulo `modulus`.
    HashMod,
    /// Copy each label whose name matches to a new name, which is made from a template.
    LabelMap,
    /// Remove labels whose name matches.
    LabelDrop,
    /// Remove labels whose name does not match.
    LabelKeep,
    /// Set the target label to the sources in lower case.
    Lowercase,
    /// Set the target label to the sources in upper case.
    Uppercase,
}

impl Action {
    /// All actions.
    pub const ALL: [Self; 11] = [
        Self::Replace,
        Self::Keep,
        Self::Drop,
        Self::KeepEqual,
        Self::DropEqual,
        Self::HashMod,
        Self::LabelMap,
        Self::LabelDrop,
        Self::LabelKeep,
        Self::Lowercase,
        Self::Uppercase,
    ];

    /// Returns the name in a configuration file.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Replace => "replace",
            Self::Keep => "keep",
            Self::Drop => "drop",
            Self::KeepEqual => "keepequal",
            Self::DropEqual => "dropequal",
            Self::HashMod => "hashmod",
            Self::LabelMap => "labelmap",
            Self::LabelDrop => "labeldrop",
            Self::LabelKeep => "labelkeep",
            Self::Lowercase => "lowercase",
            Self::Uppercase => "uppercase",
        }
    }

    /// Returns `true` if the action only keeps or drops series, and never changes a label.
    #[must_use]
    pub(crate) const fn is_filter(self) -> bool {
        matches!(self, Self::Keep | Self::Drop | Self::KeepEqual | Self::DropEqual)
    }

    /// Returns `true` if the action compares the source labels with the target label.
    pub(super) const fn compares_target(self) -> bool {
        matches!(self, Self::KeepEqual | Self::DropEqual)
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// An unknown name of an action.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown relabel action {}", Quoted(_0))]
pub struct UnknownAction(pub(crate) String);

impl FromStr for Action {
    type Err = UnknownAction;

    /// Parses a name in any case. Like Prometheus, this converts all Unicode letters to lower case first.
    fn from_str(name: &str) -> Result<Self, UnknownAction> {
        let mut lower = String::with_capacity(name.len());
        push_lower(&mut lower, name);
        Self::ALL
            .into_iter()
            .find(|action| action.name() == lower)
            .ok_or_else(|| UnknownAction(name.to_owned()))
    }
}

impl Serialize for Action {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Action {
    /// Parses a name in any case. An empty name means the default.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        if name.is_empty() { Ok(Self::default()) } else { name.parse().map_err(D::Error::custom) }
    }
}

#[cfg(test)]
mod tests {
    use super::Action;

    #[test]
    fn names_are_lower_cased_as_in_go() {
        for (name, action) in [
            ("LabelMap", Some(Action::LabelMap)),
            // The lower case of the Kelvin sign is an ASCII letter. The long s has no such lower case.
            ("\u{212a}eep", Some(Action::Keep)),
            ("ha\u{17f}hmod", None),
            ("", None),
        ] {
            assert_eq!(name.parse().ok(), action, "{name}");
        }
    }
}
