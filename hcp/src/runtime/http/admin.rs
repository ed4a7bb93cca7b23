//! The address for people and probes.

use std::sync::Arc;

use hcp_etcd::ProbeServer;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::host;
use super::routes::Routes;
use crate::readers::files::DumpFiles;

/// Answers requests until `stop` is cancelled. `hosts` are the DNS names of the page.
pub(crate) async fn serve(
    listener: TcpListener,
    routes: Arc<Routes>,
    hosts: Vec<String>,
    stop: CancellationToken,
) {
    let serving = ProbeServer::new(listener).serve(move |request| {
        let (refusal, routes) = (host::refusal(&request, &hosts), Arc::clone(&routes));
        async move {
            match refusal {
                Some(refusal) => refusal,
                None => routes.answer(request.uri()).await,
            }
        }
    });
    stop.run_until_cancelled(serving).await;
}

impl DumpFiles {
    /// Serves the status page for these files until `stop` is cancelled.
    pub async fn serve(self, listener: TcpListener, stop: CancellationToken) {
        self.serve_as(Vec::new(), listener, stop).await;
    }

    /// Does the same, and also answers to these [DNS names](crate::runtime::Config::page_hosts).
    pub async fn serve_as(
        self,
        hosts: Vec<String>,
        listener: TcpListener,
        stop: CancellationToken,
    ) {
        serve(listener, Routes::Files(self.judge().into()).into(), hosts, stop).await;
    }
}
