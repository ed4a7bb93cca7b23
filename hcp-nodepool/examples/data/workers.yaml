# The pool of the examples in the API documentation.
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: {name: workers, namespace: clusters}
spec:
  clusterName: prod
  release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.2-x86_64"}
  platform: {type: None}
  replicas: 3
  management: {upgradeType: Replace}
  tuningConfig:
  - name: perf-tuning
---
apiVersion: v1
kind: ConfigMap
metadata: {name: perf-tuning, namespace: clusters}
data:
  tuning: |
    apiVersion: tuned.openshift.io/v1
    kind: Tuned
    metadata: {name: perf}
    spec:
      profile:
      - name: perf
        data: |
          [main]
          include=openshift-node
          [bootloader]
          cmdline_perf=hugepages=50
      recommend:
      - {priority: 20, profile: perf}
