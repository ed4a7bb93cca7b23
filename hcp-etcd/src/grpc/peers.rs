//! Reads the traffic between members, and their quotas, from their `/metrics`. etcd 3.5 reports them nowhere else.

use std::sync::Arc;

use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Bytes;
use hyper::header::HOST;
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::Instant;

use crate::health::Peers;
use crate::topology::{EtcdUrl, MemberId};

use super::connect::{self, tcp};
use super::route::{Dial, Route, Witness};

/// The limit for an answer in bytes. Those of etcd have about 200 KiB.
const MAX_SIZE: usize = 16 << 20;

/// Returns the traffic of the member at `url`, and its quota in bytes. `None` if it does not answer before `deadline`.
pub(super) async fn peers(
    url: &EtcdUrl,
    route: Option<&dyn Route>,
    tls: Option<(Arc<ClientConfig>, ServerName<'static>)>,
    deadline: Instant,
) -> Option<(Peers, Option<u64>)> {
    let asking = async {
        let Some((config, name)) = tls else {
            return get(url, tcp(url, deadline).await.ok()?).await;
        };
        let mut config = Arc::unwrap_or_clone(config);
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        let dial =
            Dial { url, deadline, witness: &Witness::default(), config: Arc::new(config), name };
        get(url, connect::tls(&dial, route).await.ok()?).await
    };
    let text = tokio::time::timeout_at(deadline, asking).await.ok()??;
    Some(parse(&text))
}

async fn get(url: &EtcdUrl, stream: impl AsyncRead + AsyncWrite + Unpin) -> Option<String> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.ok()?;
    let request = Request::get("/metrics").header(HOST, format!("{}:{}", url.host(), url.port()));
    let request = request.body(Empty::<Bytes>::new()).ok()?;
    let answer = async {
        let answer = sender.send_request(request).await.ok()?;
        if answer.status() != StatusCode::OK {
            return None;
        }
        let body = Limited::new(answer.into_body(), MAX_SIZE).collect().await.ok()?;
        String::from_utf8(body.to_bytes().to_vec()).ok()
    };
    // The connection makes progress only while it is polled.
    tokio::select! {
        answer = answer => answer,
        _ = connection => None,
    }
}

/// Parses the traffic, and the quota in bytes.
fn parse(text: &str) -> (Peers, Option<u64>) {
    let (mut peers, mut quota) = (Peers::default(), None);
    let connected = peers.connected.insert(Vec::new());
    for line in text.lines() {
        let Some((series, value)) = line.rsplit_once(' ') else { continue };
        let Some(value) = value.parse::<f64>().ok().filter(|value| *value > 0.0) else { continue };
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a count")]
        let value = value as u64;
        if series == "etcd_server_quota_backend_bytes" {
            quota = Some(value);
        }
        let Some((metric, labels)) = series.split_once('{') else { continue };
        // The last label names the other member.
        let id = labels.rsplit('"').nth(1).and_then(|id| id.parse::<MemberId>().ok());
        let Some(id) = id else { continue };
        match metric {
            "etcd_network_peer_received_bytes_total" => drop(peers.received.insert(id, value)),
            "etcd_network_peer_sent_bytes_total" => drop(peers.sent.insert(id, value)),
            "etcd_network_active_peers" => connected.push(id),
            "etcd_network_snapshot_send_inflights_total" => peers.receiving_snapshot.push(id),
            _ => {}
        }
    }
    (peers, quota)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traffic_with_peers_is_read() {
        let text = "# TYPE etcd_network_peer_received_bytes_total counter\n\
                    etcd_network_peer_received_bytes_total{From=\"0\"} 120\n\
                    etcd_network_peer_received_bytes_total{From=\"b2\"} 1225\n\
                    etcd_network_peer_sent_bytes_total{To=\"d4\"} 1.048576e+06\n\
                    etcd_network_active_peers{Local=\"a1\",Remote=\"b2\"} 1\n\
                    etcd_network_active_peers{Local=\"a1\",Remote=\"d4\"} 0\n\
                    etcd_network_snapshot_send_inflights_total{To=\"d4\"} 1\n\
                    etcd_network_snapshot_send_inflights_total{To=\"b2\"} 0\n\
                    etcd_server_quota_backend_bytes 2.147483648e+09\n";
        let (peers, quota) = parse(text);
        assert_eq!(quota, Some(2 << 30));
        assert_eq!(peers.received.get(&MemberId::new(0xb2)), Some(&1225));
        assert_eq!(peers.sent, [(MemberId::new(0xd4), 1 << 20)].into());
        assert_eq!(peers.receiving_snapshot, [MemberId::new(0xd4)]);
        assert_eq!(peers.connected, Some(vec![MemberId::new(0xb2)]));
        assert_eq!(parse("nonsense{").0.received, [].into());
    }
}
