# Like Bitnami's chart: the entry point of the image starts etcd, and an init container sets the owner.
apiVersion: v1
kind: Service
metadata: {name: peers, namespace: db}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: kv}, ports: [{port: 2379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kv, namespace: db}
spec:
  replicas: 3
  serviceName: peers
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: kv}}
  template:
    metadata: {labels: {app: kv}}
    spec:
      initContainers:
      - name: owner
        image: localhost/busybox:1
        command: [sh, -ec, "chown -R 1001:1001 /bitnami/etcd"]
        volumeMounts: [{name: data, mountPath: /bitnami/etcd}]
      containers:
      - name: etcd
        image: localhost/etcd:3.6
        securityContext: {runAsUser: 1001}
        env:
        - {name: ETCD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: ETCD_DATA_DIR, value: /bitnami/etcd/data}
        - {name: ETCD_ON_K8S, value: "yes"}
        - {name: ETCD_DISASTER_RECOVERY, value: "no"}
        - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
        - {name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380"}
        - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(ETCD_NAME).peers:2379"}
        - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(ETCD_NAME).peers:2380"}
        - name: ETCD_INITIAL_CLUSTER
          value: kv-0=http://kv-0.peers:2380,kv-1=http://kv-1.peers:2380,kv-2=http://kv-2.peers:2380
        volumeMounts: [{name: data, mountPath: /bitnami/etcd}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
