# A cluster on bare metal with the defaults of HyperShift's command line: node ports without numbers.
spec:
  release: { image: "registry.lab.test/ocp/release:4.21.5-x86_64" }
  infraID: prod-x1
  controllerAvailabilityPolicy: HighlyAvailable
  pullSecret: { name: prod-pull }
  secretEncryption: { type: aescbc, aescbc: { activeKey: { name: prod-etcd-key } } }
  etcd:
    managementType: Managed
    managed: { storage: { type: PersistentVolume, persistentVolume: { size: 8Gi, storageClassName: gp3-csi } } }
  networking:
    networkType: OVNKubernetes
    clusterNetwork: [{ cidr: 10.132.0.0/14 }]
    serviceNetwork: [{ cidr: 172.31.0.0/16 }]
  dns: { baseDomain: lab.test }
  platform: { type: Agent, agent: { agentNamespace: hosts } }
  services:
    - { service: APIServer, servicePublishingStrategy: &port { type: NodePort, nodePort: { address: apiserver-prod.lab.test } } }
    - { service: Ignition, servicePublishingStrategy: *port }
    - { service: Konnectivity, servicePublishingStrategy: *port }
    - { service: OAuthServer, servicePublishingStrategy: *port }
    - { service: OIDC, servicePublishingStrategy: *port }
---
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: { name: workers, namespace: clusters }
spec:
  clusterName: prod
  replicas: 2
  release: { image: "registry.lab.test/ocp/release:4.21.5-x86_64" }
  management: { upgradeType: InPlace }
  platform: { type: Agent, agent: {} }
---
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Secret, metadata: { name: rack-pull, namespace: hosts }, stringData: { .dockerconfigjson: "{}" } }
  - { apiVersion: v1, kind: Secret, metadata: { name: bmc, namespace: hosts }, stringData: { password: made-up } }
  - apiVersion: agent-install.openshift.io/v1beta1
    kind: NMStateConfig
    metadata: { name: rack, namespace: hosts, labels: { rack: a } }
  - apiVersion: agent-install.openshift.io/v1beta1
    kind: InfraEnv
    metadata: { name: rack, namespace: hosts }
    spec: { pullSecretRef: { name: rack-pull }, nmStateConfigLabelSelector: { matchLabels: { rack: a } } }
  - apiVersion: agent-install.openshift.io/v1beta1
    kind: Agent
    metadata:
      name: 00000000-0000-4000-8000-000000000001
      namespace: hosts
      labels: { infraenvs.agent-install.openshift.io: rack, agent-install.openshift.io/bmh: metal-1 }
    spec: { approved: true, hostname: metal-1, role: "" }
  - apiVersion: metal3.io/v1alpha1
    kind: BareMetalHost
    metadata: { name: metal-1, namespace: hosts, annotations: &provisioned { baremetalhost.metal3.io/detached: assisted-service-controller, baremetalhost.metal3.io/status: "{}" } }
    spec: { bmc: { credentialsName: bmc } }
  - apiVersion: agent-install.openshift.io/v1beta1
    kind: Agent
    metadata:
      name: 00000000-0000-4000-8000-000000000002
      namespace: hosts
      labels: { infraenvs.agent-install.openshift.io: rack, agent-install.openshift.io/bmh: metal-2 }
    spec: { approved: true, hostname: metal-2, role: "" }
  - apiVersion: metal3.io/v1alpha1
    kind: BareMetalHost
    metadata: { name: metal-2, namespace: hosts, annotations: *provisioned }
    spec: { bmc: { credentialsName: bmc } }
  - apiVersion: agent-install.openshift.io/v1beta1
    kind: Agent
    metadata:
      name: 00000000-0000-4000-8000-000000000003
      namespace: hosts
      labels: { infraenvs.agent-install.openshift.io: rack, agent-install.openshift.io/bmh: metal-3 }
    spec: { approved: true, hostname: metal-3, role: "" }
  - apiVersion: metal3.io/v1alpha1
    kind: BareMetalHost
    metadata: { name: metal-3, namespace: hosts, annotations: *provisioned }
    spec: { bmc: { credentialsName: bmc } }
