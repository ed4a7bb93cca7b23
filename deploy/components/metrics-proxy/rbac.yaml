apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: hcp-metrics-proxy}
rules:
  # To find the targets.
  - {apiGroups: [monitoring.coreos.com], resources: [servicemonitors, podmonitors], verbs: [list]}
  - {apiGroups: [""], resources: [services, pods], verbs: [list]}
  # The rules, and the certificates that HyperShift makes for Prometheus.
  - {apiGroups: [""], resources: [configmaps], resourceNames: [sre-metric-set, root-ca, etcd-ca], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [metrics-client, etcd-metrics-client-tls], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: hcp-metrics-proxy}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hcp-metrics-proxy}
subjects:
  - {kind: ServiceAccount, name: hcp}
