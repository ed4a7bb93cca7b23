directory: /var/lib/hcp
try_addresses: true
store:
  url: s3://backups
  signing_key_file: /keys/signing
  trusted_keys_file: /keys/trusted
repairs:
  - selector: {}
    first_start_within: 7m
backups:
  - selector: {}
    continuous: 36h
    drill: daily 04:00
metrics_proxy:
  listen: 0.0.0.0:9443
  selector: {matchLabels: {tier: gold}}
  token_file: /keys/token
  certificate_file: /keys/tls.crt
  key_file: /keys/tls.key
  operator_namespace: operators
  interval: 50s
  prometheus2: true
  port_forward: true
