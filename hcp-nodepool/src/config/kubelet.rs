//! The settings of the kubelet.
//!
//! Source: `KubeletConfiguration` of Kubernetes 1.34, `k8s.io/kubelet/config/v1beta1`.

use super::shape::Shape::{self, Any, Fields, Flag, List, Map, Number, Text};

pub(super) const KUBELET: Shape =
    Fields(&[(TEXTS, Text), (NUMBERS, Number), (FLAGS, Flag), (LISTS, List(&Any)), (MAPS, Map)]);

const TEXTS: &str = "
    address apiVersion cgroupDriver cgroupRoot clusterDomain
    configMapAndSecretChangeDetectionStrategy containerLogMaxSize containerLogMonitorInterval
    containerRuntimeEndpoint contentType cpuCFSQuotaPeriod cpuManagerPolicy
    cpuManagerReconcilePeriod evictionPressureTransitionPeriod fileCheckFrequency hairpinMode
    healthzBindAddress httpCheckFrequency imageMaximumGCAge imageMinimumGCAge
    imagePullCredentialsVerificationPolicy imageServiceEndpoint kind kubeReservedCgroup
    kubeletCgroups memoryManagerPolicy nodeStatusReportFrequency nodeStatusUpdateFrequency
    podCIDR podLogsDir providerID reservedSystemCPUs resolvConf runtimeRequestTimeout
    showHiddenMetricsForVersion shutdownGracePeriod shutdownGracePeriodCriticalPods
    staticPodPath staticPodURL streamingConnectionIdleTimeout syncFrequency systemCgroups
    systemReservedCgroup tlsCertFile tlsMinVersion tlsPrivateKeyFile topologyManagerPolicy
    topologyManagerScope volumePluginDir volumeStatsAggPeriod";

const NUMBERS: &str = "
    containerLogMaxFiles containerLogMaxWorkers eventBurst eventRecordQPS
    evictionMaxPodGracePeriod healthzPort imageGCHighThresholdPercent imageGCLowThresholdPercent
    iptablesDropBit iptablesMasqueradeBit kubeAPIBurst kubeAPIQPS maxOpenFiles
    maxParallelImagePulls maxPods memoryThrottlingFactor nodeLeaseDurationSeconds
    nodeStatusMaxImages oomScoreAdj podPidsLimit podsPerCore port readOnlyPort registryBurst
    registryPullQPS";

const FLAGS: &str = "
    cgroupsPerQOS cpuCFSQuota enableContentionProfiling enableControllerAttachDetach
    enableDebugFlagsHandler enableDebuggingHandlers enableProfilingHandler enableServer
    enableSystemLogHandler enableSystemLogQuery failCgroupV1 failSwapOn kernelMemcgNotification
    localStorageCapacityIsolation makeIPTablesUtilChains mergeDefaultEvictionSettings
    protectKernelDefaults registerNode rotateCertificates runOnce seccompDefault
    serializeImagePulls serverTLSBootstrap singleProcessOOMKill";

const LISTS: &str = "
    allowedUnsafeSysctls clusterDNS enforceNodeAllocatable preloadedImagesVerificationAllowlist
    registerWithTaints reservedMemory shutdownGracePeriodByPodPriority tlsCipherSuites";

const MAPS: &str = "
    authentication authorization cpuManagerPolicyOptions crashLoopBackOff evictionHard
    evictionMinimumReclaim evictionSoft evictionSoftGracePeriod featureGates kubeReserved
    logging memorySwap qosReserved staticPodURLHeader systemReserved
    topologyManagerPolicyOptions tracing userNamespaces";
