# HostedClusters and the expected states of their rollouts. Users write a tag into the spec, and clusters report a digest.
# Each case changes `base`: `merge` is a merge patch, `conditions` changes conditions by type (null removes one).
now: "2026-03-01T12:00:00Z"
base:
  apiVersion: hypershift.openshift.io/v1beta1
  kind: HostedCluster
  metadata: {name: prod, namespace: clusters, generation: 4}
  spec:
    release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.2-x86_64"}
    platform: {type: AWS}
    pullSecret: {name: pull}
    services: []
  status:
    conditions:
      - {type: ValidReleaseImage, status: "True", reason: AsExpected, observedGeneration: 4}
      - {type: SupportedHostedCluster, status: "True", reason: AsExpected, observedGeneration: 4}
      - {type: ValidConfiguration, status: "True", reason: AsExpected, observedGeneration: 4}
      - {type: ReconciliationActive, status: "True", reason: AsExpected, observedGeneration: 4}
      - {type: Progressing, status: "False", reason: AsExpected, observedGeneration: 4}
      - {type: Available, status: "True", reason: AsExpected, observedGeneration: 4, lastTransitionTime: "2026-01-01T00:00:00Z"}
      - {type: Degraded, status: "False", reason: AsExpected, observedGeneration: 4}
      - {type: EtcdAvailable, status: "True", reason: QuorumAvailable, observedGeneration: 4}
      - {type: ClusterVersionSucceeding, status: "True", reason: FromClusterVersion, observedGeneration: 4}
      - {type: ClusterVersionProgressing, status: "False", reason: FromClusterVersion, observedGeneration: 4, lastTransitionTime: "2026-03-01T10:00:00Z"}
      - type: ClusterVersionReleaseAccepted
        status: "True"
        reason: PayloadLoaded
        observedGeneration: 4
        lastTransitionTime: "2026-03-01T09:00:00Z"
        message: 'Payload loaded version="4.16.2" image="quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000" architecture="amd64"'
    version:
      desired: {image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}
      history:
        - state: Completed
          startedTime: "2026-03-01T09:00:00Z"
          completionTime: "2026-03-01T10:00:00Z"
          image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000"
          version: 4.16.2
        - state: Completed
          startedTime: "2026-01-01T00:00:00Z"
          completionTime: "2026-01-01T01:00:00Z"
          image: "quay.io/openshift-release-dev/ocp-release@sha256:4159000000000000000000000000000000000000000000000000000000000000"
          version: 4.15.9
      observedGeneration: 4
      availableUpdates: null
