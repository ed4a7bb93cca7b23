# A cluster whose virtual machines run in the namespace `machines` of a third cluster.
    # Without this, the operator would ask KubeVirt's own API server for its version.
    hypershift.openshift.io/allow-unsupported-kubevirt-rhcos-variants: "true"
spec:
  release: { image: "registry.lab.test/ocp/release:4.21.5-x86_64" }
  infraID: prod-x1
  controllerAvailabilityPolicy: SingleReplica
  pullSecret: { name: prod-pull }
  secretEncryption: { type: aescbc, aescbc: { activeKey: { name: prod-etcd-key } } }
  etcd:
    managementType: Managed
    managed: { storage: { type: PersistentVolume, persistentVolume: { size: 8Gi, storageClassName: gp3-csi } } }
  networking:
    networkType: OVNKubernetes
    clusterNetwork: [{ cidr: 10.132.0.0/14 }]
    serviceNetwork: [{ cidr: 172.31.0.0/16 }]
  # Despite the annotations, 4.18 would ask a public registry for the catalogs.
  configuration: { operatorhub: { disableAllDefaultSources: true } }
  dns: { baseDomain: lab.test }
  platform:
    type: KubeVirt
    kubevirt: { credentials: { infraNamespace: machines, infraKubeConfigSecret: { name: prod-infra, key: kubeconfig } } }
  services:
    - { service: APIServer, servicePublishingStrategy: { type: LoadBalancer, loadBalancer: { hostname: apiserver-prod.lab.test } } }
    - { service: Ignition, servicePublishingStrategy: { type: Route, route: { hostname: ignition-prod.lab.test } } }
    - { service: Konnectivity, servicePublishingStrategy: { type: Route, route: { hostname: konnectivity-prod.lab.test } } }
    - { service: OAuthServer, servicePublishingStrategy: { type: Route, route: { hostname: oauthserver-prod.lab.test } } }
---
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: { name: workers, namespace: clusters }
spec:
  clusterName: prod
  replicas: 2
  release: { image: "registry.lab.test/ocp/release:4.21.5-x86_64" }
  management: { upgradeType: Replace }
  platform:
    type: KubeVirt
    kubevirt:
      compute: { cores: 2, memory: 8Gi }
      rootVolume: { type: Persistent, persistent: { size: 32Gi }, cacheStrategy: { type: PVC } }
