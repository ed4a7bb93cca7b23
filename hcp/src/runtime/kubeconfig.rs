//! Clients of hosted clusters, from the kubeconfigs that HyperShift writes.

use std::time::Duration;

use hcp_core::api::HostedCluster;
use k8s_openapi::api::core::v1::Secret;
use kube::config::{Config, KubeConfigOptions, Kubeconfig};
use kube::{Api, Client};
use tokio::time::timeout;

use super::cluster::Cluster;
use super::task::Error;
use crate::causes::causes;

/// The Secret in the control-plane namespace whose kubeconfig names the Service `kube-apiserver`.
const INTERNAL: &str = "service-network-admin-kubeconfig";
/// The time in which the Service must answer.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the client of a hosted cluster's administrator, and its Secret. The Service comes first, because the published address of
/// a private cluster exists only in its owner's network. A process outside the management cluster needs the published address.
pub(super) async fn connect(client: &Client, cluster: &Cluster) -> Result<(Client, Secret), Error> {
    let inside = match through_service(client, &cluster.control_plane).await {
        Ok(connected) => return Ok(connected),
        Err(error) => causes(&*error),
    };
    let failed =
        |error: Error| format!("{}; its internal Service fails too: {inside}", causes(&*error));
    let connected = through_published_address(client, cluster).await.map_err(failed)?;
    tracing::info!(hosted_cluster = cluster.id, service = inside, "using the published address");
    Ok(connected)
}

async fn through_service(client: &Client, namespace: &str) -> Result<(Client, Secret), Error> {
    let secret = Api::<Secret>::namespaced(client.clone(), namespace).get(INTERNAL).await?;
    let mut config = config_of(&secret).await?;
    // The short name in the kubeconfig resolves only in its own namespace. The certificate has both names.
    let port = config.cluster_url.port_u16().unwrap_or(443);
    config.cluster_url = format!("https://kube-apiserver.{namespace}.svc:{port}").parse()?;
    let hosted = Client::try_from(config)?;
    timeout(SERVICE_TIMEOUT, hosted.apiserver_version()).await.map_err(|_| "no answer")??;
    Ok((hosted, secret))
}

async fn through_published_address(
    client: &Client,
    cluster: &Cluster,
) -> Result<(Client, Secret), Error> {
    let clusters = Api::<HostedCluster>::namespaced(client.clone(), &cluster.namespace);
    let name = clusters.get(&cluster.name).await?.status.and_then(|status| status.kubeconfig?.name);
    let secrets = Api::<Secret>::namespaced(client.clone(), &cluster.namespace);
    let secret = secrets.get(&name.ok_or("it has no kubeconfig yet")?).await?;
    Ok((Client::try_from(config_of(&secret).await?)?, secret))
}

async fn config_of(secret: &Secret) -> Result<Config, Error> {
    let kubeconfig = secret.data.as_ref().and_then(|data| data.get("kubeconfig"));
    let kubeconfig = kubeconfig.ok_or("the Secret of its kubeconfig is empty")?;
    let kubeconfig = read_kubeconfig(std::str::from_utf8(&kubeconfig.0)?)?;
    let mut config =
        Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?;
    // The controller looks at the pool again before it repeats a refused eviction.
    config.default_retry = false;
    Ok(config)
}

fn read_kubeconfig(text: &str) -> Result<Kubeconfig, Error> {
    // The parser's own error repeats the lines around the mistake, with their secrets.
    let kubeconfig = Kubeconfig::from_yaml(text)
        .map_err(|_| "its kubeconfig is not valid; correct the Secret, or restore it")?;
    if names_files(&kubeconfig) {
        return Err("its kubeconfig names programs or files; it may only contain data".into());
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
