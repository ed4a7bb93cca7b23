//! The runtime in a process of its own, so that its memory and processor time can be measured.

use std::path::Path;
use std::process::Stdio;

use hcp::etcd::kube::Access;
use hcp::runtime::{Config, Runtime};
use http::{Request, Response};
use kube::Client;
use kube::client::Body;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, Command};
use tokio_util::sync::CancellationToken;

pub(crate) type Failure = Box<dyn std::error::Error + Send + Sync>;

/// The only control plane that exists.
const REAL: &str = "clusters-prod";

pub(crate) struct Process {
    child: Child,
    address: String,
}

impl Process {
    pub(crate) async fn start(
        kubeconfig: &Path,
        store: &Path,
        settings: &str,
    ) -> Result<Self, Failure> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("serve").arg(store).arg(settings).env("KUBECONFIG", kubeconfig);
        let mut child = command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        let mut lines = BufReader::new(child.stdout.take().ok_or("no pipe")?).lines();
        Ok(Self { child, address: lines.next_line().await?.ok_or("the runtime has ended")? })
    }

    pub(crate) async fn get(&self, path: &str) -> Result<String, Failure> {
        let mut stream = TcpStream::connect(&self.address).await?;
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await?;
        Ok(answer.split_once("\r\n\r\n").ok_or("no answer")?.1.to_owned())
    }

    pub(crate) fn peak_mib(&self) -> Result<f64, Failure> {
        let status = self.read("status")?;
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let kib = line.and_then(|line| line.split_whitespace().next()).ok_or("no VmHWM")?;
        Ok(kib.parse::<f64>()? / 1024.0)
    }

    /// Returns the time in user mode and in the kernel.
    pub(crate) fn processor_seconds(&self) -> Result<f64, Failure> {
        hcp_benches::processor_seconds(self.child.id().ok_or("the runtime has ended")?)
    }

    fn read(&self, file: &str) -> Result<String, Failure> {
        Ok(std::fs::read_to_string(format!(
            "/proc/{}/{file}",
            self.child.id().ok_or("the runtime has ended")?
        ))?)
    }
}

/// Prints the status address, and then watches and backs up all clusters.
pub(crate) async fn serve(store: &str, settings: &str) -> Result<(), Failure> {
    let mut config = Config::from_yaml(settings)?;
    store.clone_into(&mut config.store.get_or_insert_default().url);
    config.etcd.access = Access::Direct;
    let server = Client::try_default().await?;
    let client =
        Client::new(tower::service_fn(move |request| redirect(server.clone(), request)), "default");
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("{}", listener.local_addr()?);
    Runtime::from_config(client, &config)?.run(listener, CancellationToken::new()).await;
    Ok(())
}

/// Answers a request for any control plane with the objects of the real one.
async fn redirect(server: Client, mut request: Request<Body>) -> Result<Response<Body>, Failure> {
    let uri = request.uri().to_string();
    let Some(played) = uri.split('/').find(|part| part.starts_with(REAL)) else {
        return Ok(server.send(request).await?);
    };
    *request.uri_mut() = uri.replace(played, REAL).parse()?;
    let (head, body) = server.send(request).await?.into_parts();
    // Each cluster keeps its own namespace, and so its own metrics. The host names must fit the certificates.
    let text = std::str::from_utf8(&body.collect_bytes().await?)?
        .replace(&format!("\"{REAL}\""), &format!("\"{played}\""));
    Ok(Response::from_parts(head, text.replace("$(NAMESPACE)", REAL).into_bytes().into()))
}
