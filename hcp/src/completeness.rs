//! [`Completeness`]: tells the readers of a dump which lists of objects are cut short or missing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub(crate) const FILE: &str = "completeness.json";
pub(crate) const FORMAT: u32 = 1;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Completeness {
    pub(crate) format: u32,
    /// `false` until the last request has ended.
    pub(crate) finished: bool,
    /// The error of each failed request, by its path, such as `hostedcluster-prod/api/v1/nodes`.
    /// A missing permission does not count.
    pub(crate) failed: BTreeMap<String, String>,
    /// The paths of the requests for which a permission was missing.
    #[serde(default)]
    pub(crate) forbidden: BTreeSet<String>,
}
