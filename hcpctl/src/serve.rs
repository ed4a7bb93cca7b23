//! `hcpctl serve`

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::core::jiff::Timestamp;
use hcp::runtime::{Config, DumpFiles, MetricsConfig, Runtime};
use tokio::net::TcpListener;

use crate::cluster::Kube;
use crate::exit::{Finding, Findings};
use crate::output::{Output, note};
use crate::service::{self, Service};

#[derive(clap::Args)]
pub(crate) struct Serve {
    /// The configuration file [default: watch all clusters, and change nothing]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The address of the status page and the metrics [default: `listen` of the configuration, or 127.0.0.1:8080]
    #[arg(long, value_name = "ADDRESS", value_parser = crate::address::address)]
    listen: Option<SocketAddr>,
    /// Also serve the metrics and probes on this port, without the status page [default: `metrics.listen` of the configuration]
    #[arg(long, value_name = "PORT", conflicts_with = "file")]
    metrics_port: Option<u16>,
    /// Use the store's directory as a new store, although the store that was there is gone
    #[arg(long, requires = "config")]
    new_store: bool,
    /// Show a dump or a must-gather, as `status -f` does, and connect to nothing
    #[arg(long, short = 'f', value_name = "PATH")]
    file: Vec<PathBuf>,
    /// The time at which the files were collected: now, or a time such as 2027-01-01T09:00:00Z [default: the time of the dump]
    #[arg(long, value_name = "TIME", requires = "file", value_parser = crate::time::time)]
    at: Option<Timestamp>,
}

impl Serve {
    pub(crate) async fn run(self, kube: &Kube, output: Output) -> Result<Findings> {
        output.only_text()?;
        let service = Service::new()?;
        if kube.namespace.is_some() {
            return Err(Finding::Usage.because(
                "serve works in all namespaces; leave out -n; to choose the \
                    clusters that are backed up or repaired, use the label selectors in the \
                    --config file",
            ));
        }
        let mut config = self.config.map(Config::read).transpose()?.unwrap_or_default();
        config.listen = self.listen.unwrap_or(config.listen);
        if let Some(port) = self.metrics_port {
            let metrics = config.metrics.get_or_insert_with(|| MetricsConfig::new(config.listen));
            metrics.listen.set_port(port);
        }
        if !self.file.is_empty() {
            let files = DumpFiles::read_all(&self.file, self.at)?;
            return show(files, &config, service).await;
        }
        if let Some(store) = &mut config.store {
            store.new_store = self.new_store;
            crate::store::add_variables(store)?;
        }
        let management = kube.connect().await?;
        let runtime = Runtime::from_config(management.client.clone(), &config)?;
        let runtime = runtime.with_context_name(management.context.clone());
        let listener = listen(&config).await?;
        note(format!(
            "management cluster: {management}\nstatus page: http://{}/",
            listener.local_addr()?
        ));
        if let Some(proxy) = &config.metrics_proxy {
            let scheme = if proxy.certificate_file.is_some() { "https" } else { "http" };
            note(format!("targets for Prometheus: {scheme}://{}/targets", proxy.listen));
        }
        let running =
            runtime.with_root_registry(service::registry()).try_run(listener, service.stop());
        let work = async {
            running.await.map_err(|left| Finding::Unfinished.because(left.to_string()))?;
            Ok(Findings::NONE)
        };
        service.run(work, async || ()).await
    }
}

async fn listen(config: &Config) -> Result<TcpListener> {
    let failed = || {
        format!(
            "cannot listen on {}; give --listen another address, or change `listen` in the configuration",
            config.listen
        )
    };
    TcpListener::bind(config.listen).await.with_context(failed)
}

async fn show(files: DumpFiles, config: &Config, service: Service) -> Result<Findings> {
    let listener = listen(config).await?;
    note(format!("status page: http://{}/", listener.local_addr()?));
    let serving = files.serve_as(config.page_hosts.clone(), listener, service.stop());
    let work = async {
        serving.await;
        Ok(Findings::NONE)
    };
    service.run(work, async || ()).await
}
