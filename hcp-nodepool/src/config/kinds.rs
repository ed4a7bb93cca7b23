//! The kinds that a pool takes in `spec.config` and `spec.tuningConfig`, with their fields.
//!
//! Sources: openshift/api; Node Tuning Operator, `pkg/apis`; HyperShift,
//! `defaultAndValidateConfigManifest` and `validateTuningConfigManifest`.

use super::ignition::IGNITION;
use super::kubelet::KUBELET;
use super::shape::Shape::{self, Any, AnyCase, Fields, Flag, List, Map, Number, Required, Text};

/// A kind of manifest.
pub(super) struct Kind {
    pub(super) group: &'static str,
    pub(super) name: &'static str,
    pub(super) shape: &'static Shape,
    /// `true` if HyperShift refuses an unknown field. Otherwise, the field is dropped in silence.
    pub(super) is_strict: bool,
}

const MACHINES: &str = "machineconfiguration.openshift.io";

pub(super) const KINDS: [Kind; 8] = [
    lenient(MACHINES, "MachineConfig", &MACHINE_CONFIG),
    lenient(MACHINES, "KubeletConfig", &KUBELET_CONFIG),
    lenient(MACHINES, "ContainerRuntimeConfig", &CONTAINER_RUNTIME_CONFIG),
    lenient("config.openshift.io", "ImageDigestMirrorSet", &MIRROR_SET),
    lenient("operator.openshift.io", "ImageContentSourcePolicy", &SOURCE_POLICY),
    lenient("config.openshift.io", "ClusterImagePolicy", &IMAGE_POLICY),
    strict("tuned.openshift.io", "Tuned", &TUNED),
    strict("performance.openshift.io", "PerformanceProfile", &PERFORMANCE_PROFILE),
];

const fn lenient(group: &'static str, name: &'static str, shape: &'static Shape) -> Kind {
    Kind { group, name, shape, is_strict: false }
}

const fn strict(group: &'static str, name: &'static str, shape: &'static Shape) -> Kind {
    Kind { group, name, shape, is_strict: true }
}

/// The shape of an object with this `spec`.
macro_rules! object {
    ($($field:expr),+ $(,)?) => {
        Fields(&[
            ("apiVersion kind", Text),
            ("metadata", METADATA),
            ("spec", Required(&Fields(&[$($field),+]))),
            ("status", Map),
        ])
    };
}

const METADATA: Shape = Fields(&[
    ("name generateName namespace selfLink uid resourceVersion", Text),
    ("creationTimestamp deletionTimestamp", Text),
    ("generation deletionGracePeriodSeconds", Number),
    ("labels annotations", Map),
    ("ownerReferences finalizers managedFields", List(&Any)),
]);

const MACHINE_CONFIG: Shape = object![
    ("config", AnyCase(&IGNITION)),
    ("kernelArguments extensions", List(&Text)),
    ("kernelType osImageURL baseOSExtensionsContainerImage", Text),
    ("fips", Flag),
];

const POOL_SELECTOR: (&str, Shape) = (
    "machineConfigPoolSelector",
    Fields(&[("matchLabels", Map), ("matchExpressions", List(&Map))]),
);

const KUBELET_CONFIG: Shape = object![
    POOL_SELECTOR,
    ("kubeletConfig", AnyCase(&KUBELET)),
    ("autoSizingReserved", Flag),
    ("logLevel", Number),
    ("tlsSecurityProfile", TLS_PROFILE),
];
const TLS_PROFILE: Shape = Fields(&[
    ("type", Text),
    ("old intermediate modern", Map),
    ("custom", Fields(&[("ciphers groups", List(&Text)), ("minTLSVersion", Text)])),
]);

const CONTAINER_RUNTIME_CONFIG: Shape = object![POOL_SELECTOR, ("containerRuntimeConfig", RUNTIME)];
const RUNTIME: Shape = Fields(&[
    ("pidsLimit", Number),
    ("logLevel defaultRuntime", Text),
    ("logSizeMax overlaySize", Any),
    ("additionalLayerStores additionalImageStores additionalArtifactStores", List(&Map)),
]);

const MIRRORS: (&str, Shape) = ("mirrors", List(&Text));
const MIRROR_SET: Shape =
    object![("imageDigestMirrors", List(&Fields(&[("source mirrorSourcePolicy", Text), MIRRORS])))];
const SOURCE_POLICY: Shape =
    object![("repositoryDigestMirrors", List(&Fields(&[("source", Text), MIRRORS])))];

const IMAGE_POLICY: Shape = object![
    ("scopes", List(&Text)),
    ("policy", Fields(&[("rootOfTrust", ROOT_OF_TRUST), ("signedIdentity", IDENTITY)])),
];
const ROOT_OF_TRUST: Shape = Fields(&[
    ("policyType", Text),
    ("publicKey", Fields(&[("keyData rekorKeyData", Text)])),
    ("fulcioCAWithRekor", Fields(&[("fulcioCAData rekorKeyData", Text), ("fulcioSubject", Map)])),
    ("pki", Fields(&[("caRootsData caIntermediatesData", Text), ("pkiCertificateSubject", Map)])),
]);
const IDENTITY: Shape = Fields(&[
    ("matchPolicy", Text),
    ("exactRepository", Fields(&[("repository", Text)])),
    ("remapIdentity", Fields(&[("prefix signedPrefix", Text)])),
]);

const TUNED: Shape = object![
    ("managementState", Text),
    ("profile", List(&Fields(&[("name data", Required(&Text))]))),
    ("recommend", List(&RECOMMEND)),
];
const RECOMMEND: Shape = Fields(&[
    ("profile", Required(&Text)),
    ("priority", Required(&Number)),
    ("match", List(&Fields(&[("label value type", Text), ("match", List(&Map))]))),
    ("machineConfigLabels", Map),
    ("operand", OPERAND),
]);
const OPERAND: Shape = Fields(&[
    ("debug", Flag),
    ("verbosity", Number),
    ("tunedConfig", Fields(&[("reapply_sysctl", Flag)])),
]);

pub(crate) const PERFORMANCE_PROFILE: Shape = object![
    ("additionalKernelArgs", List(&Text)),
    ("cpu", Fields(&[("reserved isolated offlined shared", Text), ("balanceIsolated", Flag)])),
    ("globallyDisableIrqLoadBalancing", Flag),
    ("hardwareTuning", Fields(&[("isolatedCpuFreq reservedCpuFreq", Number)])),
    ("hugepages", Fields(&[("defaultHugepagesSize", Text), ("pages", List(&PAGE))])),
    ("kernelPageSize", Text),
    ("machineConfigLabel machineConfigPoolSelector nodeSelector", Map),
    ("net", Fields(&[("userLevelNetworking", Flag), ("devices", List(&DEVICE))])),
    ("numa", Fields(&[("topologyPolicy", Text)])),
    ("realTimeKernel", Fields(&[("enabled", Flag)])),
    ("workloadHints", HINTS),
];
const PAGE: Shape = Fields(&[("size", Text), ("count node", Number)]);
const DEVICE: Shape = Fields(&[("interfaceName vendorID deviceID", Text)]);
const HINTS: Shape =
    Fields(&[("highPowerConsumption realTime perPodPowerManagement mixedCpus", Flag)]);