cases:
  - name: everything says so
    expect: {state: finished}
    checks: {control-plane-completed: not-reported, generation-observed: yes}

  - name: the documentation's own example, payload loaded and no history
    merge: {status: {version: {history: null}}}
    conditions: {ClusterVersionReleaseAccepted: {lastTransitionTime: "2026-03-01T11:55:00Z"}}
    expect: {state: release-accepted}
    checks: {newest-is-spec: no, release-accepted: yes}

  - name: payload loaded, the history is still of the release before
    merge:
      status:
        version:
          history:
            - {state: Completed, startedTime: "2026-01-01T00:00:00Z", completionTime: "2026-01-01T01:00:00Z", image: "quay.io/openshift-release-dev/ocp-release@sha256:4159000000000000000000000000000000000000000000000000000000000000", version: 4.15.9}
    conditions: {ClusterVersionReleaseAccepted: {lastTransitionTime: "2026-03-01T11:55:00Z"}}
    expect: {state: release-accepted}

  - name: payload loaded long ago, for the release before as well, and this one is five minutes old
    merge: {status: {version: {history: null}}}
    conditions: {Progressing: {status: "True", reason: Progressing, lastTransitionTime: "2026-03-01T11:55:00Z"}}
    expect: {state: release-accepted}

  - name: payload loaded, and nothing happens for an hour
    merge: {status: {version: {history: null}}}
    conditions:
      ClusterVersionReleaseAccepted: {lastTransitionTime: "2026-03-01T11:00:00Z"}
      ClusterVersionSucceeding: {status: "False", reason: ClusterOperatorDegraded, message: "etcd is degraded"}
    expect: {state: stuck, phase: release-accepted, since: "2026-03-01T11:00:00Z"}
    why: ClusterVersionSucceeding

  - name: the operator has not seen the spec
    merge: {metadata: {generation: 5}, spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.3-x86_64"}}}
    expect: {state: not-started}
    checks: {generation-observed: no, desired-is-spec: no}

  - name: the operator has not seen the spec for an hour
    merge:
      metadata:
        generation: 5
        managedFields:
          - {manager: kubectl-patch, operation: Update, apiVersion: hypershift.openshift.io/v1beta1, fieldsType: FieldsV1, time: "2026-03-01T11:00:00Z", fieldsV1: {"f:spec": {"f:release": {"f:image": {}}}}}
      spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.3-x86_64"}}
    expect: {state: stuck, phase: not-started, since: "2026-03-01T11:00:00Z"}

  - name: somebody else has edited the spec, and the release is from January
    merge:
      metadata:
        generation: 5
        managedFields:
          - {manager: kubectl-patch, operation: Update, apiVersion: hypershift.openshift.io/v1beta1, fieldsType: FieldsV1, time: "2026-01-01T00:00:00Z", fieldsV1: {"f:spec": {"f:release": {"f:image": {}}}}}
          - {manager: console, operation: Update, apiVersion: hypershift.openshift.io/v1beta1, fieldsType: FieldsV1, time: "2026-03-01T11:59:00Z", fieldsV1: {"f:spec": {"f:channel": {}}}}
    expect: {state: not-started}

  - name: handed over to the control plane, whose pods change first
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.3-x86_64"}}}
    conditions: {Progressing: {status: "True", reason: Progressing, lastTransitionTime: "2026-03-01T11:50:00Z"}}
    expect: {state: control-plane-rolling}
    checks: {release-accepted: no}

  - name: the API server does not come up
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.3-x86_64"}}}
    conditions:
      Progressing: {status: "True", reason: Progressing, lastTransitionTime: "2026-03-01T10:30:00Z"}
      KubeAPIServerAvailable: {status: "False", reason: WaitingForAvailable, message: "waiting for kube-apiserver", observedGeneration: 4}
      Degraded: {status: "True", reason: UnavailableReplicas}
    expect: {state: stuck, phase: control-plane-rolling, since: "2026-03-01T10:30:00Z"}
    why: KubeAPIServerAvailable

  - name: a release that the operator does not support
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.30.0-x86_64"}}}
    conditions: {ValidReleaseImage: {status: "False", reason: InvalidImage, message: "the latest version supported is: 4.18.0"}}
    expect: {state: refused, type: ValidReleaseImage, reason: InvalidImage}

  - name: a pull secret that is missing does not stop the operator
    conditions: {ValidReleaseImage: {status: "False", reason: SecretNotFound}}
    expect: {state: unproven}
    checks: {spec-valid: unknown}

  - name: a refusal of the spec before is not believed
    merge: {metadata: {generation: 5}}
    conditions: {ValidReleaseImage: {status: "False", reason: InvalidImage}}
    expect: {state: not-started}

  - name: an unsupported hosted cluster
    conditions: {SupportedHostedCluster: {status: "False", reason: UnsupportedHostedCluster}}
    expect: {state: refused, type: SupportedHostedCluster}

  - name: a configuration that is not valid
    conditions: {ValidConfiguration: {status: "False", reason: InvalidConfiguration}}
    expect: {state: refused, type: ValidConfiguration}

  - name: paused before the rollout
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.3-x86_64"}}}
    conditions:
      ReconciliationActive: {status: "False", reason: ReconciliationPaused}
      Progressing: {status: "False", reason: Blocked}
    expect: {state: refused, type: ReconciliationActive}

  - name: paused after it was finished is still finished
    conditions:
      ReconciliationActive: {status: "False", reason: ReconciliationPaused}
      Progressing: {status: "False", reason: Blocked}
    expect: {state: finished}

  - name: the upgrade gate
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.17.0-x86_64"}}}
    conditions: {Progressing: {status: "False", reason: Blocked, message: "cluster version is not upgradeable"}}
    expect: {state: refused, type: Progressing, reason: Blocked}

  - name: the cluster version operator refuses the payload
    merge: {status: {version: {history: null}}}
    conditions: {ClusterVersionReleaseAccepted: {status: "False", reason: RetrievePayload}}
    expect: {state: refused, type: ClusterVersionReleaseAccepted}

  - name: the placeholder of HyperShift's operator has no version
    merge:
      status:
        version:
          desired: {version: null}
          history: [{state: Partial, startedTime: "2026-03-01T11:30:00Z", completionTime: null, image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000"}]
    conditions: {Progressing: {status: "True", reason: Progressing, lastTransitionTime: "2026-03-01T11:30:00Z"}}
    expect: {state: control-plane-rolling}

  - name: the cluster version operator of the release runs, before 4.20
    merge:
      status:
        version:
          history: [{state: Partial, startedTime: "2026-03-01T11:30:00Z", completionTime: null, image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}]
    conditions: {ClusterVersionProgressing: {status: "True", lastTransitionTime: "2026-03-01T11:30:00Z"}}
    expect: {state: data-plane-rolling}

  - name: it runs for five hours
    merge:
      status:
        version:
          history: [{state: Partial, startedTime: "2026-03-01T07:00:00Z", completionTime: null, image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}]
    conditions:
      ClusterVersionProgressing: {status: "True", lastTransitionTime: "2026-03-01T07:00:00Z", message: "Working towards 4.16.2"}
    expect: {state: stuck, phase: data-plane-rolling, since: "2026-03-01T07:00:00Z"}
    why: ClusterVersionProgressing

  - name: since 4.20 the control plane says itself that it is not done
    merge:
      status:
        version:
          history: [{state: Partial, startedTime: "2026-03-01T11:30:00Z", completionTime: null, image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}]
        controlPlaneVersion:
          desired: {image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}
          history: [{state: Partial, startedTime: "2026-03-01T11:40:00Z", completionTime: null, image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}]
    expect: {state: control-plane-rolling}
    checks: {control-plane-completed: no}

  - name: since 4.20 the control plane is done and the rest is not
    merge:
      status:
        version:
          history: [{state: Partial, startedTime: "2026-03-01T11:30:00Z", completionTime: null, image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}]
        controlPlaneVersion:
          desired: {image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}
          history: [{state: Completed, startedTime: "2026-03-01T11:30:00Z", completionTime: "2026-03-01T11:45:00Z", image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}]
    expect: {state: data-plane-rolling}
    checks: {control-plane-completed: yes}

  - name: the tag does not name the version, but the operator has compared the releases
    merge: {spec: {release: {image: "registry.example/mirror/ocp-release:stable"}}}
    expect: {state: finished}

  - name: the tag does not name the version, and the operator reports nothing
    merge: {spec: {release: {image: "registry.example/mirror/ocp-release:stable"}}}
    conditions: {Progressing: null}
    expect: {state: unproven}
    checks: {desired-is-spec: unknown, newest-is-spec: unknown, newest-completed: yes}

  - name: the tag does not name the version, but the caller knows it
    target: 4.16.2
    merge: {spec: {release: {image: "registry.example/mirror/ocp-release:stable"}}}
    conditions: {Progressing: null}
    expect: {state: finished}

  - name: the tag does not name the version, and the caller expects another one
    target: 4.16.3
    merge: {spec: {release: {image: "registry.example/mirror/ocp-release:stable"}}}
    conditions: {Progressing: {status: "True", reason: Progressing, lastTransitionTime: "2026-03-01T11:50:00Z"}}
    expect: {state: control-plane-rolling}
    checks: {desired-is-spec: no}

  - name: another digest is another release
    merge: {spec: {release: {image: "registry.example/mirror/ocp-release@sha256:1111111111111111111111111111111111111111111111111111111111111111"}}}
    expect: {state: not-started}
    checks: {desired-is-spec: no}

  - name: completed, and the cluster version operator changes things again
    conditions: {ClusterVersionProgressing: {status: "True", lastTransitionTime: "2026-03-01T11:59:00Z"}}
    expect: {state: data-plane-rolling}

  - name: completed and not available
    conditions: {Available: {status: "False", reason: KASLoadBalancerNotReachable, lastTransitionTime: "2026-03-01T11:50:00Z"}}
    expect: {state: unhealthy, type: Available}

  - name: completed and degraded for two hours
    conditions: {Degraded: {status: "True", reason: UnavailableReplicas, lastTransitionTime: "2026-03-01T10:00:00Z"}}
    expect: {state: stuck, phase: unhealthy}
    why: Degraded

  - name: a restart has the deadline of a control plane
    merge: {metadata: {annotations: {hypershift.openshift.io/restart-date: "2026-03-01T11:20:00Z"}}}
    conditions: {Degraded: {status: "True", reason: UnavailableReplicas, lastTransitionTime: "2026-03-01T11:19:00Z"}}
    expect: {state: unhealthy, type: Degraded}

  - name: a restart that takes too long
    merge: {metadata: {annotations: {hypershift.openshift.io/restart-date: "2026-03-01T10:50:00Z"}}}
    conditions: {Degraded: {status: "True", reason: UnavailableReplicas, lastTransitionTime: "2026-03-01T10:51:00Z"}}
    expect: {state: stuck, phase: unhealthy}

  - name: a restart does not explain an earlier fault
    merge: {metadata: {annotations: {hypershift.openshift.io/restart-date: "2026-03-01T11:50:00Z"}}}
    conditions: {Degraded: {status: "True", reason: UnavailableReplicas, lastTransitionTime: "2026-03-01T11:20:00Z"}}
    expect: {state: stuck, phase: unhealthy}

  - name: a restart does not explain an API that is down
    merge: {metadata: {annotations: {hypershift.openshift.io/restart-date: "2026-03-01T11:20:00Z"}}}
    conditions:
      Available: {status: "False", reason: KASLoadBalancerNotReachable, lastTransitionTime: "2026-03-01T11:21:00Z"}
      Degraded: {status: "True", reason: UnavailableReplicas, lastTransitionTime: "2026-03-01T11:21:00Z"}
    expect: {state: stuck, phase: unhealthy}

  - name: conditions without a generation prove nothing
    conditions:
      ValidReleaseImage: {observedGeneration: null}
      SupportedHostedCluster: {observedGeneration: null}
      ValidConfiguration: {observedGeneration: null}
    expect: {state: unproven}
    checks: {generation-observed: unknown}

  - name: a condition that is absent proves nothing
    conditions: {Degraded: null}
    expect: {state: unproven}
    checks: {not-degraded: unknown}

  - name: a condition that is Unknown proves nothing
    conditions: {ClusterVersionProgressing: {status: "Unknown", reason: StatusUnknown}}
    expect: {state: unproven}
    checks: {cluster-version-settled: unknown}

  - name: a completed entry without a completion time is not completed
    merge:
      status:
        version:
          history: [{state: Completed, startedTime: "2026-03-01T11:30:00Z", completionTime: null, image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000", version: 4.16.2}]
    expect: {state: data-plane-rolling}
    checks: {newest-completed: no}

  - name: nothing is reported at all
    merge: {status: null}
    expect: {state: not-started}
    checks: {desired-is-spec: no, available: unknown}

  - name: what is being deleted is not finished
    merge: {metadata: {deletionTimestamp: "2026-03-01T11:00:00Z"}}
    expect: {state: deleting}

  - name: conditions of a generation that the restored object has not reached
    merge: {metadata: {generation: 1}}
    expect: {state: not-started}
    checks: {generation-observed: no}

  - name: all is completed, and the cluster version operator fails
    conditions: {ClusterVersionSucceeding: {status: "False", reason: ClusterOperatorDegraded, message: "ingress is degraded"}}
    expect: {state: unhealthy, type: ClusterVersionSucceeding}
    checks: {cluster-version-succeeding: no}

  - name: the spec still has the digest from before the change that the caller waits for
    target: 4.16.3
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release@sha256:4162000000000000000000000000000000000000000000000000000000000000"}}}
    expect: {state: not-started}

  - name: the same version for all architectures
    merge: {spec: {release: {image: "quay.io/openshift-release-dev/ocp-release:4.16.2-multi"}}}
    conditions: {Progressing: {status: "True", reason: Progressing, lastTransitionTime: "2026-03-01T11:50:00Z"}}
    expect: {state: control-plane-rolling}
