//! [`Environment`]: the variables from which a store takes its credentials, its proxy and its authorities.

use std::collections::BTreeMap;

use crate::backup::BackupError;

/// Environment variables. An empty one counts as not set.
pub(in crate::backup) struct Environment(BTreeMap<String, String>);

impl Environment {
    pub(in crate::backup) fn new(
        variables: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Self {
        let variables = variables.into_iter().map(|(name, value)| (name.into(), value.into()));
        Self(variables.filter(|(_, value): &(String, String)| !value.is_empty()).collect())
    }

    pub(in crate::backup) fn of_process() -> Self {
        Self::new(
            std::env::vars_os()
                .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok())),
        )
    }

    pub(in crate::backup) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Fails if one of these variables with credentials is set. Call it before you use the identity of the machine.
    pub(in crate::backup) fn refuse_unused(
        &self,
        names: &[&str],
        remedy: &str,
    ) -> Result<(), BackupError> {
        let given: Vec<_> = names.iter().copied().filter(|name| self.get(name).is_some()).collect();
        if given.is_empty() {
            return Ok(());
        }
        Err(BackupError::Config(format!(
            "the credentials in {} are incomplete or not supported; {remedy}, or unset them to \
             use the identity of this machine",
            given.join(" and ")
        )))
    }

    pub(in crate::backup) fn iter(&self) -> impl Iterator<Item = (&String, &String)> {
        self.0.iter()
    }
}
