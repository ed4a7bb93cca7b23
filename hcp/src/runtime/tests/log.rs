//! Captures the log of a test that runs on one thread.

use std::fs;

use tracing::Dispatch;
use tracing::subscriber::{NoSubscriber, set_default};

/// Runs `work`, and returns its log.
pub(crate) async fn log_of(work: impl Future<Output = ()>) -> String {
    let file = tempfile::NamedTempFile::new().unwrap();
    // With only one subscriber, `tracing` drops the events that another test hits first.
    let _second = Dispatch::new(NoSubscriber::new());
    let subscriber = tracing_subscriber::fmt().with_ansi(false).with_writer(file.reopen().unwrap());
    let _logging = set_default(subscriber.finish());
    work.await;
    fs::read_to_string(file.path()).unwrap()
}
