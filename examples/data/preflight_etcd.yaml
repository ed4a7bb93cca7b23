---
# The members of etcd for the clusters in preflight.yaml. The check reads only these fields.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd, namespace: clusters-prod}
spec: {replicas: 3}
status: {readyReplicas: 3}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd, namespace: clusters-stage}
spec: {replicas: 3}
status: {readyReplicas: 3}
