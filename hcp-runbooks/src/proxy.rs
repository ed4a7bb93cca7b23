//! Chooses the proxy for an API server, as `kubectl` does. kube 5.0 compares `NO_PROXY` with the proxy's address
//! instead of the server's, and its corrected versions need a newer compiler.

use std::net::IpAddr;

use http::Uri;
use hyper_util::client::proxy::matcher::Matcher;
use kube::config::{Config, KubeConfigOptions, Kubeconfig, KubeconfigError};

/// Returns the configuration of a context, with the right proxy. `server` may replace the server's URL first.
pub(crate) async fn config_with_proxy(
    kubeconfig: Kubeconfig,
    context: Option<&str>,
    server: impl FnOnce(Uri) -> Uri,
) -> Result<Config, KubeconfigError> {
    let own = own_proxy(&kubeconfig, context);
    let options = KubeConfigOptions { context: context.map(str::to_owned), ..Default::default() };
    let mut config = Config::from_custom_kubeconfig(kubeconfig, &options).await?;
    config.cluster_url = server(config.cluster_url);
    let variable = |name: &str| std::env::var_os(name)?.into_string().ok();
    let proxy = own.or_else(|| of_environment(&config.cluster_url, variable));
    config.proxy_url =
        proxy.map(|url| url.parse()).transpose().map_err(KubeconfigError::ParseProxyUrl)?;
    Ok(config)
}

/// Returns the `proxy-url` of a context. `NO_PROXY` does not apply to it.
fn own_proxy(kubeconfig: &Kubeconfig, context: Option<&str>) -> Option<String> {
    let name = context.or(kubeconfig.current_context.as_deref())?;
    let context = kubeconfig.contexts.iter().find(|it| it.name == name)?.context.as_ref()?;
    let cluster = kubeconfig.clusters.iter().find(|it| it.name == context.cluster)?;
    cluster.cluster.as_ref()?.proxy_url.clone().filter(|url| !url.is_empty())
}

fn of_environment(server: &Uri, variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    let first =
        |names: [&str; 2]| names.into_iter().filter_map(&variable).find(|it| !it.is_empty());
    let proxy = first(["HTTPS_PROXY", "https_proxy"])?;
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_loopback = host == "localhost" || host.parse().is_ok_and(|it: IpAddr| it.is_loopback());
    let exceptions = first(["NO_PROXY", "no_proxy"]).unwrap_or_default();
    let applies = Matcher::builder().all("http://proxy").no(exceptions).build().intercept(server);
    let proxy = if proxy.contains("://") { proxy } else { format!("http://{proxy}") };
    (applies.is_some() && !is_loopback).then_some(proxy)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_proxy_applies_to_the_server_and_not_to_the_proxy() {
        for (server, exceptions, uses_proxy) in [
            ("https://api.example.com:6443", "", true),
            ("https://api.example.com:6443", ".example.com", false),
            ("https://api.example.com:6443", "proxy.corp", true),
            ("https://kube-apiserver.clusters-prod.svc:6443", "a,.svc", false),
            ("https://10.1.2.3:6443", "10.0.0.0/8", false),
            ("https://127.0.0.1:6443", "", false),
        ] {
            let variable = |name: &str| match name {
                "https_proxy" => Some("proxy.corp:3128".to_owned()),
                "NO_PROXY" => Some(exceptions.to_owned()),
                _ => None,
            };
            let proxy = of_environment(&Uri::from_static(server), variable);
            assert_eq!(
                proxy.as_deref(),
                uses_proxy.then_some("http://proxy.corp:3128"),
                "{server}"
            );
        }
    }
}
