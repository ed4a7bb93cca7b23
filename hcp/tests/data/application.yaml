# An application of a user. Everything that says "unknown" is a secret that no pattern knows.
apiVersion: v1
kind: Pod
metadata: {name: db-0, namespace: shop, labels: {app: db}, annotations: {name: unknown-1}}
spec:
  nodeName: worker-1
  containers:
    - {name: db, image: db, args: [-x, unknown-2], env: [{name: DSN, value: unknown-3}]}
    - {name: audit-logs, image: db}
status:
  phase: Running
  conditions: [{type: PodScheduled, status: "False", message: no node has room}]
  containerStatuses:
    - {name: audit-logs, image: db, imageID: db, containerID: "cri-o://0d5b", ready: true, restartCount: 0}
    - name: db
      image: db
      imageID: db
      containerID: cri-o://0d5a
      ready: false
      restartCount: 3
      lastState: {terminated: {exitCode: 137, reason: OOMKilled, message: unknown-4}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: db, namespace: shop}
data: {type: unknown-5}
---
apiVersion: v1
kind: Event
metadata: {name: db-0.1, namespace: shop}
involvedObject: {apiVersion: v1, kind: Pod, name: db-0, namespace: shop}
type: Warning
reason: Unhealthy
message: "Readiness probe failed: unknown-6"
---
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: {name: custom, namespace: shop}
spec:
  clusterName: shop
  release: {image: unknown-7}
  platform: {type: None}
  management: {upgradeType: Replace}
---
apiVersion: v1
kind: Secret
metadata: {name: hook, namespace: shop}
stringData: {WebHookSecretKey: tenants-secret}
