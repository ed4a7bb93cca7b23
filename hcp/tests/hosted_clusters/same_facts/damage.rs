//! [`Damage`]: one thing that has been broken for a day. This shares no table with the product.

use fastrand::Rng;
use hcp::core::version::ReleaseVersion;
use serde_json::json;

use super::sample::Sample;

const DAY: i64 = 24 * 60;

/// The conditions that HyperShift's own tests expect of the recorded cluster. `!` means `False`.
/// After `?`, the status `Unknown` is usual, because older control planes do not report the
/// condition.
pub(super) const EXPECTED_OF_CLUSTER: &str = "Available InfrastructureReady KubeAPIServerAvailable \
    IgnitionEndpointAvailable EtcdAvailable ValidReleaseInfo ValidConfiguration \
    SupportedHostedCluster ClusterVersionSucceeding ClusterVersionAvailable \
    ClusterVersionReleaseAccepted ReconciliationActive ReconciliationSucceeded \
    ValidHostedControlPlaneConfiguration ValidReleaseImage PlatformCredentialsFound \
    ?ConfigOperatorReconciliationSucceeded ?DataPlaneConnectionAvailable \
    ?ControlPlaneConnectionAvailable !Progressing !Degraded !ClusterVersionProgressing \
    ValidOIDCConfiguration ValidAWSIdentityProvider AWSDefaultSecurityGroupCreated \
    ExternalDNSReachable";
pub(super) const EXPECTED_OF_POOL: &str = "Ready ValidReleaseImage ValidGeneratedPayload \
    ValidMachineConfig ValidTuningConfig AllMachinesReady AllNodesHealthy ReconciliationActive \
    ReachedIgnitionEndpoint UpdateManagementEnabled ValidArchPlatform SupportedVersionSkew \
    !UpdatingVersion !UpdatingConfig !UpdatingPlatformMachineTemplate AWSSecurityGroupAvailable \
    ValidPlatformImage !AutoscalingEnabled AutorepairEnabled";
/// The conditions that are expected on each platform, and with each spec.
const OF_ALL_CLUSTERS: usize = 22;

const WORKLOADS: [(&str, &str); 7] = [
    ("StatefulSet", "etcd"),
    ("StatefulSet", "etcd-events"),
    ("Deployment", "kube-apiserver"),
    ("Deployment", "control-plane-operator"),
    ("Deployment", "oauth-openshift"),
    ("Deployment", "capi-provider"),
    ("Deployment", "a-component-of-tomorrow"),
];

#[derive(Clone, Debug)]
pub(super) enum Damage {
    Condition {
        kind: &'static str,
        name: &'static str,
        status: &'static str,
    },
    Workload {
        kind: &'static str,
        name: &'static str,
        ready: u32,
        has_time: bool,
    },
    PauseByHand,
    /// The pool asks for a release that is this many minor versions from that of the control plane.
    PoolRelease {
        distance: i16,
        has_rolled: bool,
    },
}

impl Damage {
    /// Returns each wrong status of each condition in the table.
    pub(super) fn of_all_conditions(kind: &'static str, table: &'static str) -> Vec<Self> {
        table.split(' ').flat_map(|entry| Self::of_condition(kind, entry)).collect()
    }

    fn of_condition(kind: &'static str, entry: &'static str) -> Vec<Self> {
        let wrong: &[_] = match &entry[..1] {
            "!" => &["True", "Unknown"],
            "?" => &["False"],
            _ => &["False", "Unknown"],
        };
        let name = entry.trim_start_matches(['!', '?']);
        wrong.iter().map(|status| Self::Condition { kind, name, status }).collect()
    }

    pub(super) fn random_workload(random: &mut Rng) -> Self {
        let (kind, name) = random.choice(WORKLOADS).unwrap();
        Self::Workload { kind, name, ready: random.u32(0..3), has_time: random.bool() }
    }

    pub(super) fn random(random: &mut Rng) -> Self {
        match random.u8(0..10) {
            0 => Self::PauseByHand,
            1 => Self::PoolRelease { distance: random.i16(1..3), has_rolled: random.bool() },
            2 => Self::PoolRelease { distance: -random.i16(4..6), has_rolled: random.bool() },
            3 | 4 => Self::random_workload(random),
            _ => {
                let entry = EXPECTED_OF_CLUSTER.split(' ').nth(random.usize(..OF_ALL_CLUSTERS));
                // With a tag in the spec, some healthy operators report `Progressing` for ever.
                let entry = entry.filter(|entry| *entry != "!Progressing").unwrap_or("!Degraded");
                random.choice(Self::of_condition("HostedCluster", entry)).unwrap()
            }
        }
    }

    /// Returns the words with which a command names this damage.
    pub(super) fn evidence(&self) -> String {
        match self {
            Self::Condition { name, status, .. } => format!("{name} is {status}"),
            Self::Workload { name: "control-plane-operator", ready: 0, .. } => {
                "control-plane operator".to_owned()
            }
            Self::Workload { kind, name, .. } => format!("{kind} clusters-prod/{name}"),
            Self::PauseByHand => "spec.pausedUntil".to_owned(),
            Self::PoolRelease { .. } => "the nodes (".to_owned(),
        }
    }

    pub(super) fn apply(&self, sample: &mut Sample) {
        sample.name = format!("{} with {self:?}", sample.name);
        match *self {
            Self::Condition { kind, name, status } => {
                let condition =
                    json!({ "type": name, "status": status, "reason": "Odd", "message": "why" });
                sample.set_condition(kind, condition, DAY);
            }
            Self::Workload { kind, name, ready, has_time } => {
                let mut workload = json!({
                    "apiVersion": "apps/v1", "kind": kind, "spec": { "replicas": 3 },
                    "metadata": { "namespace": "clusters-prod", "name": name, "generation": 1 },
                    "status": { "observedGeneration": 1, "replicas": 3, "readyReplicas": ready },
                });
                // A StatefulSet has no conditions, and a Deployment may lack a pod and be
                // available.
                if has_time && kind == "Deployment" {
                    let since = sample.minutes_ago(DAY);
                    workload["status"]["conditions"] = json!([{ "type": "Available", "status": "False", "lastTransitionTime": since }]);
                }
                sample.objects.push(workload);
            }
            Self::PauseByHand => {
                sample.first("HostedCluster")["spec"]["pausedUntil"] = "true".into();
            }
            Self::PoolRelease { distance, has_rolled } => {
                let pool = sample.first("NodePool");
                let old: ReleaseVersion =
                    pool["status"]["version"].as_str().unwrap().parse().unwrap();
                let new = format!("4.{}.1", old.minor().number().saturating_add_signed(distance));
                let image = pool["spec"]["release"]["image"].as_str().unwrap();
                pool["spec"]["release"]["image"] = image.replace(&old.to_string(), &new).into();
                if has_rolled {
                    *pool = pool.to_string().replace(&old.to_string(), &new).parse().unwrap();
                    pool["status"].as_object_mut().unwrap().remove("nodesInfo");
                }
            }
        }
    }
}
