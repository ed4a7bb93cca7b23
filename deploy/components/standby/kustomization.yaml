# Allows the check `standby`, which reads EVERY Secret of this site to find conflicts. It changes nothing.
# Mounts the private key from the Secret hcp-identity. Use it with the component backups.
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
                volumeMounts: [{name: identity, mountPath: /etc/hcp-identity, readOnly: true}]
            volumes: [{name: identity, secret: {secretName: hcp-identity, optional: true}}]
