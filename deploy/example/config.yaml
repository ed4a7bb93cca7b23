metrics: {listen: 0.0.0.0:8081}
etcd: {access: direct}
directory: /var/lib/hcp
store:
  url: s3://YOUR-BUCKET
  region: eu-central-1
  # Put your public key into recipients.txt. To store all Secrets unencrypted, replace the next line by `unencrypted: true`.
  recipients_file: /etc/hcp/recipients.txt
repairs:
  - selector: {matchLabels: {hcp/repairs: "true"}}
backups:
  - selector: {matchLabels: {hcp/backups: "true"}}
    schedule: every 6h
node_pools:
  - selector: {matchLabels: {hcp/pools: "true"}}
