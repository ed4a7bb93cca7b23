//! The address for people and probes.

use std::sync::Arc;

use hcp_etcd::ProbeServer;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::host;
use super::routes::Routes;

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
