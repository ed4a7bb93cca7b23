apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hcp-watch}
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
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [hcp-etcd, hcp-runbook], verbs: [get]}
  # To say why a node pool is stuck. Keep your platform, or add it.
  - {apiGroups: [cluster.x-k8s.io], resources: [clusters, machinedeployments, machinesets, machines], verbs: [list]}
  - {apiGroups: [infrastructure.cluster.x-k8s.io], resources: [awsmachines, azuremachines, kubevirtmachines, openstackmachines], verbs: [list]}
  - {apiGroups: [capi-provider.agent-install.openshift.io], resources: [agentmachines], verbs: [list]}
  # To name a failing pod, and members of etcd in one zone.
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  - {apiGroups: [""], resources: [nodes], verbs: [list]}
  # To quote the Route or the component behind a problem.
  - {apiGroups: [route.openshift.io], resources: [routes], verbs: [list]}
  - {apiGroups: [hypershift.openshift.io], resources: [controlplanecomponents], verbs: [list]}
  # To check the certificate at a published address.
  - {apiGroups: [""], resources: [configmaps], resourceNames: [root-ca], verbs: [get]}
  # To say what a deletion waits for. Keep your platform, or add it.
  - {apiGroups: [""], resources: [namespaces, services, persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [hypershift.openshift.io], resources: [hostedcontrolplanes, awsendpointservices, azureprivatelinkservices], verbs: [list]}
  - {apiGroups: [infrastructure.cluster.x-k8s.io], resources: [awsclusters, azureclusters, kubevirtclusters, openstackclusters, openstackservers], verbs: [list]}
  - {apiGroups: [capi-provider.agent-install.openshift.io], resources: [agentclusters], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hcp-watch}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hcp-watch}
# Kustomize adds the namespace of the account, here and in each component.
subjects:
  - {kind: ServiceAccount, name: hcp}
