apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hcp-pools}
rules:
  - {apiGroups: [""], resources: [events], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [service-network-admin-kubeconfig], verbs: [get]}
  - {apiGroups: [hypershift.openshift.io], resources: [hostedclusters, nodepools], verbs: [get]}
  - {apiGroups: [hypershift.openshift.io], resources: [nodepools/status], verbs: [patch]}
  # The name of each Lease contains that of its cluster.
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
  - {apiGroups: [cluster.x-k8s.io], resources: [clusters, machinedeployments], verbs: [get]}
  - {apiGroups: [cluster.x-k8s.io], resources: [machinesets], verbs: [list]}
  - {apiGroups: [cluster.x-k8s.io], resources: [machines], verbs: [list, create, patch, delete]}
  # Keep your platform, or add it.
  - {apiGroups: [infrastructure.cluster.x-k8s.io], resources: [awsmachinetemplates, azuremachinetemplates, kubevirtmachinetemplates, openstackmachinetemplates], verbs: [get]}
  - {apiGroups: [infrastructure.cluster.x-k8s.io], resources: [awsmachines, azuremachines, kubevirtmachines, openstackmachines], verbs: [create]}
  - {apiGroups: [capi-provider.agent-install.openshift.io], resources: [agentmachinetemplates], verbs: [get]}
  - {apiGroups: [capi-provider.agent-install.openshift.io], resources: [agentmachines], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hcp-pools}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hcp-pools}
subjects:
  - {kind: ServiceAccount, name: hcp}
