apiVersion: v1
kind: Service
metadata:
  name: hcp-metrics
  namespace: hcp
  annotations:
    # OpenShift writes this Secret, and renews it. Elsewhere, create it yourself.
    service.beta.openshift.io/serving-cert-secret-name: hcp-metrics-tls
spec:
  selector: {app.kubernetes.io/name: hcp}
  ports:
    - {name: proxy, port: 8443, targetPort: proxy}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: hcp-metrics-proxy, namespace: hcp}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: hcp}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8443}]
      from:
        # Name the namespace of your Prometheus.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
