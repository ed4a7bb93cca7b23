//! The SRE configuration of HyperShift: the ConfigMap, its hash and its rules.

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::{Report, Severity};

use super::Component;
use super::read::Reader;
use crate::lint::{Lint, lint_component};
use crate::relabel::{Rule, Rules};

/// The hash with which HyperShift detects changes of the SRE configuration: 32-bit FNV-1a of the text.
///
/// `Display` writes eight hexadecimal digits, as HyperShift does.
///
/// Source: HyperShift, `SREMetricsSetConfigHash`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ConfigHash(u32);

impl ConfigHash {
    /// Computes the hash of the text under the key `config`.
    #[must_use]
    pub fn of(text: &str) -> Self {
        let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        Self(text.bytes().fold(0x811c_9dc5, step))
    }
}

impl fmt::Display for ConfigHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

/// An SRE configuration: lists of relabel rules, one for each component.
///
/// Source: HyperShift, `support/metrics/sets.go`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SreConfig {
    pub(super) lists: BTreeMap<Component, Vec<Rule>>,
    /// The mistakes in the text. [`Self::lint`] adds those in the rules.
    pub(super) report: Report<Lint>,
}

impl SreConfig {
    /// Returns a configuration without rules, which filters nothing.
    ///
    /// HyperShift uses this if the ConfigMap does not exist, and logs a warning.
    #[must_use]
    pub fn unfiltered() -> Self {
        Self::default()
    }

    /// Parses the text under the key `config`, and refuses every mistake that changes the effect of the rules.
    ///
    /// The text is YAML. Without the feature `yaml`, it has to be JSON.
    ///
    /// # Errors
    ///
    /// Returns all findings if one of them is a warning or a refusal.
    pub fn parse(text: &str) -> Result<Self, SreConfigError> {
        Reader::strict().read(text).finish(Severity::Warning)
    }

    /// Parses the text as HyperShift does.
    ///
    /// Unknown components and fields are ignored, names may have any case, regexes are not checked, and the last of several equal keys
    /// is used. [`Self::lint`] reports these mistakes. One difference remains: HyperShift accepts actions that do not exist, but the API server
    /// then refuses the monitors, so this function refuses them as well.
    ///
    /// # Errors
    ///
    /// Returns all findings if one of them is a refusal.
    pub fn parse_compatible(text: &str) -> Result<Self, SreConfigError> {
        Reader::compatible().read(text).finish(Severity::Refusal)
    }

    /// Reads a document as HyperShift does, and returns its mistakes, too. After a refusal, there are no rules.
    #[cfg(feature = "files")]
    pub(crate) fn from_document(document: &hcp_core::input::Document) -> (Self, Report<Lint>) {
        match Reader::compatible().document(document).finish(Severity::Refusal) {
            Ok(Self { lists, report }) => (Self { lists, ..Self::default() }, report),
            Err(error) => (Self::default(), error.report),
        }
    }

    /// Returns the rules of a component. The list is empty if the configuration does not mention the component.
    #[must_use]
    pub fn rules(&self, component: Component) -> &[Rule] {
        self.lists.get(&component).map_or(&[], Vec::as_slice)
    }

    /// Returns the components that have a list of rules.
    pub fn components(&self) -> impl Iterator<Item = Component> {
        self.lists.keys().copied()
    }

    /// Checks the configuration and all of its rules.
    ///
    /// Use [`Evidence`](crate::lint::Evidence) to check the effect of the rules on a payload as well.
    pub fn lint(&self) -> Report<Lint> {
        let mut report = self.report.clone();
        for (component, rules) in &self.lists {
            // The report already names the rules that Prometheus refuses.
            if let Ok(rules) = Rules::compile(rules) {
                report.findings.extend(lint_component(&rules, *component).findings);
            }
        }
        report
    }
}

/// A text that is not a usable SRE configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to unmarshal metrics set configuration: {}", report.to_string().trim_end())]
#[non_exhaustive]
pub struct SreConfigError {
    /// All mistakes in the text, including harmless ones.
    pub report: Report<Lint>,
}

/// The ConfigMap `sre-metric-set`.
///
/// Source: HyperShift, `support/metrics/sets.go` and `reconcileSREMetricsConfig`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SreSource<'a> {
    /// The ConfigMap does not exist.
    NoConfigMap,
    /// The ConfigMap has no key `config`.
    NoKey,
    /// The text under the key `config`.
    Config(&'a str),
}

impl<'a> SreSource<'a> {
    /// The name of the ConfigMap. It exists in the operator's namespace and in the namespace of each control plane.
    pub const CONFIG_MAP: &'static str = "sre-metric-set";
    /// The key in the ConfigMap.
    pub const KEY: &'static str = "config";

    /// Looks for the configuration in the `data` of the ConfigMap. Use `None` if the ConfigMap does not exist.
    #[must_use]
    pub fn from_data(data: Option<&'a BTreeMap<String, String>>) -> Self {
        match data.map(|data| data.get(Self::KEY)) {
            None => Self::NoConfigMap,
            Some(None) => Self::NoKey,
            Some(Some(text)) => Self::Config(text),
        }
    }

    /// Computes the hash of the text, if there is one.
    #[must_use]
    pub fn hash(self) -> Option<ConfigHash> {
        match self {
            Self::Config(text) => Some(ConfigHash::of(text)),
            Self::NoConfigMap | Self::NoKey => None,
        }
    }

    /// Parses the configuration with [`SreConfig::parse`].
    ///
    /// HyperShift is less strict. If the ConfigMap is missing, it uses the last configuration or none, and it notices a missing key
    /// only at its start. To filter nothing, use [`SreConfig::unfiltered`] instead.
    ///
    /// # Errors
    ///
    /// Returns an error if the ConfigMap or the key is missing, or if the text has mistakes.
    pub fn read(self) -> Result<SreConfig, SreError> {
        match self {
            Self::NoConfigMap => Err(SreError::NoConfigMap),
            Self::NoKey => Err(SreError::NoKey),
            Self::Config(text) => Ok(SreConfig::parse(text)?),
        }
    }
}

/// An error from [`SreSource::read`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SreError {
    /// The ConfigMap does not exist.
    #[error(
        "no configuration found for the SRE metrics set; \
         create the ConfigMap sre-metric-set in the operator's namespace, or choose another set"
    )]
    NoConfigMap,
    /// The ConfigMap has no key `config`.
    #[error(
        "configmap does not contain configuration key config; \
         put the configuration under the key config of the ConfigMap sre-metric-set"
    )]
    NoKey,
    /// The text has mistakes.
    #[error(transparent)]
    Config(#[from] SreConfigError),
}
