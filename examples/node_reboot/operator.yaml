# Replace the image, and `power-cycle` by your program that reboots a node.
apiVersion: v1
kind: Namespace
metadata: {name: node-reboot}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: node-reboot, namespace: node-reboot}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: node-reboot}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [list, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: node-reboot}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: node-reboot}
subjects: [{kind: ServiceAccount, name: node-reboot, namespace: node-reboot}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: node-reboot, namespace: node-reboot}
rules:
  - {apiGroups: [""], resources: [configmaps], verbs: [get, create, update, delete]}
  - {apiGroups: [example.com], resources: [reboots, reboots/status], verbs: [list, watch, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: node-reboot, namespace: node-reboot}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: node-reboot}
subjects: [{kind: ServiceAccount, name: node-reboot, namespace: node-reboot}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: node-reboot, namespace: node-reboot}
spec:
  replicas: 2
  selector: {matchLabels: {app: node-reboot}}
  template:
    metadata: {labels: {app: node-reboot}}
    spec:
      serviceAccountName: node-reboot
      securityContext: {runAsNonRoot: true, runAsUser: 65532}
      containers:
        - name: operator
          image: localhost/node-reboot:1
          command: [node-reboot, run, power-cycle]
