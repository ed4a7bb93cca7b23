# What a management cluster has before its first hosted cluster.
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Namespace, metadata: { name: hypershift } }
  - { apiVersion: v1, kind: Namespace, metadata: { name: clusters } }
  - { apiVersion: v1, kind: Namespace, metadata: { name: hosts } }
  - { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: hypershift-control-plane }, value: 1 }
  - { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: hypershift-api-critical }, value: 2 }
  - { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: hypershift-etcd }, value: 3 }
  - { apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: { name: hypershift-operator }, value: 4 }
  - { apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: { name: gp3-csi }, provisioner: testkit.example }
  # The operator copies this address into NetworkPolicies. Nothing connects to it.
  - apiVersion: v1
    kind: Endpoints
    metadata: { name: kubernetes, namespace: default }
    subsets: [{ addresses: [{ ip: 192.0.2.1 }], ports: [{ name: https, port: 6443 }] }]
  - apiVersion: discovery.k8s.io/v1
    kind: EndpointSlice
    metadata: { name: kubernetes, namespace: default, labels: { kubernetes.io/service-name: kubernetes } }
    addressType: IPv4
    endpoints: [{ addresses: [192.0.2.1] }]
    ports: [{ name: https, port: 6443 }]
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: operator, namespace: hypershift }
    spec:
      strategy: { type: Recreate }
      selector: { matchLabels: { app: operator } }
      template:
        metadata: { labels: { app: operator } }
        spec:
          containers:
            - name: operator
              image: registry.lab.test/ocp/parts:latest
              args:
                - run
                - --namespace=hypershift
                - --metrics-addr=0
                - --control-plane-operator-image=registry.lab.test/ocp/parts:latest
                - --registry-overrides=registry.lab.test/ocp/parts=mirror.lab.test/ocp/parts
                - --oidc-storage-provider-s3-bucket-name=oidc
                - --oidc-storage-provider-s3-region=us-east-1
              env:
                - { name: MY_NAMESPACE, value: hypershift }
                - { name: MY_NAME, value: operator }
                - { name: PLATFORMS_INSTALLED, value: PLATFORM_OF_THE_BED }
                - { name: IMAGE_AGENT_CAPI_PROVIDER, value: "registry.lab.test/mce/agent-provider:latest" }
                - { name: IMAGE_KUBEVIRT_CAPI_PROVIDER, value: "registry.lab.test/mce/kubevirt-provider:latest" }
                - { name: ENABLE_ETCD_RECOVERY, value: "1" }
