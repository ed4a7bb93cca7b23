listen: 0.0.0.0:8080
etcd: {access: direct}
directory: /var/lib/hcp
store: {url: "s3://YOUR-BUCKET", region: eu-central-1}
repairs:
  - selector: {matchLabels: {hcp/repairs: "true"}}
backups:
  - selector: {matchLabels: {hcp/backups: "true"}}
    schedule: every 6h
node_pools:
  - selector: {matchLabels: {hcp/pools: "true"}}
