# Adds room for the etcd of a drill, and the private key from the Secret hcp-identity.
# It needs the component backups, and an image that was built with --target drills.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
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
                # For an etcd of 2 GiB. A drill needs its size in memory, and three times that on disk.
                resources:
                  requests: {ephemeral-storage: 14Gi}
                  limits: {memory: 3Gi}
                volumeMounts: [{name: identity, mountPath: /etc/hcp-identity, readOnly: true}]
            volumes: [{name: identity, secret: {secretName: hcp-identity, optional: true}}]
