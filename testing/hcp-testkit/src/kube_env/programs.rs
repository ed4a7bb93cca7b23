//! The command lines of the servers.

use std::path::Path;
use std::process::Command;

use crate::attach::ClientTls;
use crate::{Certificate, KubeAssets};

/// The controllers that tests need. The last two are off even with `*`, because they would find nodes without a kubelet,
/// and evict their pods.
const CONTROLLERS: &str = "daemonset,deployment,disruption,garbagecollector,job,namespace,\
    persistentvolume-binder,podgc,pv-protection,pvc-protection,replicaset,root-ca-cert-publisher,\
    serviceaccount,serviceaccount-token,statefulset,-nodelifecycle,-cloud-node-lifecycle";

/// The files of one environment.
#[derive(Debug)]
pub(super) struct Layout<'a> {
    pub(super) assets: &'a KubeAssets,
    pub(super) dir: &'a Path,
    /// The authority that signs the certificates of servers and clients.
    pub(super) ca: &'a Path,
    pub(super) serving: &'a Certificate,
    pub(super) account_keys: &'a Certificate,
    pub(super) kubeconfig: &'a Path,
}

impl Layout<'_> {
    /// Returns the command of the API server. Credentials are in files, never in arguments.
    pub(super) fn apiserver(&self, port: u16, etcd: &str, tls: &ClientTls) -> Command {
        let mut command = Command::new(&self.assets.kube_apiserver);
        self.serve(&mut command, port);
        command
            .arg(format!("--etcd-servers={etcd}"))
            .arg(file("etcd-cafile", &tls.ca))
            .arg(file("etcd-certfile", &tls.cert))
            .arg(file("etcd-keyfile", &tls.key))
            .arg(file("client-ca-file", self.ca))
            .arg("--authorization-mode=RBAC")
            .arg("--service-account-issuer=https://kubernetes.default.svc")
            .arg(file("service-account-key-file", &self.account_keys.cert))
            .arg(file("service-account-signing-key-file", &self.account_keys.key))
            .arg("--service-cluster-ip-range=10.0.0.0/24")
            .arg("--allow-privileged=true")
            // Its queues take processor time, and a test has few clients.
            .arg("--enable-priority-and-fairness=false")
            // Pods can be created before a controller has created their service account.
            .arg("--disable-admission-plugins=ServiceAccount")
            // As in OpenShift.
            .arg("--enable-admission-plugins=OwnerReferencesPermissionEnforcement")
            // No pod connects to this server. Without these flags, it would look for the address of the machine.
            .arg("--advertise-address=127.0.0.1")
            .arg("--endpoint-reconciler-type=none");
        command
    }

    pub(super) fn controller_manager(&self, port: u16) -> Command {
        let mut command = Command::new(&self.assets.kube_controller_manager);
        self.serve(&mut command, port);
        for flag in ["kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig"] {
            command.arg(file(flag, self.kubeconfig));
        }
        command
            .arg(file("service-account-private-key-file", &self.account_keys.key))
            .arg(file("root-ca-file", self.ca))
            .env("GOMAXPROCS", "1")
            .arg("--leader-elect=false")
            // With the default limit, the deletion of a namespace waits for seconds.
            .args(["--kube-api-qps=100", "--kube-api-burst=200"])
            .arg(format!("--controllers={CONTROLLERS}"));
        command
    }

    fn serve(&self, command: &mut Command, port: u16) {
        command
            // Tests have more memory than processor time.
            .env("GOGC", "400")
            .arg("--bind-address=127.0.0.1")
            .arg(format!("--secure-port={port}"))
            .arg(file("cert-dir", self.dir))
            .arg(file("tls-cert-file", &self.serving.cert))
            .arg(file("tls-private-key-file", &self.serving.key));
    }
}

fn file(flag: &str, path: &Path) -> String {
    format!("--{flag}={}", path.display())
}
