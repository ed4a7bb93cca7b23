//! Asks the errors of real servers whether a retry can help, and whether a permission is missing.

use futures_util::TryFutureExt as _;
use hcp::core::pause::{Target, unpause};
use hcp::core::upgrade::Fleet;
use hcp::dump::Dump;
use hcp::etcd::backup::BackupStore;
use hcp::etcd::kube::HostedEtcd;
use hcp::nodepool::kube::ControllerError;
use hcp::permissions::Task;
use hcp_testkit::{Harm, KubeEnv, KubeFault, S3Server, faulty_client};
use k8s_openapi::api::core::v1::Pod;
use kube::Api;

const PROD: &str = "clusters/prod";
const RETRYABLE: (bool, bool) = (true, false);
const FORBIDDEN: (bool, bool) = (false, true);
const NEITHER: (bool, bool) = (false, false);

macro_rules! assert_fails {
    ($call:expr, $expected:expr) => {
        let error = Box::pin($call).await.unwrap_err();
        assert_eq!((error.is_retryable(), error.is_forbidden()), $expected, "{error:?}");
    };
}

#[tokio::test]
async fn errors_of_the_api_server_are_classified() {
    let env = KubeEnv::builder().start().await.unwrap();
    let directory = tempfile::tempdir().unwrap();
    let store = BackupStore::directory(directory.path()).unwrap();
    let guest = env.client_for("guest", &[]).unwrap();
    let (broken, _) = faulty_client(&env.client(), |_| Some(KubeFault::Before(Harm::Status(500))));
    let (target, owner) = (Target::new("clusters", "prod"), "test".parse().unwrap());
    for (client, expected) in [(&guest, FORBIDDEN), (&broken, RETRYABLE), (&env.client(), NEITHER)]
    {
        assert_fails!(Fleet::read(client), expected);
        assert_fails!(unpause(client, &target, &owner), expected);
        assert_fails!(HostedEtcd::of_namespace(client, "clusters-prod"), expected);
        let pods = Api::<Pod>::namespaced(client.clone(), "clusters");
        assert_fails!(pods.get("a").map_err(ControllerError::api("get a pod")), expected);
        assert_fails!(hcp::restore(client, PROD, &store).plan(), expected);
    }
    assert_eq!(Task::RepairEtcd.denied(&guest).await.unwrap()[0].to_string(), "delete pods");
    assert_eq!(Task::Administer.denied(&env.client()).await.unwrap(), []);
    let dump = Dump::new(guest, PROD);
    assert!(Box::pin(dump.write_to(directory.path().join("dump"))).await.unwrap().is_empty);
}

#[tokio::test]
async fn errors_of_the_store_are_classified() {
    let server = S3Server::start().await.unwrap();
    let store = BackupStore::s3(server.config()).unwrap();
    for (status, expected) in [(403, FORBIDDEN), (404, NEITHER), (400, NEITHER), (409, RETRYABLE)] {
        server.harm(move |_| Some(KubeFault::Before(Harm::Status(status))));
        assert_fails!(store.list(PROD), expected);
    }
}
