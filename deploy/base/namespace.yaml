apiVersion: v1
kind: Namespace
metadata:
  name: hcp
  labels:
    # HyperShift's NetworkPolicy openshift-monitoring admits such namespaces to each control plane, and so to etcd.
    network.openshift.io/policy-group: monitoring
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: hcp}
