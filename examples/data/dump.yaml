# A hosted cluster whose API server does not start, because etcd has no quorum. Everything that says "planted" is a secret.
apiVersion: hypershift.openshift.io/v1beta1
kind: HostedCluster
metadata: {name: prod, namespace: clusters}
spec:
  clusterID: 6f1c5a1e-8d0b-4c57-9a41-2f3e7b9d0c64
  release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.20-x86_64"}
  platform: {type: None}
  networking: {networkType: OVNKubernetes, clusterNetwork: [{cidr: 10.132.0.0/14}], serviceNetwork: [{cidr: 172.31.0.0/16}]}
  pullSecret: {name: prod-pull-secret}
  sshKey: {name: prod-ssh-key}
  etcd:
    managementType: Managed
    managed:
      storage:
        type: PersistentVolume
        restoreSnapshotURL: ["https://backups.s3.eu-west-1.amazonaws.com/prod.db?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Signature=planted0123456789"]
  services:
    - {service: APIServer, servicePublishingStrategy: {type: LoadBalancer}}
    - {service: OAuthServer, servicePublishingStrategy: {type: Route}}
    - {service: Konnectivity, servicePublishingStrategy: {type: Route}}
    - {service: Ignition, servicePublishingStrategy: {type: Route}}
status:
  conditions:
    - {type: Available, status: "False", reason: KASLoadBalancerNotReachable, message: 'Get "https://10.0.0.12:6443/healthz": connection refused', lastTransitionTime: "2026-02-01T10:04:11Z"}
    - {type: Degraded, status: "True", reason: UnavailableReplicas, message: 'kube-apiserver deployment has 1 unavailable replicas', lastTransitionTime: "2026-02-01T10:04:02Z"}
    - {type: EtcdAvailable, status: "False", reason: EtcdWaitingForQuorum, message: 'Waiting for etcd to reach quorum', lastTransitionTime: "2026-02-01T10:03:12Z"}
    - {type: ReconciliationActive, status: "True", reason: AsExpected, message: 'Reconciliation active on resource', lastTransitionTime: "2026-01-12T08:31:07Z"}
---
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: {name: prod-workers, namespace: clusters}
spec:
  clusterName: prod
  release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.20-x86_64"}
  platform: {type: None}
  replicas: 3
  management: {upgradeType: Replace}
  config: [{name: prod-chrony}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prod-chrony, namespace: clusters}
data: {config: "kind: MachineConfig"}
---
apiVersion: v1
kind: Pod
metadata: {name: etcd-0, namespace: clusters-prod}
spec:
  nodeName: worker-1
  containers: [{name: etcd, image: quay.io/openshift/etcd}]
status:
  phase: Running
  conditions: [{type: Ready, status: "True", lastTransitionTime: "2026-02-01T10:03:30Z"}]
  containerStatuses:
    - name: etcd
      image: quay.io/openshift/etcd
      imageID: quay.io/openshift/etcd
      containerID: cri-o://0d5a
      ready: true
      restartCount: 1
      state: {running: {startedAt: "2026-02-01T10:03:20Z"}}
      lastState: {terminated: {exitCode: 137, reason: OOMKilled, startedAt: "2026-01-12T08:31:07Z", finishedAt: "2026-02-01T10:03:10Z"}}
---
apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver-7d9c, namespace: clusters-prod}
spec:
  nodeName: worker-2
  containers:
    - name: kube-apiserver
      image: quay.io/openshift/hyperkube
      args: [--etcd-servers=https://etcd-client:2379, --token=planted-1, planted-4]
      env: [{name: AUDIT_PASSWORD, value: planted-2}, {name: HTTPS_PROXY, value: "http://proxy:planted-3@10.0.0.1:3128"}]
status:
  phase: Running
  conditions: [{type: Ready, status: "False", reason: ContainersNotReady, message: 'containers with unready status: [kube-apiserver]', lastTransitionTime: "2026-02-01T10:03:30Z"}]
  containerStatuses:
    - name: kube-apiserver
      image: quay.io/openshift/hyperkube
      imageID: quay.io/openshift/hyperkube
      containerID: cri-o://7ac1
      ready: false
      restartCount: 14
      state: {waiting: {reason: CrashLoopBackOff, message: back-off 5m0s restarting failed container}}
      lastState: {terminated: {exitCode: 1, reason: Error, startedAt: "2026-02-01T10:50:01Z", finishedAt: "2026-02-01T10:50:31Z"}}
---
apiVersion: v1
kind: Secret
metadata: {name: kubeadmin-password, namespace: clusters-prod}
stringData: {password: planted-4}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kubeconfig, namespace: clusters-prod}
data:
  server: https://kube-apiserver:6443
  kubeconfig: |
    apiVersion: v1
    kind: Config
    users:
      - name: admin
        user:
          token: planted-5
---
apiVersion: v1
kind: Event
metadata: {name: kube-apiserver-7d9c.1, namespace: clusters-prod}
involvedObject: {apiVersion: v1, kind: Pod, name: kube-apiserver-7d9c, namespace: clusters-prod}
type: Warning
reason: BackOff
message: Back-off restarting failed container kube-apiserver
count: 112
firstTimestamp: "2026-02-01T10:04:00Z"
lastTimestamp: "2026-02-01T10:51:00Z"
