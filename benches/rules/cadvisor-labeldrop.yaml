# The rules of cadvisor.yaml, and one that removes the longest labels.
- {action: drop, source_labels: [__name__], regex: 'container_cpu_(load_[0-3]_total|throttled_total)'}
- {action: drop, source_labels: [__name__], regex: 'container_fs_(reads_[01]_total|merged_total|sectors_total)'}
- {action: drop, source_labels: [__name__], regex: 'container_memory_(usage_0_total|usage_1_total)'}
- {action: drop, source_labels: [__name__], regex: 'container_(pressure_cpu_waiting_0_total|tasks|threads)'}
- {action: drop, source_labels: [__name__], regex: 'container_spec_.*'}
- {action: drop, source_labels: [id, pod], regex: '.+;'}
- {action: labeldrop, regex: id|name}
