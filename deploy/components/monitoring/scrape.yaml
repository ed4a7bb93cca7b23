apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: hcp, namespace: hcp}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: hcp}
  endpoints:
    - {port: metrics, interval: 60s}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: hcp-prometheus, namespace: hcp}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: hcp}
  policyTypes: [Ingress]
  ingress:
    # Only the metrics. The status page on port 8080 stays closed.
    - ports: [{port: 8081}]
      from:
        # Kubernetes sets this label, so no tenant can.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: openshift-user-workload-monitoring}
