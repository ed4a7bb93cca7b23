//! [`S3Server`]: a real S3 server for tests, with TLS, signatures and faults.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use hcp_etcd::backup::{BackupStore, S3Config};
use http::{Request, Response, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use s3s::auth::SimpleAuth;
use s3s::service::{S3Service, S3ServiceBuilder};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tower::BoxError;

use crate::kube_faults::{Script, strike};
use crate::registry::trusting;
use crate::{Harm, KubeCall, KubeFault, Pki, SlowLink, TestkitError};

const BUCKET: &str = "backups";

/// An S3 server with one bucket. It stops when the value is dropped.
#[derive(Debug)]
pub struct S3Server {
    config: S3Config,
    port: u16,
    ca: PathBuf,
    faults: Arc<Faults>,
    dir: TempDir,
    _task: JoinSet<()>,
}

type Decide = Box<dyn FnMut(&KubeCall) -> Option<KubeFault> + Send>;

#[derive(Default)]
struct Faults {
    script: Mutex<Option<Script<Decide>>>,
    hangs: Notify,
}

impl S3Server {
    /// The id of the only access key.
    pub const KEY_ID: &str = "TESTKITKEYID";

    /// The secret of the access key.
    pub const SECRET: &str = "testkit-s3-secret";

    /// Starts a server.
    ///
    /// # Errors
    /// [`TestkitError`] if files cannot be written, or no port is free.
    pub async fn start() -> Result<Self, TestkitError> {
        Self::listen("https").await
    }

    /// Starts a server without TLS.
    ///
    /// # Errors
    /// The same as for [`start`](Self::start).
    pub async fn start_plain() -> Result<Self, TestkitError> {
        Self::listen("http").await
    }

    async fn listen(scheme: &str) -> Result<Self, TestkitError> {
        let temporary = Path::new("temporary");
        let dir = tempfile::Builder::new().prefix("hcp-s3-").tempdir();
        let dir = dir.map_err(TestkitError::io("make a directory", temporary))?;
        let files = dir.path().join("files");
        let bucket = files.join(BUCKET);
        std::fs::create_dir_all(&bucket).map_err(TestkitError::io("make a directory", &bucket))?;
        let pki = Pki::new(&dir.path().join("pki"), "s3-ca")?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let listener = listener.map_err(TestkitError::io("listen", temporary))?;
        let port = listener.local_addr().map_err(TestkitError::io("listen", temporary))?.port();

        let unexpected =
            |error: &dyn std::fmt::Debug| TestkitError::Unexpected(format!("{error:?}"));
        let files = s3s_fs::FileSystem::new(&files).map_err(|error| unexpected(&error))?;
        let mut service = S3ServiceBuilder::new(files);
        service.set_auth(SimpleAuth::from_single(Self::KEY_ID, Self::SECRET));
        let faults = Arc::new(Faults::default());
        let mut task = JoinSet::new();
        task.spawn(accept(
            listener,
            (scheme == "https").then_some(acceptor(&pki.server_cert("s3", "s3")?)?),
            service.build(),
            Arc::clone(&faults),
        ));

        let mut config = S3Config::new(BUCKET, "us-east-1");
        config.endpoint = Some(format!("{scheme}://localhost:{port}"));
        config.path_style = true;
        config.access_key = Some((Self::KEY_ID.to_owned(), Self::SECRET.into()));
        config.tls = Some(trusting(pki.ca())?);
        Ok(Self { config, port, ca: pki.ca().to_owned(), faults, dir, _task: task })
    }

    /// Returns a store in the bucket that may write unencrypted data.
    ///
    /// # Panics
    /// Never, because the configuration is complete.
    #[must_use]
    pub fn store(&self) -> BackupStore {
        BackupStore::s3(self.config()).expect("a complete configuration").allowing_unencrypted()
    }

    /// Returns the path of the certificate of the server's authority, in PEM format.
    #[must_use]
    pub fn ca(&self) -> &Path {
        &self.ca
    }

    /// Returns the configuration of a client, with the address of the server and the access key.
    #[must_use]
    pub const fn config(&self) -> &S3Config {
        &self.config
    }

    /// Starts a link to the server. Also returns the configuration of a client that uses it.
    ///
    /// # Errors
    /// [`TestkitError`] if no port is free.
    pub async fn behind_link(
        &self,
        bits_per_second: u32,
    ) -> Result<(SlowLink, S3Config), TestkitError> {
        let (link, mut config) =
            (SlowLink::start(self.port, bits_per_second).await?, self.config.clone());
        config.endpoint = Some(format!("https://localhost:{}", link.port()));
        Ok((link, config))
    }

    /// Returns the directory with the objects of the bucket.
    #[must_use]
    pub fn bucket(&self) -> PathBuf {
        self.dir.path().join("files").join(BUCKET)
    }

    /// Calls `script` for every further request, to choose its fault.
    pub fn harm(&self, script: impl FnMut(&KubeCall) -> Option<KubeFault> + Send + 'static) {
        let script = Script::new(Box::new(script) as Decide);
        *self.faults.script.lock().unwrap_or_else(PoisonError::into_inner) = Some(script);
    }

    /// Runs `run` until its n-th write took effect, counted from 1, and drops it there, as if the process were killed.
    /// Returns `None` if it was killed, and its result if it needed fewer writes.
    pub async fn killed_after_write<T>(
        &self,
        write: usize,
        run: impl Future<Output = T>,
    ) -> Option<T> {
        self.harm(move |call| (call.write == Some(write)).then_some(KubeFault::After(Harm::Hang)));
        let ended = tokio::select! {
            ended = run => Some(ended),
            () = self.faults.hangs.notified() => None,
        };
        self.harm(|_| None);
        ended
    }
}

pub(crate) fn acceptor(files: &crate::Certificate) -> Result<TlsAcceptor, TestkitError> {
    let unexpected = |error: &dyn std::fmt::Display| TestkitError::Unexpected(error.to_string());
    let chain = CertificateDer::from_pem_file(&files.cert).map_err(|error| unexpected(&error))?;
    let key = PrivateKeyDer::from_pem_file(&files.key).map_err(|error| unexpected(&error))?;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| unexpected(&error))?
        .with_no_client_auth()
        .with_single_cert(vec![chain], key)
        .map_err(|error| unexpected(&error))?;
    Ok(Arc::new(config).into())
}

