apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hcp-standby}
rules:
  - {apiGroups: [""], resources: [namespaces], verbs: [get]}
  - {apiGroups: [""], resources: [secrets, configmaps, services, pods, persistentvolumeclaims, nodes], verbs: [get, list]}
  - {apiGroups: [apps], resources: [deployments, statefulsets], verbs: [get, list]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [get, list]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [hcp-runbook], verbs: [get]}
  - {apiGroups: [hypershift.openshift.io], resources: [hostedclusters, nodepools], verbs: [get, list]}
  - {apiGroups: [cluster.x-k8s.io, infrastructure.cluster.x-k8s.io, capi-provider.agent-install.openshift.io], resources: ["*"], verbs: [get, list]}
  - {apiGroups: [agent-install.openshift.io], resources: [agents, infraenvs, nmstateconfigs], verbs: [get, list]}
  - {apiGroups: [metal3.io], resources: [baremetalhosts], verbs: [get, list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hcp-standby}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hcp-standby}
subjects:
  - {kind: ServiceAccount, name: hcp}
