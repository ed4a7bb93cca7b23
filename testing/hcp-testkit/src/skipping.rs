//! The deprecated ways to skip a test if the programs of Kubernetes are missing.

use std::error::Error;
use std::io::Write as _;
use std::path::Path;
#[cfg(feature = "played")]
use std::sync::{Arc, Mutex};

#[cfg(feature = "played")]
use crate::played::{Cloud, Side, TwoSides};
use crate::{
    EtcdAssets, KubeAssets, KubeEnv, KubeEnvBuilder, KubeShare, SharedKubeEnv, TestkitError,
};

impl KubeEnvBuilder {
    /// Like [`Self::start`], but returns `None` if Kubernetes is missing and the variable `CI` is not set.
    ///
    /// # Errors
    /// The errors of [`Self::start`].
    #[deprecated(since = "0.1.4", note = "a skipped test counts as passed; use `start`")]
    pub async fn start_or_skip(self) -> Result<Option<KubeEnv>, TestkitError> {
        if is_skipped() { Ok(None) } else { self.start().await.map(Some) }
    }
}

impl SharedKubeEnv {
    /// Like [`Self::share`], but returns `None` if Kubernetes is missing and the variable `CI` is not set.
    ///
    /// # Errors
    /// The errors of [`Self::share`].
    #[deprecated(since = "0.1.4", note = "a skipped test counts as passed; use `share`")]
    pub async fn join(&self) -> Result<Option<KubeShare>, Box<dyn Error>> {
        if is_skipped() { Ok(None) } else { self.share().await.map(Some) }
    }
}

#[cfg(feature = "played")]
impl Side {
    /// Like [`Self::create`], but returns `None` if Kubernetes is missing and the variable `CI` is not set.
    #[deprecated(since = "0.1.4", note = "a skipped test counts as passed; use `create`")]
    pub async fn start(cloud: &Arc<Mutex<Cloud>>) -> Option<Self> {
        if is_skipped() { None } else { Some(Self::create(cloud).await) }
    }
}

#[cfg(feature = "played")]
impl TwoSides {
    /// Like [`Self::create`], but returns `None` if Kubernetes is missing and the variable `CI` is not set.
    #[deprecated(since = "0.1.4", note = "a skipped test counts as passed; use `create`")]
    pub async fn new() -> Option<Self> {
        if is_skipped() { None } else { Some(Self::create().await) }
    }
}

fn is_skipped() -> bool {
    let found = KubeAssets::find().and_then(|_| EtcdAssets::find());
    found.is_err_and(|error| skip_unless_ci(error, std::env::var_os("CI").is_some()).is_ok())
}

fn skip_unless_ci(error: TestkitError, is_ci: bool) -> Result<(), TestkitError> {
    if is_ci || !matches!(error, TestkitError::AssetMissing { .. }) {
        return Err(error);
    }
    // `writeln!` is not captured by the test harness, as `eprintln!` would be.
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    let said = writeln!(std::io::stderr(), "warning: {test} was NOT RUN: {error}");
    said.map_err(TestkitError::io("write to", Path::new("standard error")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_missing_is_passed_over_and_nothing_in_ci() {
        let missing =
            || TestkitError::AssetMissing { name: "kube-apiserver".into(), looked: "-".into() };
        assert!(skip_unless_ci(missing(), false).is_ok());
        assert!(skip_unless_ci(missing(), true).is_err());
        assert!(skip_unless_ci(TestkitError::Unexpected("broken".into()), false).is_err());
    }
}
