//! [`Fold`]: the recipe for a backup that was made from a recorded moment.

use hcp_etcd::backup::FoldRecipe;
use serde::{Deserialize, Serialize};

/// The origin of a backup that exists only as a local file. The journal stores this.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Fold {
    /// The moment that the caller has named. `latest` means other data by now.
    pub(crate) at: String,
    pub(crate) recipe: FoldRecipe,
}
