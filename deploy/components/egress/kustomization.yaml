# An example that limits where the pods may connect. Check each rule against your network first.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [network.yaml]
