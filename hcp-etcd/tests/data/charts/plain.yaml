# Like the manifest in etcd's documentation: no TLS, a variable from an annotation, and --wal-dir.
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
    metadata: {labels: {app: kv}, annotations: {domain: peers}}
    spec:
      containers:
      - name: etcd
        image: localhost/etcd:3.6
        command: [etcd]
        envFrom: []
        env:
        - {name: ETCD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: DOMAIN, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['domain']"}}}
        - {name: ETCD_DATA_DIR, value: /data}
        - {name: ETCD_WAL_DIR, value: /data/wal}
        - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
        - {name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380"}
        - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(ETCD_NAME).$(DOMAIN):2379"}
        - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(ETCD_NAME).$(DOMAIN):2380"}
        - name: ETCD_INITIAL_CLUSTER
          value: kv-0=http://kv-0.$(DOMAIN):2380,kv-1=http://kv-1.$(DOMAIN):2380,kv-2=http://kv-2.$(DOMAIN):2380
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
