apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hcp-repairs}
rules:
  - {apiGroups: [""], resources: [events], verbs: [create]}
  - {apiGroups: [""], resources: [pods], resourceNames: [etcd-0, etcd-1, etcd-2], verbs: [delete]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: [data-etcd-0, data-etcd-1, data-etcd-2], verbs: [delete]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [hcp-etcd], verbs: [update]}
  # Kubernetes cannot limit this verb to a name.
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  # To check that a new member would get a volume.
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [get]}
  # To keep the old volume of a member.
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [list, patch]}
  - {apiGroups: [""], resources: [namespaces], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hcp-repairs}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hcp-repairs}
subjects:
  - {kind: ServiceAccount, name: hcp}
