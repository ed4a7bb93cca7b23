//! `hcpctl metrics proxy`

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp_metrics::exposition::Format;
use hcp_metrics::http::header::{CONTENT_TYPE, HeaderValue};
use hcp_metrics::http::{Method, Response};
use hcp_metrics::prometheus_client::encoding::text::encode;
use hcp_metrics::prometheus_client::registry::Registry;
use hcp_metrics::proxy::{
    Endpoint, ProxyConfig, ProxyMetrics, ProxyService, Target, TargetTls, serve,
};

use super::rules::{Labels, OneList};
use crate::exit::Exit;
use crate::output::{Output, note};
use crate::service::{self, Service};

const COMPONENT: &str = "target";
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

#[derive(clap::Args)]
pub(crate) struct Proxy {
    #[command(flatten)]
    rules: OneList,
    /// The target, such as `http://127.0.0.1:9100/metrics`
    url: String,
    /// The address for scrapers, which need no credentials
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:9099", value_parser = crate::address::address)]
    listen: SocketAddr,
    /// Forward this query parameter, such as `collect[]`; others are refused; can be repeated
    #[arg(long, value_name = "NAME")]
    parameter: Vec<String>,
    /// The CA of a target with https
    #[arg(long, value_name = "FILE")]
    target_ca_file: Option<PathBuf>,
    /// A bearer token for the target
    #[arg(long, value_name = "FILE")]
    target_token_file: Option<PathBuf>,
    #[command(flatten)]
    labels: Labels,
}

impl Proxy {
    pub(super) async fn run(self, output: Output) -> Result<Exit> {
        output.only_text()?;
        let service = Service::new()?;
        let list = self.rules.read()?;
        if let Some(name) = list.ambiguous_label()? {
            return Err(Exit::Usage.because(format!(
                "the targets of the job differ in the label {name}, which the rules use; give the value for this target with --target-label {name}=VALUE"
            )));
        }
        let changed = list.changed_labels()?;
        for name in &changed {
            note(format!(
                "warning: a rule changes the label {name}, which Prometheus adds after the proxy; move that rule to metric_relabel_configs"
            ));
        }
        let mut target = self.target()?;
        let labels = list.target_labels()?;
        for (name, value) in labels.labels {
            if !changed.contains(&*name) {
                note(format!(
                    "warning: the rules read the label {name}, so the proxy adds it; set honor_labels in Prometheus"
                ));
            }
            target = target.with_label(name, value);
        }
        let mut endpoint = Endpoint::new([target], list.compile()?)
            .with_honor_labels(labels.honor)
            .with_compat(self.labels.compat())
            .with_parameters(self.parameter);
        if self.labels.prometheus2 {
            endpoint = endpoint.with_fallback(Format::Text);
        }
        let mut registry = service::registry();
        let metrics =
            ProxyMetrics::register(registry.sub_registry_with_prefix("hcp_metrics_proxy"));
        let config = ProxyConfig::default()
            .with_endpoint(COMPONENT, endpoint)
            .with_default_component(COMPONENT)
            .with_route(Method::GET, "/-/metrics", move |_| own_metrics(&registry));
        let proxy = ProxyService::new(config, metrics)?;
        let listener = service::listen(self.listen).await?;
        note(format!("filtered metrics: http://{}/metrics", listener.local_addr()?));
        let serving = serve(listener, proxy.clone(), None, service.stop());
        let work = async {
            serving.await;
            Ok(Exit::Done)
        };
        service.run(work, async || drop(proxy.reload_certificates(None))).await
    }

    fn target(&self) -> Result<Target> {
        let mut target = Target::new(&self.url)?;
        if let Some(file) = &self.target_ca_file {
            target = target.with_tls(TargetTls::from_ca_file(file)?);
        } else if self.url.starts_with("https:") {
            return Err(Exit::Usage.because("a target with https needs --target-ca-file"));
        }
        if let Some(file) = &self.target_token_file {
            if !self.listen.ip().is_loopback() {
                note(
                    "warning: everybody who reaches --listen can read the target without its token",
                );
            }
            target = target.with_token_file(file).context("cannot use --target-token-file")?;
        }
        Ok(target)
    }
}

fn own_metrics(registry: &Registry) -> Response<String> {
    let mut response = Response::new(String::new());
    // Writing to a `String` cannot fail.
    let _ = encode(response.body_mut(), registry);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(OPEN_METRICS));
    response
}
