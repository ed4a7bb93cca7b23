apiVersion: v1
kind: Namespace
metadata:
  name: hcp
  # The namespace may have the only key of the backups, in the Secret hcp-identity. So a removal keeps it.
  annotations:
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    kustomize.toolkit.fluxcd.io/prune: disabled
  labels:
    hcp/keep: "true"
    # HyperShift's NetworkPolicy openshift-monitoring admits such namespaces to each control plane, and so to etcd.
    network.openshift.io/policy-group: monitoring
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: hcp}
