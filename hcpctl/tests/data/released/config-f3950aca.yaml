listen: 0.0.0.0:9000
directory: /var/lib/hcp
etcd:
  watch: false
  interval: 45s
  full_probes: true
  access: port-forward
  parallel_replacements: 4
  keep_volumes: true
store:
  url: s3://backups
  endpoint: https://s3.example.com
  region: eu-central-1
  kms_key: alias/backups
  compression: true
  recipients: [age1y9nwp56g0wsny8q5ma2mh47gk7xr7dlkxsdf0wqt5jmynr22hddsp00zdw]
  recipients_file: /keys/public
  identity_file: /keys/private
  plain_snapshots: true
  saved_keys: [key-1]
  scratch_directory: /scratch
repairs:
  - selector:
      matchLabels: {tier: gold}
      matchExpressions: [{key: zone, operator: In, values: [a]}]
    interval: 6s
    restart_after: 20s
    hung_after: 2m
    replace_after: 1h
    max_replacements: 3
    maintenance: {min_free_percent: 30, min_free_bytes: 1000}
backups:
  - selector: {matchLabels: {tier: silver}}
    schedule: every 6h
    retention: {last: 1, hourly: 2, daily: 3, weekly: 5, monthly: 8}
    whole: true
  - selector: {}
    schedule: daily 03:00
node_pools:
  - selector: {matchLabels: {tier: bronze}}
