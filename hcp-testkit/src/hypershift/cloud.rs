//! [`Cloud`]: everything outside of the management clusters. It plays AWS, the registry and the load balancers.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tower::BoxError;

use super::assets::Assets;
use super::isolation::Isolated;
use super::registry::{MANIFEST_TYPE, Registry, digest};
use crate::hosted_etcd::temporary_directory;
use crate::s3::acceptor;
use crate::{Pki, TestkitError, find_asset};

/// The names under which pods reach the cloud, on port 443.
pub(super) const HOSTS: [&str; 5] = [
    "registry.lab.test",
    "mirror.lab.test",
    "aws.lab.test",
    "router.lab.test",
    "apiserver-prod.lab.test",
];

/// The services that all management clusters share.
#[derive(Debug)]
pub struct Cloud {
    pub(super) assets: Assets,
    pub(super) instances: SharedInstances,
    clusters: AtomicU8,
    _server: JoinSet<()>,
    dir: TempDir,
}

#[derive(Debug, Clone, Default)]
pub(super) struct SharedInstances(Arc<Mutex<Instances>>);

/// The instances that run, and everything that was done to them.
#[derive(Debug, Default)]
pub(super) struct Instances {
    /// The version of the kubelet on each instance.
    pub(super) running: BTreeMap<String, String>,
    log: Vec<String>,
}

impl Cloud {
    /// Starts the services. They need a Tokio runtime with several threads.
    ///
    /// # Errors
    /// [`TestkitError`] if a program is missing.
    pub async fn start(_: Isolated) -> Result<Self, TestkitError> {
        let dir = temporary_directory()?;
        let failed = || TestkitError::io("prepare the cloud in", dir.path());
        let names: Vec<_> = HOSTS.into_iter().chain(["127.0.0.1"]).map(str::to_owned).collect();
        // Webhook servers expect the files `tls.crt` and `tls.key`.
        let serving = Pki::new(dir.path(), "ca")?.cert_with_names("tls", &names)?;
        write_pod_files(dir.path(), &find_asset("awk", |_| Ok(()))?).map_err(failed())?;
        let registry = Arc::new(Registry::new().map_err(failed())?);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 443)).await.map_err(failed())?;
        let mut server = JoinSet::new();
        server.spawn(serve(listener, acceptor(&serving)?, registry));
        Ok(Self {
            assets: Assets::find()?,
            instances: SharedInstances::default(),
            clusters: AtomicU8::new(0),
            _server: server,
            dir,
        })
    }

    /// Returns a line for each instance that was started or terminated, such as `started i-0`.
    #[must_use]
    pub fn log(&self) -> Vec<String> {
        self.instances.lock().log.clone()
    }

    /// Returns the directory with `ca.crt`, `tls.crt`, `tls.key`, `credentials` and `awk`.
    pub(super) fn files(&self) -> PathBuf {
        self.dir.path().to_owned()
    }

    /// Returns the number of a new management cluster, from 0.
    pub(super) fn next_cluster(&self) -> u8 {
        self.clusters.fetch_add(1, Ordering::Relaxed)
    }
}

impl SharedInstances {
    pub(super) fn lock(&self) -> MutexGuard<'_, Instances> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Instances {
    pub(super) fn start(&mut self, id: &str, kubelet: String) {
        if self.running.insert(id.to_owned(), kubelet).is_none() {
            self.log.push(format!("started {id}"));
        }
    }

    pub(super) fn terminate(&mut self, id: &str) {
        if self.running.remove(id).is_some() {
            self.log.push(format!("terminated {id}"));
        }
    }
}

fn write_pod_files(dir: &Path, awk: &Path) -> io::Result<()> {
    let keys = "[default]\naws_access_key_id = made-up\naws_secret_access_key = made-up\n";
    fs::write(dir.join("credentials"), keys)?;
    // Debian's `awk` is a link through /etc, which pods do not see.
    std::os::unix::fs::symlink(awk.canonicalize()?, dir.join("awk"))
}

async fn serve(listener: TcpListener, tls: TlsAcceptor, registry: Arc<Registry>) {
    let mut connections = JoinSet::new();
    while let Ok((tcp, _)) = listener.accept().await {
        let handshake = tls.accept(tcp);
        let registry = Arc::clone(&registry);
        connections.spawn(async move {
            let stream = TokioIo::new(handshake.await.ok()?);
            let service = service_fn(|request| answer(Arc::clone(&registry), request));
            http1::Builder::new().serve_connection(stream, service).await.ok()
        });
        while connections.try_join_next().is_some() {}
    }
}

async fn answer(
    registry: Arc<Registry>,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>, BoxError> {
    let (head, body) = request.into_parts();
    let body = body.collect().await?.to_bytes();
    let path = head.uri.path();
    let Some((_, reference)) =
        path.split_once("/manifests/").or_else(|| path.split_once("/blobs/"))
    else {
        // Health checks, the registry's `/v2/` and uploads to S3 only need a success.
        let form = String::from_utf8_lossy(&body);
        let action = form.split('&').find_map(|field| field.strip_prefix("Action="));
        return Ok(Response::new(action.map(ec2).unwrap_or_default().into()));
    };
    Ok(match registry.get(reference) {
        Some(content) => Response::builder()
            .header("Content-Type", MANIFEST_TYPE)
            .header("Docker-Content-Digest", digest(content))
            .body(content.clone().into())?,
        None => Response::builder().status(StatusCode::NOT_FOUND).body(Full::default())?,
    })
}

fn ec2(action: &str) -> String {
    let result = match action {
        "DescribeVpcs" => {
            "<vpcSet><item><vpcId>vpc-01</vpcId><cidrBlock>10.0.0.0/16</cidrBlock></item></vpcSet>"
        }
        "DescribeSecurityGroups" => {
            "<securityGroupInfo><item><groupId>sg-01</groupId><ownerId>0</ownerId></item></securityGroupInfo>"
        }
        _ => "",
    };
    format!("<{action}Response>{result}</{action}Response>")
}
