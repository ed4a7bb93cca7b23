# Adds scratch space for backups, and credentials from the Secret hcp-store. The base can already read etcd.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [rbac.yaml]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: hcp, namespace: hcp}
      spec:
        template:
          spec:
            containers:
              - name: hcp
                envFrom: [{secretRef: {name: hcp-store, optional: true}}]
                # Four snapshots are taken at a time. Raise this to four times your largest etcd.
                resources: {requests: {ephemeral-storage: 8Gi}}
                volumeMounts: [{name: scratch, mountPath: /tmp}]
            volumes: [{name: scratch, emptyDir: {}}]
