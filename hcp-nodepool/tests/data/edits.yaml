# Edits of a pool. `both` and `after` are merge patches of `base`, and `text` replaces a part of a ConfigMap.
# `operator` is what HyperShift's real operator changed after such an edit. `newHash` is what release 0.1.0 of `config_hash` did.
base:
  pool:
    apiVersion: hypershift.openshift.io/v1beta1
    kind: NodePool
    metadata: {name: workers, namespace: clusters}
    spec:
      clusterName: dev
      release: {image: "quay.io/ocp:4.21.5-x86_64"}
      platform: {type: AWS, aws: {instanceType: m5.xlarge, rootVolume: {size: 120, type: gp3}}}
      replicas: 3
      management: {upgradeType: Replace}
      config: [{name: machine}, {name: kubelet}, {name: runtime}, {name: mirrors}]
    status:
      version: 4.21.5
      conditions:
      - {type: ValidPlatformImage, status: "True", reason: AsExpected, message: Bootstrap AMI is "ami-021", lastTransitionTime: "2026-03-01T10:00:00Z"}
  cluster:
    apiVersion: hypershift.openshift.io/v1beta1
    kind: HostedCluster
    metadata: {name: dev, namespace: clusters}
    spec:
      infraID: dev-x1
      release: {image: "quay.io/ocp:4.21.5-x86_64"}
      platform: {type: AWS, aws: {region: eu-west-1}}
      pullSecret: {name: pull}
      sshKey: {name: ssh}
      services: []
  pull: {apiVersion: v1, kind: Secret, metadata: {name: pull, namespace: clusters}, data: {.dockerconfigjson: YQ==}}
  ssh: {apiVersion: v1, kind: Secret, metadata: {name: ssh, namespace: clusters}, data: {id_rsa.pub: YQ==}}
  ca: {apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: clusters}, data: {ca-bundle.crt: old}}
  machine:
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: machine, namespace: clusters}
    data:
      config: |
        apiVersion: machineconfiguration.openshift.io/v1
        kind: MachineConfig
        metadata: {name: 50-a}
        spec: {kernelArguments: [nosmt], config: {storage: {files: [{path: /a, mode: 0644, overwrite: yes}]}}}
  kubelet:
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: kubelet, namespace: clusters}
    data:
      config: |
        apiVersion: machineconfiguration.openshift.io/v1
        kind: KubeletConfig
        metadata: {name: k}
        spec: {kubeletConfig: {maxPods: 300, memoryThrottlingFactor: 1.0}}
  runtime:
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: runtime, namespace: clusters}
    data:
      config: |
        apiVersion: machineconfiguration.openshift.io/v1
        kind: ContainerRuntimeConfig
        metadata: {name: r}
        spec: {containerRuntimeConfig: {overlaySize: 8Gi}}
  mirrors:
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: mirrors, namespace: clusters}
    data:
      config: |
        apiVersion: config.openshift.io/v1
        kind: ImageDigestMirrorSet
        metadata: {name: m}
        spec: {imageDigestMirrors: [{mirrors: [a.example.com], source: quay.io}]}
  tuned:
    apiVersion: v1
    kind: ConfigMap
    metadata: {name: tuned, namespace: clusters}
    data:
      tuning: |
        apiVersion: tuned.openshift.io/v1
        kind: Tuned
        metadata: {name: t}
        spec: {profile: [{name: t, data: "[sysctl]\nvm.swappiness=1"}], recommend: [{priority: 20, profile: t}]}

