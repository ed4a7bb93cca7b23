# A public, highly available cluster on AWS, with a Replace pool and an InPlace pool.
spec:
  release: { image: "registry.lab.test/ocp/release:4.21.5-x86_64" }
  infraID: prod-x1
  issuerURL: https://oidc.lab.test/prod
  controllerAvailabilityPolicy: HighlyAvailable
  pullSecret: { name: prod-pull }
  secretEncryption: { type: aescbc, aescbc: { activeKey: { name: prod-etcd-key } } }
  dns: { baseDomain: lab.test, privateZoneID: Z2, publicZoneID: Z1 }
  etcd:
    managementType: Managed
    managed: { storage: { type: PersistentVolume, persistentVolume: { size: 8Gi, storageClassName: gp3-csi } } }
  networking:
    networkType: OVNKubernetes
    clusterNetwork: [{ cidr: 10.132.0.0/14 }]
    machineNetwork: [{ cidr: 10.0.0.0/16 }]
    serviceNetwork: [{ cidr: 172.31.0.0/16 }]
  platform:
    type: AWS
    aws:
      region: us-east-1
      endpointAccess: Public
      cloudProviderConfig: { subnet: { id: subnet-01 }, vpc: vpc-01, zone: us-east-1a }
      rolesRef:
        controlPlaneOperatorARN: arn:aws:iam::000000000000:role/controlPlaneOperator
        imageRegistryARN: arn:aws:iam::000000000000:role/imageRegistry
        ingressARN: arn:aws:iam::000000000000:role/ingress
        kubeCloudControllerARN: arn:aws:iam::000000000000:role/kubeCloudController
        networkARN: arn:aws:iam::000000000000:role/network
        nodePoolManagementARN: arn:aws:iam::000000000000:role/nodePoolManagement
        storageARN: arn:aws:iam::000000000000:role/storage
  services:
    - { service: APIServer, servicePublishingStrategy: { type: Route, route: { hostname: apiserver-prod.lab.test } } }
    - { service: OAuthServer, servicePublishingStrategy: { type: Route, route: { hostname: oauthserver-prod.lab.test } } }
    - { service: Konnectivity, servicePublishingStrategy: { type: Route, route: { hostname: konnectivity-prod.lab.test } } }
    - { service: Ignition, servicePublishingStrategy: { type: Route, route: { hostname: ignition-prod.lab.test } } }
---
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: { name: workers, namespace: clusters }
spec:
  clusterName: prod
  replicas: 2
  management: { upgradeType: Replace, autoRepair: true }
  config: [{ name: kargs }]
  release: { image: "registry.lab.test/ocp/release:4.21.5-x86_64" }
  platform: { type: AWS, aws: { instanceProfile: prod-worker, instanceType: m5.large, subnet: { id: subnet-01 } } }
---
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: { name: inplace, namespace: clusters }
spec:
  clusterName: prod
  replicas: 1
  management: { upgradeType: InPlace }
  release: { image: "registry.lab.test/ocp/release:4.21.5-x86_64" }
  platform: { type: AWS, aws: { instanceProfile: prod-worker, instanceType: m5.large, subnet: { id: subnet-01 } } }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: kargs, namespace: clusters }
data:
  config: |
    apiVersion: machineconfiguration.openshift.io/v1
    kind: MachineConfig
    metadata: { name: kargs, labels: { machineconfiguration.openshift.io/role: worker } }
    spec: { kernelArguments: [quiet] }
