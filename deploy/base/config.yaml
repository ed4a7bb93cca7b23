listen: 0.0.0.0:8080
etcd: {access: direct}
