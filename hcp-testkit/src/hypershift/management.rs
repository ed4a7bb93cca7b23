//! [`ManagementCluster`]: a Kubernetes API with the real operators and their stand-ins.

use std::net::Ipv4Addr;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::api::{Api, DynamicObject, ListParams, Patch, PatchParams};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::assets::Assets;
use super::cloud::Cloud;
use super::images::RealImages;
use super::install::{apply_text, install};
use super::kubevirt::InfraCluster;
use super::objects::{CONTROL_PLANE, HYPERSHIFT, api, apply, condition, open_crd};
use super::platform::Platform;
use super::releases::RELEASES;
use super::stand_ins::{self, Surroundings, hosted_client};
use crate::hosted_etcd::objects::write_node;
use crate::hosted_etcd::temporary_directory;
use crate::server_process::ServerProcess;
use crate::{ClientTls, HostedEtcd, KubeAssets, KubeEnv, KubeletServer, TestkitError, eventually};

/// The time in which the operators must finish a change on a busy machine.
const OPERATOR_TIMEOUT: Duration = Duration::from_secs(20 * 60);

/// A management cluster with a default installation of HyperShift. Dropping it stops all its processes.
#[derive(Debug)]
pub struct ManagementCluster {
    // Fields are dropped in this order, so that the API server stops last.
    _stand_ins: JoinSet<()>,
    _kubelet_server: KubeletServer,
    pods: HostedEtcd,
    _operator: HostedEtcd,
    api_address: Ipv4Addr,
    assets: Assets,
    platform: Platform,
    /// The kubeconfig of the cluster with the virtual machines, if that is a third one.
    infra_kubeconfig: Option<String>,
    env: KubeEnv,
}

impl ManagementCluster {
    /// Starts a cluster, and waits for its operator. The first cluster of a cloud must outlive the others, which use its webhook.
    ///
    /// # Errors
    /// [`TestkitError`] if a server does not start.
    pub async fn start(cloud: &Cloud) -> Result<Self, TestkitError> {
        let env = KubeEnv::builder()
            .with_controller_manager()
            // The servers of this crate take lower ports.
            .apiserver_arg("--service-node-port-range=32000-32767")
            // The first two would retry for ever, because an endpoint must not be on loopback.
            .controller_manager_arg(
                "--controllers=-endpoint,-endpointslice,-resourcequota,-cronjob,*",
            )
            .start()
            .await?;
        write_node(&env.client()).await?;
        install(&env, cloud).await?;
        let images = Arc::new(RealImages {
            assets: cloud.assets.clone(),
            number: cloud.next_cluster(),
            kubeconfig: env.kubeconfig().to_owned(),
            files: cloud.files(),
        });
        let [ca, cert, key] =
            ["ca.crt", "etcd-client.crt", "etcd-client.key"].map(|name| env.dir().join(name));
        let tls = ClientTls { ca, cert, key };
        let kubelet = |namespace: &str| {
            HostedEtcd::play(
                &env,
                namespace.to_owned(),
                3,
                tls.clone(),
                temporary_directory()?,
                images.clone(),
            )
        };
        let pods = kubelet(CONTROL_PLANE)?;
        let (world, side) = (cloud.world.clone(), images.api_address());
        let around = Surroundings { client: env.client(), world, side, etcd_tls: tls.clone() };
        let cluster = Self {
            _kubelet_server: pods.hide_pods().await?,
            _operator: kubelet("hypershift")?,
            _stand_ins: stand_ins::start(around, cloud.platform),
            pods,
            api_address: side,
            assets: cloud.assets.clone(),
            platform: cloud.platform,
            infra_kubeconfig: cloud.infra.as_ref().map(InfraCluster::kubeconfig).transpose()?,
            env,
        };
        let maps = cluster.objects("hypershift", "v1", "ConfigMap");
        let has_started = async || maps.get("supported-versions").await.ok();
        eventually("the HyperShift operator", OPERATOR_TIMEOUT, has_started).await?;
        Ok(cluster)
    }

