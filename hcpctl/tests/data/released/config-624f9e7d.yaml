requests_per_second: 250
metrics:
  listen: 0.0.0.0:9001
  token_file: /keys/metrics-token
  certificate_file: /keys/metrics.crt
  key_file: /keys/metrics.key
metrics_proxy:
  listen: 127.0.0.1:9443
  selector: {matchLabels: {tier: gold}}
  token_file: /keys/token
  compression: false
