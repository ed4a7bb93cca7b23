# Narrows the roles of the components repairs and pools, which RBAC cannot. Needs Kubernetes 1.30 or OpenShift 4.17.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [policies.yaml]
