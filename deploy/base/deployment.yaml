apiVersion: apps/v1
kind: Deployment
metadata: {name: hcp}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: hcp}
  template:
    metadata:
      labels: {app.kubernetes.io/name: hcp}
    spec:
      serviceAccountName: hcp
      priorityClassName: hcp
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: hcp}
      containers:
        - name: hcp
          # No image is published. Build the Containerfile, and name your image in an overlay.
          image: localhost/hcpctl
          command: [hcpctl, serve, --config, /etc/hcp/config.yaml, --metrics-port, "8081"]
          ports:
            - {name: http, containerPort: 8080}
            - {name: metrics, containerPort: 8081}
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 10
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            timeoutSeconds: 10
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/hcp, readOnly: true}
      volumes:
        - name: config
          configMap: {name: hcp}
---
# Ordinary workloads are evicted first. The control planes of HyperShift have a higher priority.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: hcp}
value: 1000000
preemptionPolicy: Never
description: Watches, repairs and backs up hosted control planes.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: hcp}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: hcp}
