# Each row takes a pool of stuck.jsonl, changes its objects by kind with merge patches, and expects one cause.
# `older` is the cause with a Cluster API before 1.9, if that differs.
# `alone` is the cause without the hosted cluster, if that differs. `early` is the state right after the recording.
- {pool: healthy, cause: "", early: settled}
- {pool: quota, cause: quota, early: stuck, says: VcpuLimitExceeded}
- {pool: quota, cause: instance, says: "not ready: InstanceProvisionFailed", change: {AWSMachine: {status: null}}}
- pool: quota
  cause: instance
  change: {AWSMachine: {status: {conditions: [{type: InstanceReady, status: "False", message: RequestLimitExceeded}]}}}
- {pool: capacity, cause: instance, says: InsufficientInstanceCapacity}
- {pool: template, cause: cannot-create, early: stuck, says: template-6ae695dd}
- {pool: ignition, cause: not-joined}
- {pool: ignition, cause: ignition, conditions: {ReachedIgnitionEndpoint: "False"}}
- {pool: ignition, cause: cluster-api-behind, change: {Machine: {status: null}}}
- {pool: down, cause: node-unhealthy, says: network not ready}
- {pool: budget, cause: budget, alone: drain, says: shop/db-0 (PodDisruptionBudget db}
- {pool: budget, cause: drain, says: shop/db-0, change: {PodDisruptionBudget: {status: {disruptionsAllowed: 1}}}}
- pool: budget
  cause: pod-terminating
  alone: drain
  says: example.com/backup
  change: {Pod: {metadata: {deletionTimestamp: "2026-12-28T21:27:00Z", finalizers: [example.com/backup]}}}
- {pool: budget, cause: pod-completing, older: budget, alone: drain, change: {Pod: {metadata: {labels: {cluster.x-k8s.io/drain: wait-completed}}}}}
- {pool: budget, cause: drain, older: budget, alone: drain, change: {Pod: {metadata: {labels: {cluster.x-k8s.io/drain: skip}}}}}
- pool: budget
  cause: pod-returns
  alone: drain
  change:
    PodDisruptionBudget: {status: {disruptionsAllowed: 1}}
    Pod: {metadata: {creationTimestamp: "2027-01-01T00:00:00Z"}, spec: {tolerations: [{operator: Exists}]}}
- pool: budget
  cause: drain
  alone: drain
  change:
    PodDisruptionBudget: {status: {disruptionsAllowed: 1}}
    Pod: {metadata: {creationTimestamp: "2027-01-01T00:00:00Z"}, spec: {tolerations: [{operator: Exists, effect: NoExecute}]}}
- pool: budget
  cause: drain
  alone: drain
  change:
    PodDisruptionBudget: {status: {disruptionsAllowed: 1}}
    Pod: {metadata: {creationTimestamp: "2026-01-01T00:00:00Z"}, spec: {tolerations: [{operator: Exists}]}}
- pool: budget
  cause: drain
  alone: drain
  change:
    PodDisruptionBudget: {status: {disruptionsAllowed: 1}}
    Pod: {metadata: {creationTimestamp: "2027-01-01T00:00:00Z"}, spec: {tolerations: [{key: node.kubernetes.io/unschedulable, value: "true"}]}}
# The provider for Agent gives a machine its finalizer at once, and its providerID with a host.
- pool: quota
  cause: no-host
  early: stuck
  says: no host is free
  change: {AWSMachine: {metadata: {finalizers: [agentmachine.agent-install.openshift.io/deprovision]}, spec: {providerID: null}, status: null}}
- pool: quota
  cause: quota
  early: stuck
  change: {AWSMachine: {metadata: {finalizers: [agentmachine.agent-install.openshift.io/deprovision]}, spec: {providerID: "agent://a"}}}
- {pool: budget, cause: paused, early: stuck, change: {Machine: {metadata: {annotations: {cluster.x-k8s.io/paused: ""}}}}}
- {pool: volume, cause: volumes, says: vol-01}
- {pool: hook, cause: hook, says: cluster.x-k8s.io/storage}
- {pool: instance, cause: termination}
- {pool: healthy, cause: instance-failed, early: stuck, says: 'a b\u{1b}', change: {Machine: {status: {failureMessage: "a\nb\e"}}}}
- {pool: healthy, cause: refused, early: stuck, conditions: {ValidGeneratedPayload: "False"}}
- {pool: healthy, cause: "", early: settled, change: {Cluster: {spec: {paused: true}}}}
- pool: healthy
  cause: paused
  early: stuck
  change: {Cluster: {spec: {paused: true}}, MachineDeployment: {metadata: {generation: 9}}}
- {pool: healthy, cause: cluster-api-behind, conditions: {UpdatingConfig: "True"}, change: {MachineDeployment: {metadata: {generation: 9}}}}
- {pool: healthy, cause: unexplained, conditions: {UpdatingConfig: "True"}}
- pool: healthy
  cause: unexplained
  says: v1.31.2, 4.18.1 required
  conditions: {UpdatingConfig: "True"}
  change:
    Machine:
      status:
        v1beta2: null
        conditions: [{type: UpToDate, status: "False", reason: NotUpToDate, message: "* Version v1.31.2, 4.18.1 required"}]
- pool: healthy
  cause: manual-deletion
  early: stuck
  change:
    NodePool: {spec: {management: {replace: {strategy: OnDelete, rollingUpdate: null}}}}
    MachineDeployment: {spec: {strategy: {type: OnDelete}}, status: {updatedReplicas: 0, upToDateReplicas: 0}}
- pool: healthy
  cause: no-controller
  conditions: {UpdatingConfig: "True"}
  change: {NodePool: {metadata: {annotations: {hcp-nodepool/strategy: "{}"}}}}
- pool: healthy
  cause: controller
  early: stuck
  conditions: {RolloutStalled: "True"}
  change: {NodePool: {metadata: {annotations: {hcp-nodepool/strategy: "{}"}}}}
# A new pool waits for the control plane, unless that control plane is old, or a move has brought users along.
- pool: healthy
  cause: control-plane
  says: IgnitionEndpointAvailable
  conditions: {IgnitionEndpointAvailable: "False"}
  change: {NodePool: {status: {version: null}}}
- pool: healthy
  cause: control-plane
  early: stuck
  conditions: {IgnitionEndpointAvailable: "False"}
  change: {NodePool: {status: {version: null}}, Cluster: {metadata: {creationTimestamp: "2026-01-01T00:00:00Z"}}}
- pool: healthy
  cause: refused
  early: stuck
  conditions: {IgnitionEndpointAvailable: "False"}
  change: {NodePool: {status: {version: null}, metadata: {annotations: {hcp/run: 0000abcd}}}}
- {pool: healthy, cause: refused, early: stuck, conditions: {IgnitionEndpointAvailable: "False"}}
# HyperShift updates in place.
- pool: budget
  cause: budget
  alone: unexplained
  conditions: {UpdatingConfig: "True"}
  change:
    Machine: {metadata: {deletionTimestamp: null}}
    Node: {metadata: {annotations: {machineconfiguration.openshift.io/desiredConfig: b, machineconfiguration.openshift.io/desiredDrain: drain-b}}}
- pool: healthy
  cause: update-failed
  alone: ""
  early: stuck
  change: {Node: {metadata: {annotations: {machineconfiguration.openshift.io/desiredConfig: b, machineconfiguration.openshift.io/state: Degraded}}}}
