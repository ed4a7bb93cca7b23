//! Plain HTTP requests to the client port of a member.

use std::sync::Arc;

use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Bytes;
use hyper::header::{HOST, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::topology::EtcdUrl;

use super::connect;
use super::route::{Dial, Route, Stream, Transport, Witness};

/// The limit for an answer in bytes. The metrics of etcd have about 200 KiB.
const MAX_SIZE: usize = 16 << 20;

/// A connection that stays open between requests. It is closed for good if one fails or is cancelled.
pub(super) struct Idle(Mutex<Option<Box<dyn Transport>>>);

impl Idle {
    pub(super) fn new(stream: Box<dyn Transport>) -> Self {
        Self(Mutex::new(Some(stream)))
    }

    pub(super) async fn get(&self, url: &EtcdUrl, path: &str) -> Option<String> {
        let mut slot = self.0.lock().await;
        let mut stream = slot.take()?;
        let body = get(url, path, &mut stream).await?;
        *slot = Some(stream);
        Some(body)
    }
}

pub(super) async fn open(
    url: &EtcdUrl,
    route: Option<&dyn Route>,
    tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
    deadline: Instant,
) -> Option<Box<dyn Transport>> {
    let tls = tls.map(|(config, name)| {
        let mut config = Arc::unwrap_or_clone(config);
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        (Arc::new(config), name)
    });
    let dial = Dial { url, deadline, witness: &Witness::default(), tls };
    Some(match connect::open(&dial, route).await.ok()? {
        Stream::Plain(plain) => plain,
        Stream::Tls(tls) => tls,
    })
}

/// Returns the body of a successful answer. The stream is then ready for the next request, and the buffers of HTTP are freed.
pub(super) async fn get(
    url: &EtcdUrl,
    path: &str,
    stream: &mut Box<dyn Transport>,
) -> Option<String> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.ok()?;
    let request = Request::get(path).header(HOST, format!("{}:{}", url.host(), url.port()));
    let request = request.header(USER_AGENT, hcp_core::user_agent!());
    let request = request.body(Empty::<Bytes>::new()).ok()?;
    let answer = async {
        let answer = sender.send_request(request).await.ok()?;
        if answer.status() != StatusCode::OK {
            return None;
        }
        let body = Limited::new(answer.into_body(), MAX_SIZE).collect().await.ok()?;
        String::from_utf8(body.to_bytes().into()).ok()
    };
    // The connection makes progress only while it is polled.
    tokio::select! {
        answer = answer => answer,
        _ = connection => None,
    }
}
