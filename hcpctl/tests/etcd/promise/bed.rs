//! [`Bed`]: the etcd of a seed, and the command of the service that records it.

use std::any::Any;
use std::fs;
use std::path::Path;

use etcd_client::Client;
use hcp_core::jiff::Timestamp;
use hcp_testkit::played::{PlayedOperator, Specs, definitions};
use hcp_testkit::{EtcdCluster, HostedEtcd, KubeEnv};
use serde_json::json;

use super::plan::{Kind, Plan};
use super::store::Store;

pub(super) struct Bed {
    pub(super) etcd: Client,
    /// The arguments of `hcpctl`, without `--listen`.
    pub(super) arguments: String,
    _servers: Box<dyn Any>,
}

/// Returns the name of the cluster in the store.
pub(super) const fn name(service: Kind) -> &'static str {
    match service {
        Kind::Protect | Kind::Record => "main",
        Kind::Serve => "clusters/prod",
    }
}

impl Bed {
    /// The service must run in `directory`.
    pub(super) async fn start(plan: &Plan, store: &Store, directory: &Path) -> Self {
        let period = format!("{}s", plan.period.as_secs());
        let command = match plan.service {
            Kind::Protect => "etcd protect --no-drills",
            Kind::Record => "backup record",
            Kind::Serve => return Box::pin(Self::hosted(&period, store, directory)).await,
        };
        let builder = EtcdCluster::builder().members(1).plaintext().arg("--unsafe-no-fsync");
        let cluster = builder.start().await.unwrap();
        let (name, port) = (name(plan.service), cluster.declared(0).client_url.port());
        let flags = format!("--endpoints 127.0.0.1:{port} --period {period} {}", store.flags());
        Self {
            etcd: cluster.client(0).await.unwrap(),
            arguments: format!("{command} {name} {flags}"),
            _servers: Box::new(cluster),
        }
    }

    async fn hosted(period: &str, store: &Store, directory: &Path) -> Self {
        let env = KubeEnv::builder().with_controller_manager().start().await.unwrap();
        env.install_crds(&definitions()).await.unwrap();
        env.create_namespace("clusters").await.unwrap();
        let hosted = Box::pin(HostedEtcd::start(&env, "prod", 1)).await.unwrap();
        let operator = PlayedOperator::new(env.client(), "clusters", "prod", Timestamp::UNIX_EPOCH);
        operator.create_cluster(&Specs::full(), &[]).await.unwrap();
        let rule = json!({
            "selector": {}, "schedule": "every 1h", "continuous": "24h", "continuous_period": period,
        });
        let config = json!({ "store": store.config(), "backups": [rule] });
        fs::write(directory.join("serve.yaml"), config.to_string()).unwrap();
        fs::copy(env.kubeconfig(), directory.join("kubeconfig")).unwrap();
        Self {
            etcd: hosted.client("etcd-0").await.unwrap(),
            arguments: "serve --config serve.yaml --kubeconfig kubeconfig".to_owned(),
            _servers: Box::new((hosted, env)),
        }
    }
}
