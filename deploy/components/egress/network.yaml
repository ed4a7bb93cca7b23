apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: hcp-egress, namespace: hcp}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: hcp}
  policyTypes: [Egress]
  egress:
    # DNS. OpenShift's servers listen on port 5353.
    - to:
        - namespaceSelector:
            matchExpressions:
              - {key: kubernetes.io/metadata.name, operator: In, values: [openshift-dns, kube-system]}
      ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
        - {protocol: UDP, port: 5353}
        - {protocol: TCP, port: 5353}
    # The control planes: etcd, the hosted API servers, and the targets of the metrics proxy.
    - to:
        - namespaceSelector:
            matchLabels: {hypershift.openshift.io/hosted-control-plane: "true"}
    # The API server and the store, at any address. To narrow this rule, add `to` with an `ipBlock`
    # for each. `kubectl -n default get endpointslice kubernetes` prints those of the API server.
    # Add the port of a store such as MinIO, and the ports of published addresses for `try_addresses`.
    - ports: [{port: 443}, {port: 6443}]
