apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hcp-inside}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [service-network-admin-kubeconfig], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hcp-inside}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hcp-inside}
subjects:
  - {kind: ServiceAccount, name: hcp}
