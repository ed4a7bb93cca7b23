//! Reads the kubeconfigs that HyperShift writes for a hosted cluster.

use http::Uri;
use http::header::{HeaderValue, USER_AGENT};
use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::config::{Config, Kubeconfig};

use crate::proxy::config_with_proxy;

/// The Secret in the control-plane namespace whose kubeconfig names the Service `kube-apiserver`.
pub const INTERNAL: &str = "service-network-admin-kubeconfig";

pub(crate) type Error = Box<dyn std::error::Error + Send + Sync>;

/// `server` may replace the server's URL.
pub(crate) async fn config_of(
    secret: &Secret,
    server: impl FnOnce(Uri) -> Uri,
) -> Result<Config, Error> {
    let kubeconfig = secret.data.as_ref().and_then(|data| data.get("kubeconfig"));
    let namespace = secret.metadata.namespace.as_deref().unwrap_or_default();
    let name = secret.metadata.name.as_deref().unwrap_or_default();
    let kubeconfig = kubeconfig.ok_or_else(|| {
        format!(
            "Secret {namespace}/{name} has no key \"kubeconfig\"; HyperShift writes that key, so \
             check that its operators run and that the cluster is not paused"
        )
    })?;
    let kubeconfig = read_kubeconfig(std::str::from_utf8(&kubeconfig.0)?)
        .map_err(|error| format!("Secret {namespace}/{name}: {error}"))?;
    let mut config = config_with_proxy(kubeconfig, None, server).await?;
    // The controller looks at the pool again before it repeats a refused eviction.
    config.default_retry = false;
    Ok(config)
}

/// Creates the client for any kubeconfig.
pub(crate) fn client_of(mut config: Config) -> kube::Result<Client> {
    config.headers.push((USER_AGENT, HeaderValue::from_static(hcp_core::user_agent!())));
    #[cfg(feature = "rustls-tls")]
    if let Some(client) = crate::self_signed::client(&config) {
        return client;
    }
    Client::try_from(config)
}

fn read_kubeconfig(text: &str) -> Result<Kubeconfig, Error> {
    // The parser's own error repeats the lines around the mistake, with their secrets.
    let kubeconfig = Kubeconfig::from_yaml(text).map_err(
        |_| "its kubeconfig is not valid (it cannot be parsed); correct or restore the Secret",
    )?;
    if names_files(&kubeconfig) {
        return Err("its kubeconfig is refused because it uses exec, an auth-provider or a file \
            path; embed the certificates and credentials in the kubeconfig instead"
            .into());
    }
    Ok(kubeconfig)
}

/// Returns `true` if a client with this kubeconfig would run programs, or read files of this process such as its own token. Whoever can
/// write the Secret could then take over the process.
fn names_files(kubeconfig: &Kubeconfig) -> bool {
    let mut clusters = kubeconfig.clusters.iter().filter_map(|it| it.cluster.as_ref());
    let mut users = kubeconfig.auth_infos.iter().filter_map(|it| it.auth_info.as_ref());
    clusters.any(|cluster| cluster.certificate_authority.is_some())
        || users.any(|user| {
            let files = [&user.token_file, &user.client_certificate, &user.client_key];
            user.exec.is_some()
                || user.auth_provider.is_some()
                || files.iter().any(|file| file.is_some())
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_does_not_repeat_the_kubeconfig() {
        let damaged = "users:\n- name: admin\n  user:\n    token: hunter2\n    username: [";
        let error = read_kubeconfig(damaged).unwrap_err().to_string();
        assert!(error.contains("not valid") && !error.contains("hunter2"), "{error}");
    }

    #[test]
    fn a_kubeconfig_cannot_use_what_belongs_to_the_process() {
        let with = |cluster: &str, user: &str| {
            let text = format!(
                "clusters: [{{name: a, cluster: {{server: https://a, {cluster}}}}}]\nusers: [{{name: a, user: {{{user}}}}}]"
            );
            names_files(&Kubeconfig::from_yaml(&text).unwrap())
        };
        assert!(!with("certificate-authority-data: YQ==", "client-certificate-data: YQ=="));
        assert!(with("certificate-authority: /ca.crt", "token: a"));
        for user in [
            "tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token",
            "exec: {apiVersion: client.authentication.k8s.io/v1, command: sh}",
            "auth-provider: {name: oidc, config: {}}",
            "client-certificate: /tls.crt",
            "client-key: /tls.key",
        ] {
            assert!(with("", user), "{user}");
        }
    }
}
