//! [`CauseLog`]: logs a cause that many clusters share once, with a count.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use crate::causes::causes;
use crate::incidents::words::some_of;
use crate::status::cluster::Cluster;
use hcp_core::redact;

/// The highest number of clusters whose warnings about one cause are logged one by one.
const FEW_CLUSTERS: usize = 3;
/// The time between two checks for counts that have changed.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(30);
/// The time for which a cluster counts after its last failure. Retries are five minutes apart at
/// most. An unchanged count is also logged again after this time.
const MEMORY: Duration = Duration::from_secs(10 * 60);

/// The recent causes of warnings, by their message and the [`common_words`] of their text.
#[derive(Default)]
pub(crate) struct CauseLog(Mutex<BTreeMap<(&'static str, String), SharedCause>>);

#[derive(Default)]
struct SharedCause {
    /// The time of the last failure of each cluster.
    clusters: BTreeMap<String, Instant>,
    /// The text of the last warning that was held back since the last summary.
    held_back: Option<String>,
    /// The time and the count of the last summary.
    summary: Option<(Instant, usize)>,
}

impl CauseLog {
    /// Counts a warning. Returns `false` if the caller must not log it, because a summary will.
    pub(crate) fn admits(&self, cluster: &Cluster, message: &'static str, problem: &str) -> bool {
        let key = (message, common_words(problem, cluster));
        let mut causes = self.causes();
        let cause = causes.entry(key).or_default();
        cause.clusters.insert(cluster.id.clone(), Instant::now());
        if cause.clusters.len() <= FEW_CLUSTERS {
            return true;
        }
        let problem = redact::text(problem).into_owned();
        cause.held_back = Some(problem.clone());
        drop(causes);
        debug!(cluster = cluster.id, problem, "{message}");
        false
    }

    /// Returns [`admits`](Self::admits) as the log filter of a task of this cluster.
    pub(crate) fn filter(
        self: &Arc<Self>,
        cluster: &Arc<Cluster>,
        message: &'static str,
    ) -> impl Fn(&(dyn Error + 'static)) -> bool + Send + Sync + use<> {
        let log = Arc::clone(self);
        let cluster = Arc::clone(cluster);
        move |error| log.admits(&cluster, message, &causes(error))
    }

    /// Logs the summaries until `stop` is cancelled, and then once more.
    pub(crate) async fn run(self: Arc<Self>, stop: CancellationToken) {
        while stop.run_until_cancelled(sleep(SUMMARY_INTERVAL)).await.is_some() {
            self.summarize();
        }
        self.summarize();
    }

    fn summarize(&self) {
        self.causes().retain(|(message, _), cause| {
            cause.summarize(message);
            cause.clusters.retain(|_, failed| failed.elapsed() < MEMORY);
            !cause.clusters.is_empty()
        });
    }

    fn causes(&self) -> MutexGuard<'_, BTreeMap<(&'static str, String), SharedCause>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SharedCause {
    fn summarize(&mut self, message: &str) {
        let count = self.clusters.len();
        let is_known =
            self.summary.is_some_and(|(time, logged)| logged == count && time.elapsed() < MEMORY);
        if is_known {
            return;
        }
        let Some(example) = self.held_back.take() else { return };
        self.summary = Some((Instant::now(), count));
        let clusters = some_of(self.clusters.keys());
        warn!(count, clusters, example, "{message}, in {count} clusters with the same cause");
    }
}

/// Returns a text without the words that differ between clusters: their names, and all words with
/// digits, such as times and addresses. The error codes of HTTP stay.
fn common_words(text: &str, cluster: &Cluster) -> String {
    let is_separator = |letter: char| !letter.is_alphanumeric();
    let names: Vec<_> = cluster.id.split(is_separator).collect();
    let mut words = String::new();
    for word in text.split(is_separator) {
        let is_code = word.parse().is_ok_and(|code: u16| (400..=511).contains(&code));
        let has_digit = word.contains(|letter: char| letter.is_ascii_digit());
        if !names.contains(&word) && (is_code || !has_digit) {
            words.push_str(word);
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    fn cluster(name: &str) -> Cluster {
        Cluster {
            id: format!("clusters/{name}"),
            namespace: "clusters".to_owned(),
            name: name.to_owned(),
            uid: String::new(),
            openshift_id: None,
            control_plane: format!("clusters-{name}"),
            has_etcd: true,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_cause_of_many_clusters_is_held_back() {
        let log = CauseLog::default();
        let fails = |name: &str, code: u16| {
            let took = name.len();
            let problem = format!("clusters-{name}: put clusters/{name}: {code} after {took}ms");
            log.admits(&cluster(name), "backups have failed", &problem)
        };
        assert!((0..10).all(|_| fails("shop", 503)));
        let names = ["web", "blue-green", "prod7", "shop"];
        assert_eq!(names.map(|name| fails(name, 503)), [true, true, false, false]);
        assert!(fails("web", 403));
        advance(MEMORY).await;
        log.summarize();
        assert!(fails("prod7", 503));
    }
}
