# The parts of `kubectl version -o yaml`, `kubectl get nodes -o yaml` and `kubectl -n kube-system get pods -o yaml` that `hcpctl skew` reads.
serverVersion: {gitVersion: v1.31.2}
---
apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Node, metadata: {name: worker-0}, status: {nodeInfo: {kubeletVersion: v1.31.2}}}
  - {apiVersion: v1, kind: Node, metadata: {name: worker-1}, status: {nodeInfo: {kubeletVersion: v1.28.9}}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: kube-proxy-a, namespace: kube-system}
    spec: {nodeName: worker-0, containers: [{name: kube-proxy, image: "example.com/kube-proxy:v1.31.2"}]}
  - apiVersion: v1
    kind: Pod
    metadata: {name: kube-proxy-b, namespace: kube-system}
    spec: {nodeName: worker-1, containers: [{name: kube-proxy, image: "example.com/kube-proxy:v1.31.2"}]}
