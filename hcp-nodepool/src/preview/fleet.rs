//! The previews of all pools. A broken pool does not hide the others.

use std::collections::BTreeSet;
use std::fmt;

use hcp_core::Printable;
use hcp_core::api::NodePool;
use hcp_core::api::read::ReadError;
use hcp_core::input::Place;
use kube_core::ResourceExt as _;
use serde::{Serialize, Serializer};

use super::changes::Comparison;
use super::effect::{Effect, Preview};
use crate::config::{ConfigError, Manifests};
use crate::tuning::{PoolTuning, check_each, check_usable};

/// The result of [`preview_all`]. `Display` writes all of it, line by line.
#[derive(Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Previews {
    /// The effect on each existing pool.
    pub pools: Vec<Preview>,
    /// Namespace and name of each new pool.
    pub added: Vec<String>,
    /// The tuning of each pool after the change.
    pub tuning: Vec<PoolTuning>,
    /// The pools without a preview.
    pub errors: Vec<PoolError>,
    /// The unreadable objects that no pool in [`Self::errors`] names.
    pub unreadable: Vec<ReadError>,
}

/// A pool without a preview.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct PoolError {
    /// Namespace and name of the pool.
    pub pool: String,
    /// The file and the line of a mistake inside a ConfigMap.
    pub place: Option<Place>,
    /// The reason.
    #[serde(serialize_with = "as_text")]
    pub error: ConfigError,
}

/// Does the same as [`preview`](super::preview()) and [`check_tuning`](crate::check_tuning), with a result for each pool.
///
/// ```
/// use hcp_nodepool::{Manifests, preview_all};
///
/// # let yaml = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/data/workers.yaml"));
/// let before = Manifests::from_yaml(yaml)?;
/// let after = Manifests::from_yaml(&yaml.replace("- name: perf-tuning", "- name: misspelt"))?;
/// let previews = preview_all(&before, &after)?;
/// assert!(!previews.is_complete());
/// assert_eq!(previews.errors[0].pool, "clusters/workers"); // its ConfigMap is missing
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Errors
///
/// [`ConfigError::NoPools`] if there is nothing to compare.
pub fn preview_all(before: &Manifests, after: &Manifests) -> Result<Previews, ConfigError> {
    if [before, after].iter().all(|state| state.pools.is_empty() && state.unreadable.is_empty()) {
        return Err(ConfigError::NoPools);
    }
    let (comparison, mut all) = (Comparison::new(before, after), Previews::default());
    let failed =
        |pool, error| PoolError { pool: full_name(pool), place: after.place_of(&error), error };
    for pool in &before.pools {
        match comparison.preview(pool) {
            Ok(preview) => all.pools.push(preview),
            Err(error) => all.errors.push(failed(pool, error)),
        }
    }
    for pool in after.pools.iter().filter(|pool| comparison.before.namesake(pool).is_none()) {
        let readable = comparison
            .before
            .check_readable(pool)
            .and_then(|()| comparison.after.check_readable(pool));
        match readable.and_then(|()| check_usable(&comparison.after, pool)) {
            Ok(()) => all.added.push(full_name(pool)),
            Err(error) => all.errors.push(failed(pool, error)),
        }
    }
    // A pool whose tuning cannot be read is among the errors, or is deleted.
    all.tuning = check_each(&comparison.after).into_iter().flatten().collect();
    let mut named: BTreeSet<_> = all.errors.iter().map(|pool| pool.error.to_string()).collect();
    let unreadable = before.unreadable.iter().chain(&after.unreadable);
    all.unreadable = unreadable.filter(|error| named.insert(error.to_string())).cloned().collect();
    Ok(all)
}

impl Previews {
    /// Returns `true` if every object was read, and every pool has a result.
    #[must_use]
    pub const fn is_complete(&self) -> bool {
        self.errors.is_empty() && self.unreadable.is_empty()
    }
}

impl fmt::Display for Previews {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for preview in &self.pools {
            writeln!(f, "{preview:#}")?;
            let label =
                if preview.effect() == Effect::Refused { "held back" } else { "not the cause" };
            for change in preview.changes.iter().filter(|change| change.effect < preview.effect()) {
                writeln!(f, "  {label}: {change}")?;
            }
        }
        self.added.iter().try_for_each(|pool| writeln!(f, "adds {}", Printable::new(pool)))?;
        self.tuning.iter().try_for_each(|tuning| writeln!(f, "{tuning}"))?;
        self.errors.iter().try_for_each(|error| writeln!(f, "{error}"))?;
        self.unreadable.iter().try_for_each(|error| writeln!(f, "{error}"))
    }
}

impl fmt::Display for PoolError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "no preview of {}: ", Printable::new(&self.pool))?;
        self.place.iter().try_for_each(|place| write!(f, "{place}: "))?;
        Printable::new(&self.error.to_string()).fmt(f)
    }
}

fn full_name(pool: &NodePool) -> String {
    pool.namespace().map_or_else(String::new, |namespace| namespace + "/") + &pool.name_any()
}

fn as_text<S: Serializer>(error: &ConfigError, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(error)
}
