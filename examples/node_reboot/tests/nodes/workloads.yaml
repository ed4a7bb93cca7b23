apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 3
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers: [{name: shop, image: "localhost/busybox:1"}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop}
spec:
  minAvailable: 2
  selector: {matchLabels: {app: shop}}
---
# Each replacement of this pod returns through the cordon.
apiVersion: apps/v1
kind: Deployment
metadata: {name: network-operator}
spec:
  selector: {matchLabels: {app: network-operator}}
  template:
    metadata: {labels: {app: network-operator}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node-5}
      tolerations: [{operator: Exists}]
      containers: [{name: operator, image: "localhost/busybox:1"}]
