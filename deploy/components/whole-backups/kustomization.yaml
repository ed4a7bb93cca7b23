# Allows reading all objects of hosted clusters, which means EVERY Secret. Use it with the component backups.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [rbac.yaml]
