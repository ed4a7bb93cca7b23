# Rules that change every series of kube-apiserver.
- {action: labeldrop, regex: component|dry_run}
- {source_labels: [group, resource], separator: /, target_label: api}
