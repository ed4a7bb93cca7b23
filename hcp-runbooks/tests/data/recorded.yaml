# Statuses as the real HyperShift operators and Cluster API have written them. Broken objects have only the condition that shows it.
healthy HostedCluster:
  apiVersion: "hypershift.openshift.io/v1beta1"
  kind: "HostedCluster"
  metadata: {"generation": 12, "name": "prod", "namespace": "clusters", "uid": "1c3f2cea-840d-40b2-b1bc-5c57a2d992fc"}
  status:
    conditions:
      - {"type": "ValidAWSIdentityProvider", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:08:16Z"}
      - {"type": "ClusterVersionSucceeding", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionProgressing", "status": "False", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionReleaseAccepted", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionUpgradeable", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionAvailable", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "Degraded", "status": "False", "reason": "AsExpected", "message": "The hosted cluster is not degraded", "lastTransitionTime": "2026-12-28T05:16:59Z"}
      - {"type": "EtcdAvailable", "status": "True", "reason": "QuorumAvailable", "message": "", "lastTransitionTime": "2026-12-28T05:16:23Z"}
      - {"type": "KubeAPIServerAvailable", "status": "True", "reason": "AsExpected", "message": "Kube APIServer deployment is available", "lastTransitionTime": "2026-12-28T05:16:58Z"}
      - {"type": "InfrastructureReady", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:04:35Z"}
      - {"type": "ExternalDNSReachable", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:03:26Z"}
      - {"type": "ValidHostedControlPlaneConfiguration", "status": "True", "reason": "AsExpected", "message": "Configuration passes validation", "lastTransitionTime": "2026-12-28T05:03:26Z"}
      - {"type": "ValidReleaseInfo", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:04:35Z"}
      - {"type": "ValidIDPConfiguration", "status": "True", "reason": "IDPConfigurationValid", "message": "Identity provider configuration is valid", "lastTransitionTime": "2026-12-28T05:04:36Z"}
      - {"type": "HostedClusterRestoredFromBackup", "status": "Unknown", "reason": "StatusUnknown", "message": "Condition not found in the HCP", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "DataPlaneConnectionAvailable", "status": "Unknown", "reason": "StatusUnknown", "message": "Condition not found in the HCP", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "ControlPlaneConnectionAvailable", "status": "Unknown", "reason": "StatusUnknown", "message": "Condition not found in the HCP", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "EtcdBackupSucceeded", "status": "Unknown", "reason": "StatusUnknown", "message": "Condition not found in the HCP", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "ConfigOperatorReconciliationSucceeded", "status": "Unknown", "reason": "StatusUnknown", "message": "Condition not found in the HCP", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "AutoNodeEnabled", "status": "False", "reason": "AutoNodeNotConfigured", "message": "AutoNode provisioner is not configured", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "Available", "status": "True", "reason": "AsExpected", "message": "The hosted control plane is available", "lastTransitionTime": "2026-12-28T05:17:17Z"}
      - {"type": "AWSEndpointAvailable", "status": "Unknown", "reason": "StatusUnknown", "message": "AWSEndpointService conditions not found", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "AWSEndpointServiceAvailable", "status": "Unknown", "reason": "StatusUnknown", "message": "AWSEndpointService conditions not found", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "ValidConfiguration", "status": "True", "reason": "AsExpected", "message": "Configuration passes validation", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "SupportedHostedCluster", "status": "True", "reason": "AsExpected", "message": "HostedCluster is supported by operator configuration", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "ValidProxyConfiguration", "status": "True", "reason": "AsExpected", "message": "No proxy CA bundle configured", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "IgnitionEndpointAvailable", "status": "True", "reason": "AsExpected", "message": "Ignition server deployment is available", "lastTransitionTime": "2026-12-28T05:04:48Z"}
      - {"type": "ReconciliationActive", "status": "True", "reason": "AsExpected", "message": "Reconciliation active on resource", "lastTransitionTime": "2026-12-28T05:19:41Z"}
      - {"type": "ValidReleaseImage", "status": "True", "reason": "AsExpected", "message": "Release image is valid", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "Progressing", "status": "False", "reason": "AsExpected", "message": "HostedCluster is at expected version", "lastTransitionTime": "2026-12-28T04:56:38Z"}
      - {"type": "PlatformCredentialsFound", "status": "True", "reason": "AsExpected", "message": "Required platform credentials are found", "lastTransitionTime": "2026-12-28T04:56:39Z"}
      - {"type": "ValidOIDCConfiguration", "status": "True", "reason": "AsExpected", "message": "OIDC configuration is valid", "lastTransitionTime": "2026-12-28T04:56:40Z"}
      - {"type": "ReconciliationSucceeded", "status": "True", "reason": "ReconciliatonSucceeded", "message": "Reconciliation completed successfully", "lastTransitionTime": "2026-12-28T05:19:43Z"}
      - {"type": "ValidAWSKMSConfig", "status": "Unknown", "reason": "StatusUnknown", "message": "AWS KMS is not configured", "lastTransitionTime": "2026-12-28T05:03:26Z"}
      - {"type": "ClusterVersionRetrievedUpdates", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "AWSDefaultSecurityGroupCreated", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:08:22Z"}
      - {"type": "EtcdRecoveryActive", "status": "False", "reason": "AsExpected", "message": "Etcd recovery job succeeded.", "lastTransitionTime": "2026-12-28T05:17:03Z"}
healthy HostedControlPlane:
  apiVersion: "hypershift.openshift.io/v1beta1"
  kind: "HostedControlPlane"
  metadata: {"generation": 9, "name": "prod", "namespace": "clusters-prod", "uid": "b7d63116-53f5-40dd-a266-ee63119e0494"}
  status:
    conditions:
      - {"type": "ValidHostedControlPlaneConfiguration", "status": "True", "reason": "AsExpected", "message": "Configuration passes validation", "lastTransitionTime": "2026-12-28T05:03:26Z"}
      - {"type": "EtcdAvailable", "status": "True", "reason": "QuorumAvailable", "message": "", "lastTransitionTime": "2026-12-28T05:16:23Z"}
      - {"type": "ValidAWSKMSConfig", "status": "Unknown", "reason": "StatusUnknown", "message": "AWS KMS is not configured", "lastTransitionTime": "2026-12-28T05:03:26Z"}
      - {"type": "KubeAPIServerAvailable", "status": "True", "reason": "AsExpected", "message": "Kube APIServer deployment is available", "lastTransitionTime": "2026-12-28T05:16:58Z"}
      - {"type": "Degraded", "status": "False", "reason": "AsExpected", "message": "", "lastTransitionTime": "2026-12-28T05:16:59Z"}
      - {"type": "InfrastructureReady", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:04:35Z"}
      - {"type": "ExternalDNSReachable", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:03:26Z"}
      - {"type": "Available", "status": "True", "reason": "AsExpected", "message": "", "lastTransitionTime": "2026-12-28T05:17:17Z"}
      - {"type": "ReconciliationActive", "status": "True", "reason": "AsExpected", "message": "Reconciliation active on resource", "lastTransitionTime": "2026-12-28T05:19:41Z"}
      - {"type": "ValidAWSIdentityProvider", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:08:16Z"}
      - {"type": "ValidReleaseInfo", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:04:35Z"}
      - {"type": "ValidIDPConfiguration", "status": "True", "reason": "IDPConfigurationValid", "message": "Identity provider configuration is valid", "lastTransitionTime": "2026-12-28T05:04:36Z"}
      - {"type": "ClusterVersionFailing", "status": "False", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionReleaseAccepted", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionRetrievedUpdates", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionProgressing", "status": "False", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionUpgradeable", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "ClusterVersionAvailable", "status": "True", "reason": "FromClusterVersion", "message": "", "lastTransitionTime": "2026-12-28T05:05:36Z"}
      - {"type": "AWSDefaultSecurityGroupCreated", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:08:22Z"}
healthy NodePool:
  apiVersion: "hypershift.openshift.io/v1beta1"
  kind: "NodePool"
  metadata: {"generation": 9, "name": "inplace", "namespace": "clusters", "uid": "36ba4311-6b1a-4356-9e97-ab7607a7b0e1"}
  spec: {"clusterName": "prod"}
  status:
    nodesInfo: {"nodeVersions": [{"kubeletVersion": "v1.34.0", "ocpVersion": "4.21.5", "readyNodeCount": 1, "unreadyNodeCount": 0}]}
    replicas: 1
    version: "4.21.5"
    conditions:
      - {"type": "AutoscalingEnabled", "status": "False", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "UpdateManagementEnabled", "status": "True", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "ValidReleaseImage", "status": "True", "reason": "AsExpected", "message": "Using release image: registry.lab.test/ocp/release:4.21.5-x86_64", "lastTransitionTime": "2026-12-28T04:56:37Z"}
      - {"type": "ValidArchPlatform", "status": "True", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:04:48Z"}
      - {"type": "ReconciliationActive", "status": "True", "reason": "ReconciliationActive", "message": "Reconciliation active on resource", "lastTransitionTime": "2026-12-28T05:19:41Z"}
      - {"type": "SupportedVersionSkew", "status": "True", "reason": "AsExpected", "message": "Release image version is valid", "lastTransitionTime": "2026-12-28T05:05:37Z"}
      - {"type": "ValidMachineConfig", "status": "True", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:05:05Z"}
      - {"type": "UpdatingConfig", "status": "False", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:09:45Z"}
      - {"type": "UpdatingVersion", "status": "False", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:09:45Z"}
      - {"type": "ValidGeneratedPayload", "status": "True", "reason": "AsExpected", "message": "Payload generated successfully", "lastTransitionTime": "2026-12-28T05:05:09Z"}
      - {"type": "ReachedIgnitionEndpoint", "status": "True", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:05:09Z"}
      - {"type": "AllMachinesReady", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:20:49Z"}
      - {"type": "AllNodesHealthy", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:20:49Z"}
      - {"type": "ValidPlatformConfig", "status": "True", "reason": "AsExpected", "message": "All is well", "lastTransitionTime": "2026-12-28T05:05:06Z"}
      - {"type": "AWSResourceTagConflict", "status": "False", "reason": "NoTagConflict", "message": "No AWS resource tag conflicts detected", "lastTransitionTime": "2026-12-28T05:05:06Z"}
      - {"type": "ValidPlatformImage", "status": "True", "reason": "AsExpected", "message": "Bootstrap AMI is \"ami-02100000000000000\"", "lastTransitionTime": "2026-12-28T05:05:06Z"}
      - {"type": "AWSSecurityGroupAvailable", "status": "True", "reason": "AsExpected", "message": "NodePool has a default security group", "lastTransitionTime": "2026-12-28T05:08:53Z"}
      - {"type": "ValidTuningConfig", "status": "True", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:05:06Z"}
      - {"type": "UpdatingPlatformMachineTemplate", "status": "False", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:09:47Z"}
      - {"type": "AutorepairEnabled", "status": "False", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:08:55Z"}
      - {"type": "Ready", "status": "True", "reason": "AsExpected", "lastTransitionTime": "2026-12-28T05:20:54Z"}
healthy Cluster:
  apiVersion: "cluster.x-k8s.io/v1beta2"
  kind: "Cluster"
  metadata: {"generation": 10, "name": "prod-x1", "namespace": "clusters-prod", "uid": "3735786c-5a32-4ef6-8d02-e22962353345"}
  status:
    conditions:
      - {"type": "Available", "status": "True", "reason": "Available", "message": "", "lastTransitionTime": "2026-12-28T05:21:10Z"}
      - {"type": "RemoteConnectionProbe", "status": "True", "reason": "ProbeSucceeded", "message": "", "lastTransitionTime": "2026-12-28T05:20:45Z"}
      - {"type": "InfrastructureReady", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2026-12-28T05:20:38Z"}
      - {"type": "ControlPlaneInitialized", "status": "True", "reason": "Initialized", "message": "", "lastTransitionTime": "2026-12-28T05:20:38Z"}
      - {"type": "ControlPlaneAvailable", "status": "True", "reason": "AsExpected", "message": "", "lastTransitionTime": "2026-12-28T05:17:17Z"}
      - {"type": "WorkersAvailable", "status": "True", "reason": "Available", "message": "", "lastTransitionTime": "2026-12-28T05:21:10Z"}
      - {"type": "RollingOut", "status": "False", "reason": "NotRollingOut", "message": "", "lastTransitionTime": "2026-12-28T05:20:41Z"}
      - {"type": "Remediating", "status": "False", "reason": "NotRemediating", "message": "", "lastTransitionTime": "2026-12-28T05:20:38Z"}
      - {"type": "ScalingDown", "status": "False", "reason": "NotScalingDown", "message": "", "lastTransitionTime": "2026-12-28T05:20:41Z"}
      - {"type": "ScalingUp", "status": "False", "reason": "NotScalingUp", "message": "", "lastTransitionTime": "2026-12-28T05:20:50Z"}
      - {"type": "ControlPlaneMachinesReady", "status": "True", "reason": "NoReplicas", "message": "", "lastTransitionTime": "2026-12-28T05:20:38Z"}
      - {"type": "WorkerMachinesReady", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2026-12-28T05:21:05Z"}
      - {"type": "ControlPlaneMachinesUpToDate", "status": "True", "reason": "NoReplicas", "message": "", "lastTransitionTime": "2026-12-28T05:20:38Z"}
      - {"type": "WorkerMachinesUpToDate", "status": "Unknown", "reason": "UpToDateUnknown", "message": "* Machine inplace-zs8wh: Condition UpToDate not yet reported", "lastTransitionTime": "2026-12-28T05:20:48Z"}
      - {"type": "Paused", "status": "False", "reason": "NotPaused", "message": "", "lastTransitionTime": "2026-12-28T05:20:35Z"}
      - {"type": "Deleting", "status": "False", "reason": "NotDeleting", "message": "", "lastTransitionTime": "2026-12-28T05:20:38Z"}
healthy MachineDeployment:
  apiVersion: "cluster.x-k8s.io/v1beta2"
  kind: "MachineDeployment"
  metadata: {"generation": 1, "name": "elastic", "namespace": "clusters-prod", "uid": "6292278d-52d4-47a5-b0de-c70d0383ecfc"}
  status:
    conditions:
      - {"type": "Available", "status": "True", "reason": "Available", "message": "", "lastTransitionTime": "2026-12-28T05:21:05Z"}
      - {"type": "RollingOut", "status": "False", "reason": "NotRollingOut", "message": "", "lastTransitionTime": "2026-12-28T05:20:37Z"}
      - {"type": "Remediating", "status": "False", "reason": "NotRemediating", "message": "", "lastTransitionTime": "2026-12-28T05:20:37Z"}
      - {"type": "ScalingDown", "status": "False", "reason": "NotScalingDown", "message": "", "lastTransitionTime": "2026-12-28T05:20:37Z"}
      - {"type": "ScalingUp", "status": "False", "reason": "NotScalingUp", "message": "", "lastTransitionTime": "2026-12-28T05:20:48Z"}
      - {"type": "MachinesReady", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2026-12-28T05:21:04Z"}
      - {"type": "MachinesUpToDate", "status": "True", "reason": "UpToDate", "message": "", "lastTransitionTime": "2026-12-28T05:20:37Z"}
      - {"type": "Paused", "status": "False", "reason": "NotPaused", "message": "", "lastTransitionTime": "2026-12-28T05:20:36Z"}
      - {"type": "Deleting", "status": "False", "reason": "NotDeleting", "message": "", "lastTransitionTime": "2026-12-28T05:20:37Z"}
healthy MachineSet:
  apiVersion: "cluster.x-k8s.io/v1beta2"
  kind: "MachineSet"
  metadata: {"generation": 1, "name": "elastic-68k2n", "namespace": "clusters-prod", "uid": "424846f5-df28-459c-a110-9b5a62c70363"}
  status:
    conditions:
      - {"type": "Remediating", "status": "False", "reason": "NotRemediating", "message": "", "lastTransitionTime": "2026-12-28T05:20:40Z"}
      - {"type": "ScalingDown", "status": "False", "reason": "NotScalingDown", "message": "", "lastTransitionTime": "2026-12-28T05:20:40Z"}
      - {"type": "ScalingUp", "status": "False", "reason": "NotScalingUp", "message": "", "lastTransitionTime": "2026-12-28T05:20:43Z"}
      - {"type": "MachinesReady", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2026-12-28T05:21:02Z"}
      - {"type": "MachinesUpToDate", "status": "True", "reason": "UpToDate", "message": "", "lastTransitionTime": "2026-12-28T05:20:40Z"}
      - {"type": "Paused", "status": "False", "reason": "NotPaused", "message": "", "lastTransitionTime": "2026-12-28T05:20:38Z"}
      - {"type": "Deleting", "status": "False", "reason": "NotDeleting", "message": "", "lastTransitionTime": "2026-12-28T05:20:40Z"}
healthy Machine:
  apiVersion: "cluster.x-k8s.io/v1beta2"
  kind: "Machine"
  metadata: {"generation": 2, "name": "elastic-68k2n-pcsd9", "namespace": "clusters-prod", "uid": "d11f0b07-d1d3-464d-aeb7-d6bd856b697a"}
  status:
    conditions:
      - {"type": "Available", "status": "True", "reason": "Available", "message": "", "lastTransitionTime": "2026-12-28T05:20:57Z"}
      - {"type": "Ready", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2026-12-28T05:20:57Z"}
      - {"type": "UpToDate", "status": "True", "reason": "UpToDate", "message": "", "lastTransitionTime": "2026-12-28T05:20:42Z"}
      - {"type": "BootstrapConfigReady", "status": "True", "reason": "DataSecretProvided", "message": "", "lastTransitionTime": "2026-12-28T05:20:42Z"}
      - {"type": "InfrastructureReady", "status": "True", "reason": "Ready", "message": "", "lastTransitionTime": "2026-12-28T05:20:50Z"}
      - {"type": "NodeHealthy", "status": "True", "reason": "NodeHealthy", "message": "", "lastTransitionTime": "2026-12-28T05:20:57Z"}
      - {"type": "NodeReady", "status": "True", "reason": "NodeReady", "message": "", "lastTransitionTime": "2026-12-28T05:20:57Z"}
      - {"type": "HealthCheckSucceeded", "status": "True", "reason": "HealthCheckSucceeded", "message": "", "lastTransitionTime": "2026-12-28T05:21:04Z"}
      - {"type": "Updating", "status": "False", "reason": "NotUpdating", "message": "", "lastTransitionTime": "2026-12-28T05:20:42Z"}
      - {"type": "Paused", "status": "False", "reason": "NotPaused", "message": "", "lastTransitionTime": "2026-12-28T05:20:40Z"}
      - {"type": "Deleting", "status": "False", "reason": "NotDeleting", "message": "", "lastTransitionTime": "2026-12-28T05:20:42Z"}
healthy MachineHealthCheck:
  apiVersion: "cluster.x-k8s.io/v1beta2"
  kind: "MachineHealthCheck"
  metadata: {"generation": 1, "name": "elastic", "namespace": "clusters-prod", "uid": "ee4f9de4-2e0c-49e1-a8ce-c6795e6b8bd3"}
  status:
    conditions:
      - {"type": "RemediationAllowed", "status": "True", "reason": "RemediationAllowed", "message": "", "lastTransitionTime": "2026-12-28T05:20:49Z"}
      - {"type": "Paused", "status": "False", "reason": "NotPaused", "message": "", "lastTransitionTime": "2026-12-28T05:20:34Z"}
blocked upgrade:
  apiVersion: "hypershift.openshift.io/v1beta1"
  kind: "HostedCluster"
  metadata: {"generation": 34, "name": "dev", "namespace": "clusters", "uid": "ed9766b1-fc71-477d-9fda-0b417fc0aa56"}
  status:
    conditions:
      - {"type": "Progressing", "status": "False", "reason": "Blocked", "message": "ClusterVersionUpgradeable condition is false: cluster version is not upgradeable", "lastTransitionTime": "2026-12-28T05:16:28Z"}
unreadable release:
  apiVersion: "hypershift.openshift.io/v1beta1"
  kind: "HostedCluster"
  metadata: {"generation": 11, "name": "prod", "namespace": "clusters", "uid": "0373e465-64c9-413d-acb3-4c8de5efe558"}
  status:
    conditions:
      - {"type": "ValidReleaseImage", "status": "False", "reason": "PayloadArchNotFound", "message": "failed to determine if release image multi-arch: failed to retrieve manifest registry.lab.test/ocp/release:4.22.99-x86_64: unknown: ", "lastTransitionTime": "2026-12-28T05:51:03Z"}
missing ConfigMap:
  apiVersion: "hypershift.openshift.io/v1beta1"
  kind: "NodePool"
  metadata: {"generation": 8, "name": "workers", "namespace": "clusters", "uid": "587e3e95-02ae-4788-a200-5c5bd79a910a"}
  spec: {"clusterName": "prod"}
  status:
    conditions:
      - {"type": "ValidMachineConfig", "status": "False", "reason": "ValidationFailed", "message": "ConfigMap \"kargs\" not found", "lastTransitionTime": "2026-12-28T05:17:24Z"}
no security group:
  apiVersion: "hypershift.openshift.io/v1beta1"
  kind: "NodePool"
  metadata: {"generation": 2, "name": "inplace", "namespace": "clusters", "uid": "744d3b2c-7f78-433e-a352-9cd9a2f19891"}
  spec: {"clusterName": "prod"}
  status:
    conditions:
      - {"type": "AWSSecurityGroupAvailable", "status": "False", "reason": "DefaultSGNotReady", "message": "Waiting for AWS default security group to be created for hosted cluster", "lastTransitionTime": "2026-12-28T05:23:45Z"}
