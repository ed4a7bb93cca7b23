//! The things that stay behind if a finalizer is removed by hand.

/// Returns what the removal of a finalizer from an object of this kind would leak.
pub(super) fn leak(kind: &str, finalizer: &str) -> &'static str {
    match (kind, finalizer) {
        (_, "foregroundDeletion" | "orphan") => "the objects that it owns",
        ("HostedCluster", "hypershift.openshift.io/finalizer") => {
            "the whole control plane, and all its machines"
        }
        (
            "HostedCluster",
            "hypershift.io/aws-oidc-discovery" | "hypershift.io/gcp-oidc-discovery",
        ) => {
            "the cluster's OIDC documents in their bucket, so the cloud could go on trusting the \
            cluster's service account tokens"
        }
        ("HostedCluster", "openshift.io/destroy-cluster") => {
            "the network and the roles in the cloud; run `hypershift destroy cluster` again instead"
        }
        ("NodePool", "hypershift.openshift.io/finalizer") => "the pool's machines and instances",
        ("HostedControlPlane", "hypershift.openshift.io/finalizer") => {
            "the load balancers and volumes that the cluster has created in the cloud, and on AWS its security group"
        }
        ("AWSEndpointService" | "GCPPrivateServiceConnect" | "AzurePrivateLinkService", _) => {
            "the private endpoint, its service and its DNS records in the cloud"
        }
        ("Cluster", "cluster.cluster.x-k8s.io") => {
            "the machines that are left, with their instances"
        }
        ("MachineDeployment" | "MachineSet", _) if finalizer.contains("cluster.x-k8s.io") => {
            "its machines, with their instances"
        }
        ("Machine", "machine.cluster.x-k8s.io") => {
            "its instance, if that still exists; also, the node would not be drained"
        }
        ("AgentMachine", _) if finalizer.starts_with("agentmachine.") => {
            "its host, which stays bound to the cluster and keeps its data"
        }
        ("KubevirtMachine", _) if finalizer.starts_with("kubevirtmachine.") => {
            "its virtual machine and its disks"
        }
        _ if finalizer.contains("machine.infrastructure.cluster.x-k8s.io") => {
            "its instance and its disks in the cloud, which go on costing money"
        }
        _ if finalizer.contains("cluster.infrastructure.cluster.x-k8s.io") => {
            "what the provider has created for the cluster in the cloud"
        }
        (_, "service.kubernetes.io/load-balancer-cleanup") => "its load balancer in the cloud",
        (_, "kubernetes.io/pvc-protection") => "a volume that a pod still uses",
        (_, "hypershift.openshift.io/component-finalizer") => {
            "the machines that are left, because only this Deployment can delete them"
        }
        ("Namespace", "kubernetes") => {
            "all objects that are left in the namespace; they reappear if a namespace of the same \
             name is created"
        }
        _ => "whatever the finalizer's controller has created; that controller is not known here",
    }
}
