# What a NodePool looks like, and which state its rollout is in; see hosted-cluster.yaml.
now: "2026-03-01T12:00:00Z"
base:
  apiVersion: hypershift.openshift.io/v1beta1
  kind: NodePool
  metadata: {name: workers, namespace: clusters, generation: 2}
  spec:
    clusterName: prod
    release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.2-x86_64"}
    platform: {type: AWS}
    replicas: 3
    management: {upgradeType: Replace}
  status:
    replicas: 3
    version: 4.16.2
    conditions:
      - {type: AutoscalingEnabled, status: "False", reason: AsExpected, observedGeneration: 2}
      - {type: UpdateManagementEnabled, status: "True", reason: AsExpected, observedGeneration: 2}
      - {type: ValidReleaseImage, status: "True", reason: AsExpected, observedGeneration: 2, message: "Using release image: quay.io/openshift-release-dev/ocp-release:4.16.2-x86_64"}
      - {type: ValidArchPlatform, status: "True", reason: AsExpected, observedGeneration: 2}
      - {type: ReconciliationActive, status: "True", reason: ReconciliationActive, observedGeneration: 2}
      - {type: SupportedVersionSkew, status: "True", reason: AsExpected, observedGeneration: 2}
      - {type: ValidMachineConfig, status: "True", reason: AsExpected, observedGeneration: 2}
      - {type: UpdatingConfig, status: "False", reason: AsExpected, observedGeneration: 2}
      - {type: UpdatingVersion, status: "False", reason: AsExpected, observedGeneration: 2}
      - {type: ValidGeneratedPayload, status: "True", reason: AsExpected, observedGeneration: 2}
      - {type: ReachedIgnitionEndpoint, status: "True", reason: AsExpected, observedGeneration: 2}
      - {type: AllMachinesReady, status: "True", reason: AsExpected, observedGeneration: 2, message: All is well}
      - {type: AllNodesHealthy, status: "True", reason: AsExpected, observedGeneration: 2, message: All is well}
      - {type: UpdatingPlatformMachineTemplate, status: "False", reason: AsExpected, observedGeneration: 2}
