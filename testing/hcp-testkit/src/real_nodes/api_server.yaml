# The hosted API, with the shutdown of OpenShift's.
apiVersion: v1
kind: Service
metadata: {name: kube-apiserver, namespace: clusters-prod}
spec: {selector: {app: kube-apiserver}, ports: [{port: 6443}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: kube-apiserver, namespace: clusters-prod}
spec:
  replicas: 2
  selector: {matchLabels: {app: kube-apiserver}}
  template:
    metadata: {labels: {app: kube-apiserver}}
    spec:
      terminationGracePeriodSeconds: 95
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: kube-apiserver}}}
      volumes:
      - {name: ca, configMap: {name: etcd-ca}}
      - {name: etcd, secret: {secretName: etcd-client-tls}}
      - {name: server, secret: {secretName: kas-server-crt}}
      containers:
      - name: kube-apiserver
        image: localhost/kube-apiserver:1
        command:
        - kube-apiserver
        - --etcd-servers=https://etcd-client:2379
        - --etcd-prefix=kubernetes.io
        - --etcd-cafile=/ca/ca.crt
        - --etcd-certfile=/etcd/etcd-client.crt
        - --etcd-keyfile=/etcd/etcd-client.key
        - --tls-cert-file=/server/tls.crt
        - --tls-private-key-file=/server/tls.key
        - --client-ca-file=/ca/ca.crt
        - --authorization-mode=RBAC
        - --service-account-issuer=https://kubernetes.default.svc
        - --service-account-key-file=/server/tls.crt
        - --service-account-signing-key-file=/server/tls.key
        - --service-cluster-ip-range=172.31.0.0/16
        - --advertise-address=172.20.0.1
        - --shutdown-delay-duration=70s
        resources: {requests: {cpu: 350m}}
        volumeMounts: [{name: ca, mountPath: /ca}, {name: etcd, mountPath: /etcd}, {name: server, mountPath: /server}]
        readinessProbe:
          httpGet: {path: /readyz, port: 6443, scheme: HTTPS}
          periodSeconds: 5
          timeoutSeconds: 10
