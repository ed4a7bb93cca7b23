# Copy this folder, and remove what you do not need. A component gives permissions; config.yaml chooses the clusters.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
# Any name works, but give hcp a namespace of its own: the base labels it, and closes its network.
namespace: hcp
resources: [../base]
components:
  - ../components/monitoring
  - ../components/repairs
  - ../components/backups
  - ../components/pools
images:
  - {name: localhost/hcpctl, newName: registry.example.com/hcpctl, newTag: latest}
configMapGenerator:
  - {name: hcp, behavior: replace, files: [config.yaml, recipients.txt]}
