# The role of `deploy/base` before it could read pods and nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: released}
rules:
  - {apiGroups: [hypershift.openshift.io], resources: [hostedclusters, nodepools], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [deployments], verbs: [list]}
  - {apiGroups: [""], resources: [events], verbs: [list]}
  # To find the members, and to connect.
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [etcd], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [etcd-client-tls], verbs: [get]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [etcd-ca], verbs: [get]}
  - {apiGroups: [""], resources: [pods, pods/log], resourceNames: [etcd-0, etcd-1, etcd-2], verbs: [get]}
  # To say what a repair would do.
  - {apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: [data-etcd-0, data-etcd-1, data-etcd-2], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], resourceNames: [etcd-recovery], verbs: [get]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [hcp-etcd], verbs: [get]}
  # To say why a node pool is stuck. Keep your platform, or add it.
  - {apiGroups: [cluster.x-k8s.io], resources: [clusters, machinedeployments, machinesets, machines], verbs: [list]}
  - {apiGroups: [infrastructure.cluster.x-k8s.io], resources: [awsmachines, azuremachines, kubevirtmachines, openstackmachines], verbs: [list]}
  - {apiGroups: [capi-provider.agent-install.openshift.io], resources: [agentmachines], verbs: [list]}
