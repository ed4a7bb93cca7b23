# Lets the Prometheus operator scrape the pod of protect.yaml. Apply this in the same namespace.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: hcp-protect}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: hcp-protect}
  endpoints:
    - {port: http, interval: 60s}
