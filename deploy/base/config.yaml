# The status page has no login, so it stays on 127.0.0.1:8080, for kubectl port-forward.
metrics: {listen: "0.0.0.0:8081"}
etcd: {access: direct}
