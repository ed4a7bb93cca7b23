# Allows repairs of etcd, and adds the directory for their snapshots.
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
                volumeMounts: [{name: snapshots, mountPath: /var/lib/hcp}]
            volumes: [{name: snapshots, emptyDir: {}}]