async fn accept(
    listener: TcpListener,
    acceptor: Option<TlsAcceptor>,
    service: S3Service,
    faults: Arc<Faults>,
) {
    let mut connections = JoinSet::new();
    while let Ok((stream, _)) = listener.accept().await {
        let (acceptor, service) = (acceptor.clone(), service.clone());
        let faults = Arc::clone(&faults);
        connections.spawn(async move {
            let answering = service_fn(|request| answer(request, &service, &faults));
            // Some tests break the connection on purpose.
            let _ = if let Some(acceptor) = acceptor {
                let Ok(stream) = acceptor.accept(stream).await else { return };
                http1::Builder::new().serve_connection(TokioIo::new(stream), answering).await
            } else {
                http1::Builder::new().serve_connection(TokioIo::new(stream), answering).await
            };
        });
    }
}

async fn answer(
    request: Request<Incoming>,
    service: &S3Service,
    faults: &Faults,
) -> Result<Response<s3s::Body>, BoxError> {
    let fault = {
        let mut script = faults.script.lock().unwrap_or_else(PoisonError::into_inner);
        script.as_mut().and_then(|script| script.next(&request))
    };
    let answer = async {
        let answer = service.call(request.map(s3s::Body::from)).await;
        answer.map_err(|error| format!("{error:?}").into())
    };
    strike(fault, &faults.hangs, refusal, answer).await
}

/// Returns an error in the format of S3.
fn refusal(code: u16) -> Result<Response<s3s::Body>, BoxError> {
    let text = "<Error><Code>SlowDown</Code><Message>a fault of the test</Message></Error>";
    Ok(Response::builder().status(StatusCode::from_u16(code)?).body(text.to_owned().into())?)
}

impl std::fmt::Debug for Faults {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Faults")
    }
}
