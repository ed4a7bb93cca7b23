# Laid out like the etcd that vcluster deploys: the state `new`, parallel pods, short host names,
# and a startup probe that a learner fails.
apiVersion: v1
kind: Service
metadata: {name: peers, namespace: db}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: kv}
  ports: [{name: client, port: 2379}, {name: peer, port: 2380}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kv, namespace: db}
spec:
  replicas: 3
  serviceName: peers
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: kv}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata: {labels: {app: kv}}
    spec:
      volumes: [{name: tls, secret: {secretName: members}}]
      containers:
      - name: etcd
        image: localhost/etcd:3.6
        volumeMounts: [{name: data, mountPath: /var/lib/etcd}, {name: tls, mountPath: /tls}]
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        command:
        - etcd
        - --name=$(POD)
        - --data-dir=/var/lib/etcd
        - --initial-cluster-state=new
        - --initial-cluster-token=kv
        - --initial-cluster=kv-0=https://kv-0.peers.db:2380,kv-1=https://kv-1.peers.db:2380,kv-2=https://kv-2.peers.db:2380
        - --listen-client-urls=https://0.0.0.0:2379
        - --advertise-client-urls=https://$(POD).peers.db:2379
        - --listen-peer-urls=https://0.0.0.0:2380
        - --initial-advertise-peer-urls=https://$(POD).peers.db:2380
        - --listen-metrics-urls=http://0.0.0.0:2381
        - --client-cert-auth=true
        - --trusted-ca-file=/tls/ca.crt
        - --cert-file=/tls/tls.crt
        - --key-file=/tls/tls.key
        - --peer-client-cert-auth=true
        - --peer-trusted-ca-file=/tls/ca.crt
        - --peer-cert-file=/tls/tls.crt
        - --peer-key-file=/tls/tls.key
        livenessProbe:
          httpGet: {path: /livez, port: 2381}
          initialDelaySeconds: 10
          timeoutSeconds: 15
          failureThreshold: 8
        startupProbe:
          httpGet: {path: /readyz, port: 2381}
          initialDelaySeconds: 10
          timeoutSeconds: 15
          failureThreshold: 24
