apiVersion: v1
kind: Service
metadata:
  name: hcp
  labels: {app.kubernetes.io/name: hcp}
spec:
  selector: {app.kubernetes.io/name: hcp}
  ports:
    # Only for kubectl port-forward: the page listens on loopback.
    - {name: http, port: 8080, targetPort: http}
    - {name: metrics, port: 8081, targetPort: metrics}
---
# The page shows all tenants, and has no login. So no pod may connect; people use kubectl port-forward.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: hcp-closed}
spec:
  podSelector: {}
  policyTypes: [Ingress]
