# The families of kube-apiserver that HyperShift's set `Telemetry` keeps.
- action: keep
  source_labels: [__name__]
  regex: 'apiserver_storage_objects|apiserver_request_total|apiserver_current_inflight_requests'
