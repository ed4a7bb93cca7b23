# Allows rollouts of node pools, as the administrator of each hosted cluster.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [rbac.yaml]