    /// Creates `clusters/prod` of release 4.21.5, as its [`Platform`] describes it, and waits until all is ready.
    ///
    /// # Errors
    /// [`TestkitError`] if the operators do not finish.
    pub async fn create_cluster(&self) -> Result<(), TestkitError> {
        self.create_cluster_with(&[]).await
    }

    /// Does the same as [`Self::create_cluster`], after replacing texts in its manifests.
    /// The other releases are 4.15.40, 4.18.20, 4.20.8 and 4.22.1.
    ///
    /// # Errors
    /// [`TestkitError`] if the operators do not finish.
    pub async fn create_cluster_with(&self, changes: &[(&str, &str)]) -> Result<(), TestkitError> {
        let yaml = self.platform.manifests();
        let yaml = changes.iter().fold(yaml, |yaml, (old, new)| yaml.replace(old, new));
        let mut used = RELEASES.into_iter().filter(|release| yaml.contains(release.0));
        used.try_for_each(|release| self.assets.require(release))?;
        if let Some(kubeconfig) = &self.infra_kubeconfig {
            let metadata = json!({ "name": "prod-infra", "namespace": "clusters" });
            let secret = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": { "kubeconfig": kubeconfig } });
            apply_text(&self.env, &secret.to_string())?;
        }
        apply_text(&self.env, &yaml)?;
        let cluster = self.wait_settled().await?;
        let hosted = self.hosted_client().await?;
        let version = json!({
            "apiVersion": "config.openshift.io/v1", "kind": "ClusterVersion", "metadata": { "name": "version" },
            "spec": { "clusterID": cluster.data["spec"]["clusterID"] },
        });
        let kinds = ["ClusterOperator", "ClusterVersion"];
        let definitions = kinds.map(|kind| open_crd(("config.openshift.io/v1", kind, "Cluster")));
        for object in definitions.into_iter().chain([version]) {
            eventually("the ClusterVersion", OPERATOR_TIMEOUT, async || {
                apply(&hosted, &object).await.ok()
            })
            .await?;
        }
        Ok(())
    }

    /// Waits until the cluster is available and its pools have all their nodes. Returns the `HostedCluster`.
    ///
    /// # Errors
    /// [`TestkitError`] if the operators do not finish.
    pub async fn wait_settled(&self) -> Result<DynamicObject, TestkitError> {
        let is_complete = |pool: &DynamicObject| {
            pool.data["status"]["replicas"] == pool.data["spec"]["replicas"]
                && ["UpdatingConfig", "UpdatingVersion", "UpdatingPlatformMachineTemplate"]
                    .iter()
                    .all(|kind| condition(pool, kind)["status"] != "True")
        };
        eventually("clusters/prod and its pools", OPERATOR_TIMEOUT, async || {
            sleep(Duration::from_secs(2)).await;
            let cluster =
                self.objects("clusters", HYPERSHIFT, "HostedCluster").get("prod").await.ok()?;
            let pools = self
                .objects("clusters", HYPERSHIFT, "NodePool")
                .list(&ListParams::default())
                .await
                .ok()?;
            (condition(&cluster, "Available")["status"] == "True" && pools.iter().all(is_complete))
                .then_some(cluster)
        })
        .await
    }

    /// Runs a real kube-controller-manager for the hosted cluster, until the result is dropped.
    ///
    /// # Errors
    /// [`TestkitError`] if the cluster has no kubeconfig yet.
    pub async fn start_hosted_controllers(&self) -> Result<impl Send + use<>, TestkitError> {
        let secrets = Api::<Secret>::namespaced(self.env.client(), CONTROL_PLANE);
        let secret = secrets.get("prod-x1-kubeconfig").await;
        let data = secret.map_err(TestkitError::kube("read the hosted kubeconfig"))?.data;
        let text = data.unwrap_or_default().remove("value").unwrap_or_default();
        // The flag `--master` would also drop the name of the server. The old address becomes a comment.
        let address = self.api_address;
        let server = format!("tls-server-name: localhost\n    server: https://{address}:6443 # ");
        let text = String::from_utf8_lossy(&text.0).replace("server: ", &server);
        let kubeconfig = self.env.dir().join("hosted-kubeconfig");
        crate::pki::write(&kubeconfig, text.as_bytes(), 0o600)?;
        let mut command = Command::new(KubeAssets::find()?.kube_controller_manager);
        command.env_clear().arg("--kubeconfig").arg(kubeconfig);
        // The stand-in for the kubelets creates the pods of OVN.
        command.args(["--leader-elect=false", "--secure-port=0", "--controllers=-daemonset,*"]);
        command.arg("--flex-volume-plugin-dir=flex");
        ServerProcess::start("hosted-controllers", command, self.env.dir())
    }

