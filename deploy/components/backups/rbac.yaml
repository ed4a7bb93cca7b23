apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hcp-backups}
rules:
  - {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hcp-backups}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hcp-backups}
subjects:
  - {kind: ServiceAccount, name: hcp}
