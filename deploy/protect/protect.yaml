# Protects the etcd of one StatefulSet. Edit the lines with EDIT, and apply this in its namespace.
# The pod waits for the keys of its backups. Create them there, and keep key.txt outside the cluster too:
#   age-keygen -o key.txt && age-keygen -y key.txt > recipients.txt
#   kubectl create secret generic hcp-keys --from-file key.txt --from-file recipients.txt
apiVersion: v1
kind: ServiceAccount
metadata: {name: hcp-protect}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: hcp-protect}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get]}
  - {apiGroups: [""], resources: [services, pods], verbs: [get]}
  # EDIT: the pods of the StatefulSet. Add the name of each new member.
  - {apiGroups: [""], resources: [pods/portforward], resourceNames: [kamaji-etcd-0, kamaji-etcd-1, kamaji-etcd-2], verbs: [get, create]}
  # EDIT: the Secrets of --tls-secret and --tls-ca.
  - {apiGroups: [""], resources: [secrets], resourceNames: [kamaji-etcd-root-client-certs, kamaji-etcd-certs], verbs: [get]}
  # EDIT: the name of --tls-ca again, because the CA may be in a ConfigMap.
  - {apiGroups: [""], resources: [configmaps], resourceNames: [kamaji-etcd-certs], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: hcp-protect}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: hcp-protect}
subjects: [{kind: ServiceAccount, name: hcp-protect}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: hcp-protect}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: hcp-protect}
  template:
    metadata:
      labels: {app.kubernetes.io/name: hcp-protect}
    spec:
      serviceAccountName: hcp-protect
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: hcp-protect
          # EDIT: no image is published. Build the Containerfile with --target drills.
          image: localhost/hcpctl
          # Only drills need --identity-file. To store all data unencrypted, replace both files by --unencrypted, and remove the volume `keys`.
          command: [hcpctl, etcd, protect, main, --listen, "0.0.0.0:8080", --compression,
                    --recipients-file, /etc/hcp-keys/recipients.txt, --identity-file, /etc/hcp-keys/key.txt]
          # EDIT: the StatefulSet and its certificates.
          args: [--statefulset, $(NAMESPACE)/kamaji-etcd, --tls-secret, kamaji-etcd-root-client-certs, --tls-ca, kamaji-etcd-certs]
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # EDIT: the store. For MinIO or Ceph, set HCP_STORE_ENDPOINT.
            - {name: HCP_STORE, value: "s3://etcd-backups"}
            - {name: HCP_STORE_REGION, value: eu-central-1}
          # AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
          envFrom: [{secretRef: {name: hcp-store, optional: true}}]
          ports:
            - {name: http, containerPort: 8080}
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 10
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            timeoutSeconds: 10
          # For an etcd of 2 GiB. A drill needs its size in memory, and three times that on disk.
          resources:
            requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: 8Gi}
            limits: {memory: 3Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: scratch, mountPath: /tmp}, {name: keys, mountPath: /etc/hcp-keys, readOnly: true}]
      volumes: [{name: scratch, emptyDir: {}}, {name: keys, secret: {secretName: hcp-keys}}]
---
apiVersion: v1
kind: Service
metadata:
  name: hcp-protect
  labels: {app.kubernetes.io/name: hcp-protect}
spec:
  # The metrics matter most while the pod is not ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: hcp-protect}
  ports: [{name: http, port: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: hcp-protect}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: hcp-protect}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8080}]
      from:
        # EDIT: the namespace of your Prometheus.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
