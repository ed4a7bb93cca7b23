# `unless` holds back an alert while its usual cause is present. `max` joins the replicas.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: hcp, namespace: hcp}
spec:
  groups:
    - name: hcp
      rules:
        - alert: HcpDown
          expr: |
            absent(hcp_stale)
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: "No replica of hcp is scraped, so all its other alerts are silent."
            runbook_url: docs/ALERTS.md#hcpdown
        - alert: HcpManagementApiDown
          expr: |
            max(hcp_problems{reason="api-down"})
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: "The API server of the management cluster fails."
            runbook_url: docs/ALERTS.md#hcpmanagementapidown
        - alert: HcpDataStale
          expr: |
            max(hcp_stale) == 1
            unless on () hcp_problems{reason="api-down"}
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "The status of the hosted clusters may be out of date."
            runbook_url: docs/ALERTS.md#hcpdatastale
        - alert: HcpTaskFailing
          expr: |
            max(hcp_problems{reason=~"task-failed|invalid-object", cluster=""})
            unless on () hcp_problems{reason="api-down"}
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "A task of hcp fails, or an object cannot be read."
            runbook_url: docs/ALERTS.md#hcptaskfailing
        - alert: HcpEtcdDown
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason="etcd-down", cluster!=""})
          for: 2m
          labels: {severity: critical}
          annotations:
            summary: "The etcd of {{ $labels.cluster }} does not serve, or has lost data."
            runbook_url: docs/ALERTS.md#hcpetcddown
        - alert: HcpClusterUnavailable
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason="unavailable", cluster!=""})
            unless on (hosted_cluster) hcp_problems{reason="etcd-down"}
          for: 5m
          labels: {severity: critical}
          annotations:
            summary: "{{ $labels.cluster }} is not available."
            runbook_url: docs/ALERTS.md#hcpclusterunavailable
        - alert: HcpEtcdDegraded
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason="etcd-degraded", cluster!=""})
            unless on (hosted_cluster) hcp_problems{reason="etcd-down"}
          for: 10m
          labels: {severity: warning}
          annotations:
            summary: "A member of the etcd of {{ $labels.cluster }} is not healthy."
            runbook_url: docs/ALERTS.md#hcpetcddegraded
        - alert: HcpEtcdUnguarded
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason=~"etcd-blocked|etcd-unknown", cluster!=""})
            unless on (hosted_cluster) hcp_problems{reason=~"etcd-down|etcd-degraded|paused"}
            unless on () hcp_problems{reason="api-down"}
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "The etcd of {{ $labels.cluster }} cannot be watched or repaired."
            runbook_url: docs/ALERTS.md#hcpetcdunguarded
        - alert: HcpBackupFailing
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason=~"backup-failed|backup-missing", cluster!=""})
            unless on (hosted_cluster) hcp_problems{reason=~"etcd-down|etcd-unknown|paused"}
            unless on () hcp_problems{reason="api-down"}
          for: 30m
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.cluster }} has no recent backup."
            runbook_url: docs/ALERTS.md#hcpbackupfailing
        - alert: HcpRecordingBehind
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason="recording-behind", cluster!=""})
            unless on (hosted_cluster) hcp_problems{reason=~"etcd-down|etcd-unknown|paused"}
            unless on () hcp_problems{reason="api-down"}
          for: 5m
          labels: {severity: warning}
          annotations:
            summary: "The newest changes of {{ $labels.cluster }} are not recorded."
            runbook_url: docs/ALERTS.md#hcprecordingbehind
        - alert: HcpBackupIncomplete
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason="backup-incomplete", cluster!=""})
            unless on (hosted_cluster) hcp_problems{reason="backup-failed"}
          for: 30m
          labels: {severity: warning}
          annotations:
            summary: "The newest backup of {{ $labels.cluster }} is not enough for a restore."
            runbook_url: docs/ALERTS.md#hcpbackupincomplete
        - alert: HcpClusterPaused
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason="paused", cluster!=""})
          for: 1h
          labels: {severity: warning}
          annotations:
            summary: "{{ $labels.cluster }} is still paused."
            runbook_url: docs/ALERTS.md#hcpclusterpaused
        - alert: HcpClusterNeedsAttention
          expr: |
            max by (cluster, hosted_cluster) (hcp_problems{reason=~"rollout|node-pool|condition|operator-down|slow-deletion|task-failed", cluster!=""})
            unless on (hosted_cluster) hcp_problems{reason=~"etcd-down|unavailable|paused"}
            unless on () hcp_problems{reason="api-down"}
          for: 15m
          labels: {severity: warning}
          annotations:
            summary: "A rollout, a node pool or a condition of {{ $labels.cluster }} needs a person."
            runbook_url: docs/ALERTS.md#hcpclusterneedsattention