cases:
  - name: everything says so
    target: 4.16.2
    expect: {state: finished}
    checks: {version-reached: yes, template-settled: yes}

  - name: the tag of the image names the version
    expect: {state: finished}
    checks: {version-reached: yes}

  - name: no template is reported, as in pools that update in place
    conditions: {UpdatingPlatformMachineTemplate: null}
    expect: {state: finished}
    checks: {template-settled: not-reported}

  - name: the platform None has no machines
    merge: {spec: {platform: {type: None}}}
    conditions: {AllMachinesReady: {status: "False", reason: NotFound}, AllNodesHealthy: {status: "False", reason: NotFound}}
    expect: {state: finished}
    checks: {machines-ready: not-reported}

  - name: the documentation waits for ValidReleaseImage only
    target: 4.16.2
    merge: {status: {version: 4.15.9}}
    conditions: {UpdatingVersion: {status: "True", message: "Updating version in progress. Target version: 4.16.2", lastTransitionTime: "2026-03-01T11:30:00Z"}}
    expect: {state: data-plane-rolling}
    checks: {image-valid: yes, version-reached: no}

  - name: it updates for a day because machines do not become ready
    target: 4.16.2
    merge: {status: {version: 4.15.9}}
    conditions:
      UpdatingVersion: {status: "True", lastTransitionTime: "2026-02-28T11:00:00Z"}
      AllMachinesReady: {status: "False", reason: "DrainingFailed,InstanceProvisionFailed", message: "1 of 3 machines are not ready"}
    expect: {state: stuck, phase: data-plane-rolling, since: "2026-02-28T11:00:00Z"}
    why: AllMachinesReady

  - name: a new config rolls out like a version
    conditions: {UpdatingConfig: {status: "True", lastTransitionTime: "2026-03-01T11:30:00Z"}}
    expect: {state: data-plane-rolling}

  - name: a new machine template rolls out like a version
    conditions: {UpdatingPlatformMachineTemplate: {status: "True", lastTransitionTime: "2026-03-01T11:30:00Z"}}
    expect: {state: data-plane-rolling}

  - name: hcp-nodepool replaces the nodes, so HyperShift sees none
    merge: {spec: {replicas: 0}}
    conditions: {RolloutProgressing: {status: "True", observedGeneration: 2, lastTransitionTime: "2026-03-01T11:30:00Z"}}
    expect: {state: data-plane-rolling}
    checks: {version-settled: no}

  - name: the controller has not seen the spec
    merge: {metadata: {generation: 3}}
    expect: {state: not-started}
    checks: {generation-observed: no, version-settled: unknown}

  - name: the condition speaks of the image before
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.3-x86_64"}}}
    expect: {state: not-started}
    checks: {image-valid: no}

  - name: a refused image leaves what comes later stale
    target: 4.16.2
    merge: {status: {version: 4.15.9}}
    conditions: {ValidReleaseImage: {status: "False", reason: ValidationFailed, message: "Failed to get release image: y-stream downgrade"}}
    expect: {state: refused, type: ValidReleaseImage}
    checks: {round-completed: no, version-settled: unknown, machines-ready: unknown}

  - name: an ignition endpoint that is missing stops the round
    conditions: {IgnitionEndpointAvailable: {status: "False", reason: IgnitionEndpointMissing, observedGeneration: 2}}
    expect: {state: refused, type: IgnitionEndpointAvailable}
    checks: {image-valid: yes, config-settled: unknown}

  - name: a config that is not valid stops the round
    conditions: {ValidMachineConfig: {status: "False", reason: ValidationFailed}}
    expect: {state: refused, type: ValidMachineConfig}

  - name: a skew that is not supported is reported and stops nothing
    conditions: {SupportedVersionSkew: {status: "False", reason: UnsupportedSkew}}
    expect: {state: finished}

  - name: paused in the middle
    merge: {status: {version: 4.15.9}}
    conditions:
      ReconciliationActive: {status: "False", reason: ReconciliationPaused}
      UpdatingVersion: {status: "True"}
    expect: {state: refused, type: ReconciliationActive}

  - name: an update in place that gave up is False like one that is done
    target: 4.16.2
    merge: {status: {version: 4.15.9}, spec: {management: {upgradeType: InPlace}}}
    conditions: {UpdatingVersion: {status: "False", reason: InplaceUpgradeFailed, message: "node-1: degraded"}}
    expect: {state: failed, type: UpdatingVersion, reason: InplaceUpgradeFailed}
    checks: {version-settled: no}

  - name: scaled to zero, machines and nodes are False as they should be
    merge: {spec: {replicas: 0}, status: {replicas: 0}}
    conditions:
      AllMachinesReady: {status: "False", reason: AsExpected, message: NodePool set to no replicas}
      AllNodesHealthy: {status: "False", reason: AsExpected, message: NodePool set to no replicas}
    expect: {state: finished}
    checks: {machines-ready: yes, nodes-healthy: yes}

  - name: not scaled to zero, and the same conditions
    conditions:
      AllMachinesReady: {status: "False", reason: AsExpected, lastTransitionTime: "2026-03-01T11:59:00Z"}
    expect: {state: unhealthy, type: AllMachinesReady}

  - name: no machines where there should be some
    conditions: {AllMachinesReady: {status: "False", reason: NotFound, message: No Machines are created, lastTransitionTime: "2026-03-01T11:59:00Z"}}
    expect: {state: unhealthy, type: AllMachinesReady, reason: NotFound}

  - name: a node that is not healthy for an hour
    conditions: {AllNodesHealthy: {status: "False", reason: NodeNotReady, lastTransitionTime: "2026-03-01T11:00:00Z"}}
    expect: {state: stuck, phase: unhealthy}
    why: AllNodesHealthy

  - name: a pool that comes back from zero has had False conditions since it became empty
    merge: {status: {replicas: 0}}
    conditions:
      AllNodesHealthy: {status: "False", reason: NodeProvisioning, lastTransitionTime: "2026-03-01T02:00:00Z"}
      Ready: {status: "False", reason: WaitingForAvailableMachines, lastTransitionTime: "2026-03-01T11:57:00Z"}
    expect: {state: unhealthy, type: AllNodesHealthy}

  - name: the version is not the one that somebody asked for
    target: 4.16.3
    expect: {state: not-started}
    checks: {version-reached: no}

  - name: an older operator has removed the conditions of the finished update
    conditions: {UpdatingVersion: null, UpdatingConfig: null}
    expect: {state: finished}
    checks: {version-settled: not-reported}

  - name: nothing is reported at all
    merge: {status: null}
    expect: {state: not-started}
    checks: {generation-observed: unknown}

  - name: what is being deleted is not finished
    merge: {metadata: {deletionTimestamp: "2026-03-01T11:00:00Z"}}
    expect: {state: deleting}

  - name: conditions of a generation that the restored object has not reached
    merge: {metadata: {generation: 1}}
    expect: {state: not-started}
    checks: {generation-observed: no}

  - name: hcp-nodepool has not seen the new release
    merge: {metadata: {annotations: {hcp-nodepool/replicas: "3"}}, spec: {replicas: 0}}
    conditions: {RolloutProgressing: {status: "False", observedGeneration: 1}}
    expect: {state: unproven}

  - name: the payload is not generated yet
    conditions:
      ValidGeneratedPayload: {status: "False", reason: NotFound}
      UpdatingConfig: {status: "True", lastTransitionTime: "2026-03-01T11:59:00Z"}
    expect: {state: data-plane-rolling}
