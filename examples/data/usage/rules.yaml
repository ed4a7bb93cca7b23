apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: control-plane
spec:
  groups:
  - name: kube-apiserver
    rules:
    - record: apiserver:fast_reads:ratio5m
      expr: |
        sum(rate(apiserver_request_duration_seconds_bucket{verb=~"GET|LIST", le="0.4"}[5m]))
        / sum(rate(apiserver_request_duration_seconds_count{verb=~"GET|LIST"}[5m]))
    - alert: SlowReads
      expr: apiserver:fast_reads:ratio5m < 0.99
  - name: etcd
    rules:
    - alert: NoLeader
      expr: etcd_server_has_leader == 0
    - alert: PeerFailures
      expr: rate(etcd_network_peer_sent_failures_total[5m]) > 0