edits:
  - name: "pool: nothing"
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "pool: instanceType"
    after: {pool: {spec: {platform: {aws: {instanceType: m5.2xlarge}}}}}
    expect: {operator: template, newHash: true, effect: Rolls}
  - name: "pool: root volume size"
    after: {pool: {spec: {platform: {aws: {rootVolume: {size: 200}}}}}}
    expect: {operator: template, newHash: true, effect: Rolls}
  - name: "pool: root volume type gp3 (default) removed"
    after: {pool: {spec: {platform: {aws: {rootVolume: {type: null}}}}}}
    expect: {operator: nothing, newHash: true, effect: Nothing}
  - name: "pool: AWS tag"
    after: {pool: {spec: {platform: {aws: {resourceTags: [{key: a, value: b}]}}}}}
    expect: {operator: nothing, newHash: false, effect: Unknown}
  - name: "pool: security group"
    after: {pool: {spec: {platform: {aws: {securityGroups: [{id: sg-1}]}}}}}
    expect: {operator: template, newHash: true, effect: Rolls}
  - name: "pool: ami pinned to the one in use"
    after: {pool: {spec: {platform: {aws: {ami: ami-021}}}}}
    expect: {operator: nothing, newHash: true, effect: Nothing}
  - name: "pool: imageType Linux (default) spelled out"
    after: {pool: {spec: {platform: {aws: {imageType: Linux}}}}}
    expect: {operator: nothing, newHash: true, effect: Nothing}
  - name: "pool: nodeLabels"
    after: {pool: {spec: {nodeLabels: {a: b}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "pool: taints"
    after: {pool: {spec: {taints: [{key: a, effect: NoSchedule}]}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "pool: drain timeout, autoRepair, maxSurge"
    after: {pool: {spec: {nodeDrainTimeout: 5m, management: {autoRepair: true, replace: {strategy: RollingUpdate, rollingUpdate: {maxSurge: 2}}}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "pool: older patch release"
    after: {pool: {spec: {release: {image: "quay.io/ocp:4.21.4-x86_64"}}}}
    expect: {operator: userdata+version, newHash: true, effect: Rolls}
  - name: "pool: release newer than control plane"
    after: {pool: {spec: {release: {image: "quay.io/ocp:4.22.1-x86_64"}}}}
    expect: {operator: objection, newHash: true, effect: Refused}
  - name: "pool: same release by digest"
    after: {pool: {spec: {release: {image: "quay.io/ocp@sha256:1111111111111111111111111111111111111111111111111111111111111111"}}}}
    expect: {operator: nothing, newHash: true, effect: Unknown}
  - name: "pool: same release from a mirror"
    after: {pool: {spec: {release: {image: "mirror.example.com/ocp:4.21.5-x86_64"}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "pool: IMDS tokens required"
    after: {pool: {metadata: {annotations: {hypershift.openshift.io/ec2-instance-metadata-http-tokens: required}}}}
    expect: {operator: template, newHash: true, effect: Rolls}
  - name: "pool: IMDS tokens optional (default)"
    after: {pool: {metadata: {annotations: {hypershift.openshift.io/ec2-instance-metadata-http-tokens: optional}}}}
    expect: {operator: nothing, newHash: true, effect: Nothing}
  - name: "pool: ConfigMap renamed"
    after: {machine: {metadata: {name: other}}, pool: {spec: {config: [{name: other}, {name: kubelet}, {name: runtime}, {name: mirrors}]}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "pool: equal manifest twice"
    after: {pool: {spec: {config: [{name: machine}, {name: machine}, {name: kubelet}, {name: runtime}, {name: mirrors}]}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "pool: Tuned sysctl"
    after: {pool: {spec: {tuningConfig: [{name: tuned}]}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "InPlace pool: instanceType"
    both: {pool: {spec: {management: {upgradeType: InPlace}}}}
    after: {pool: {spec: {platform: {aws: {instanceType: m5.2xlarge}}}}}
    expect: {operator: template, newHash: false, effect: Nothing}
  - name: "InPlace pool: kernel argument"
    both: {pool: {spec: {management: {upgradeType: InPlace}}}}
    text: [machine, "nosmt", "quiet"]
    expect: {operator: userdata, newHash: true, effect: InPlace}
  - name: "MachineConfig: kernel argument"
    text: [machine, "nosmt", "quiet"]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "MachineConfig: comment"
    text: [machine, "spec:", "# note\nspec:"]
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "MachineConfig: comment above leading ---"
    text: [machine, "apiVersion", "# note\n---\napiVersion"]
    expect: {operator: objection, newHash: true, effect: Error}
  - name: "MachineConfig: renamed"
    text: [machine, "50-a", "51-a"]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "MachineConfig: fips false spelled out"
    text: [machine, "spec: {", "spec: {fips: false, "]
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "MachineConfig: extensions []"
    text: [machine, "spec: {", "spec: {extensions: [], "]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "KubeletConfig: maxPods"
    text: [kubelet, "300", "250"]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "KubeletConfig: autoSizingReserved false spelled out"
    text: [kubelet, "spec: {", "spec: {autoSizingReserved: false, "]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "KubeletConfig: logLevel 0"
    text: [kubelet, "spec: {", "spec: {logLevel: 0, "]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "ContainerRuntimeConfig: 8Gi as 8192Mi"
    text: [runtime, "8Gi", "8192Mi"]
    expect: {operator: nothing, newHash: true, effect: Nothing}
  - name: "mirror set: comment"
    text: [mirrors, "spec:", "# note\nspec:"]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "mirror set: leading ---"
    text: [mirrors, "apiVersion", "---\napiVersion"]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "mirror set: blank line at end"
    text: [mirrors, "]}\n", "]}\n\n"]
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "mirror set: final newline removed"
    text: [mirrors, "]}\n", "]}"]
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: pull secret content"
    after: {pull: {data: {.dockerconfigjson: Yg==}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: pull secret name"
    after: {cluster: {spec: {pullSecret: {name: other}}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "cluster: trust bundle added"
    after: {cluster: {spec: {additionalTrustBundle: {name: ca}}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "cluster: trust bundle content"
    both: {cluster: {spec: {additionalTrustBundle: {name: ca}}}}
    text: [ca, "old", "new"]
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: AWS tag"
    after: {cluster: {spec: {platform: {aws: {resourceTags: [{key: a, value: b}]}}}}}
    expect: {operator: nothing, newHash: false, effect: Unknown}
  - name: "cluster: audit profile"
    after: {cluster: {spec: {configuration: {apiServer: {audit: {profile: AllRequestBodies}}}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: TLS profile (4.21)"
    after: {cluster: {spec: {configuration: {apiServer: {tlsSecurityProfile: {type: Modern}}}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: allowedCIDRBlocks"
    after: {cluster: {spec: {networking: {apiServer: {allowedCIDRBlocks: [10.0.0.0/8]}}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: empty image and proxy sections"
    after: {cluster: {spec: {configuration: {image: {}, proxy: {}}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: blocked registry"
    after: {cluster: {spec: {configuration: {image: {registrySources: {blockedRegistries: [a.example.com]}}}}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "cluster: imageContentSources"
    after: {cluster: {spec: {imageContentSources: [{source: quay.io, mirrors: [a.example.com]}]}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "cluster: kubeAPIServerDNSName"
    after: {cluster: {spec: {kubeAPIServerDNSName: api.example.com}}}
    expect: {operator: nothing, newHash: false, effect: Unknown}
  - name: "cluster: control plane patch release"
    after: {cluster: {spec: {release: {image: "quay.io/ocp:4.21.6-x86_64"}}}}
    expect: {operator: nothing, newHash: false, effect: Nothing}
  - name: "cluster: proxy"
    after: {cluster: {spec: {configuration: {proxy: {httpsProxy: "http://proxy:3128"}}}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "cluster: control plane release, with proxy"
    both: {cluster: {spec: {configuration: {proxy: {httpsProxy: "http://proxy:3128"}}}}}
    after: {cluster: {spec: {release: {image: "quay.io/ocp:4.21.6-x86_64"}}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "cluster: SSH key content (then a label on the pool)"
    after: {ssh: {data: {id_rsa.pub: Yg==}}}
    expect: {operator: userdata, newHash: true, effect: Rolls}
  - name: "cluster: SSH Secret renamed, same key"
    after: {ssh: {metadata: {name: other}}, cluster: {spec: {sshKey: {name: other}}}}
    expect: {operator: nothing, newHash: true, effect: Nothing}

  # These follow from HyperShift's source.
  - name: another AMI
    after: {pool: {spec: {platform: {aws: {ami: ami-9}}}}}
    expect: {newHash: true, effect: Rolls}
  - name: an AMI, without a status
    both: {pool: {status: null}}
    after: {pool: {spec: {platform: {aws: {ami: ami-021}}}}}
    expect: {newHash: true, effect: Unknown}
  - name: another volume type
    after: {pool: {spec: {platform: {aws: {rootVolume: {type: io1}}}}}}
    expect: {newHash: true, effect: Rolls}
  - name: the default instance profile
    after: {pool: {spec: {platform: {aws: {instanceProfile: dev-x1-worker-profile}}}}}
    expect: {newHash: true, effect: Nothing}
  - name: an older minor version
    after: {pool: {spec: {release: {image: "quay.io/ocp:4.20.1-x86_64"}}}}
    expect: {newHash: true, effect: Refused}
  - name: the control plane catches up
    both: {pool: {spec: {release: {image: "quay.io/ocp:4.22.1-x86_64"}}}}
    after: {cluster: {spec: {release: {image: "quay.io/ocp:4.22.1-x86_64"}}}}
    expect: {newHash: false, effect: Unknown}
  - name: another SSH Secret that is not given
    after: {cluster: {spec: {sshKey: {name: other}}}}
    expect: {newHash: true, effect: Unknown}
  - name: another SSH Secret with another key
    after: {ssh: {data: {id_rsa.pub: Yg==}, metadata: {name: other}}, cluster: {spec: {sshKey: {name: other}}}}
    expect: {newHash: true, effect: Rolls}
  - name: 8Gi as 8192Mi
    both: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8Gi}}}}}}
    after: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8192Mi}}}}}}
    expect: {newHash: true, effect: Nothing}
  - name: 1.5Gi as 1536Mi
    both: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 1.5Gi}}}}}}
    after: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 1536Mi}}}}}}
    expect: {newHash: true, effect: Nothing}
  - name: 8G as 8000000000
    both: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8G}}}}}}
    after: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8000000000}}}}}}
    expect: {newHash: true, effect: Nothing}
  - name: 8Gi as 8589934592
    both: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8Gi}}}}}}
    after: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8589934592}}}}}}
    expect: {newHash: true, effect: Rolls}
  - name: 8Gi as 8193Mi
    both: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8Gi}}}}}}
    after: {pool: {spec: {platform: {type: KubeVirt, aws: null, kubevirt: {compute: {memory: 8193Mi}}}}}}
    expect: {newHash: true, effect: Rolls}