    /// Restarts the operator as after `hypershift install --enable-etcd-recovery=…`.
    ///
    /// # Errors
    /// [`TestkitError`] if the new operator does not start.
    pub async fn set_etcd_recovery(&self, enabled: bool) -> Result<(), TestkitError> {
        self.set_operator_variable("ENABLE_ETCD_RECOVERY", enabled.then_some("1")).await
    }

    /// Restarts the operator with a variable in its environment, or without it.
    ///
    /// # Errors
    /// [`TestkitError`] if the new operator does not start.
    pub async fn set_operator_variable(
        &self,
        name: &str,
        value: Option<&str>,
    ) -> Result<(), TestkitError> {
        let leases = self.objects("hypershift", "coordination.k8s.io/v1", "Lease");
        let leader = async || {
            let lease = leases.get("hypershift-operator-leader-elect").await.ok()?;
            lease.data["spec"]["holderIdentity"]
                .as_str()
                .filter(|name| !name.is_empty())
                .map(str::to_owned)
        };
        let old = leader().await;
        let (key, value) = value.map_or(("$patch", "delete"), |value| ("value", value));
        let container = json!({ "name": "operator", "env": [{ "name": name, key: value }] });
        let patch = Patch::Strategic(
            json!({ "spec": { "template": { "spec": { "containers": [container] } } } }),
        );
        let deployments = self.objects("hypershift", "apps/v1", "Deployment");
        let patched = deployments.patch("operator", &PatchParams::default(), &patch).await;
        patched.map_err(TestkitError::kube("change the operator"))?;
        let has_new_leader =
            async || leader().await.filter(|new| Some(new) != old.as_ref()).map(drop);
        eventually("the new operator", OPERATOR_TIMEOUT, has_new_leader).await
    }

    /// Returns the Kubernetes API of the management cluster.
    #[must_use]
    pub const fn env(&self) -> &KubeEnv {
        &self.env
    }

    /// Returns the address of the hosted cluster's API, which listens on port 6443.
    #[must_use]
    pub const fn api_address(&self) -> Ipv4Addr {
        self.api_address
    }

    /// Returns the members of the hosted cluster's etcd, for faults.
    #[must_use]
    pub const fn etcd(&self) -> &HostedEtcd {
        &self.pods
    }

    /// Returns the objects of one kind in a namespace. An empty name stands for the whole cluster.
    #[must_use]
    pub fn objects(&self, namespace: &str, api_version: &str, kind: &str) -> Api<DynamicObject> {
        api(&self.env.client(), namespace, api_version, kind)
    }

    /// Returns a client of the hosted cluster's API.
    ///
    /// # Errors
    /// [`TestkitError`] if the operator has not written a kubeconfig yet.
    pub async fn hosted_client(&self) -> Result<Client, TestkitError> {
        self.hosted_client_at(self).await
    }

    /// Returns a client with the credentials from this management cluster, for the hosted API on another one.
    ///
    /// # Errors
    /// As [`Self::hosted_client`].
    pub async fn hosted_client_at(&self, other: &Self) -> Result<Client, TestkitError> {
        let client = hosted_client(&self.env.client(), other.api_address).await;
        client.map_err(|error| {
            TestkitError::Unexpected(format!("the kubeconfig of clusters/prod: {error}"))
        })
    }
}
