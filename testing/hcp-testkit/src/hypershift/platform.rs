//! [`Platform`]: the kind of machines of a bed, and what its management clusters need for them.

/// The platform of the hosted cluster.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    /// Three members and routes. The pool `workers` replaces its two nodes, and `inplace` has one.
    Aws,
    /// Three members and node ports. The pool `workers` has two of the three hosts in the namespace `hosts`.
    Agent,
    /// One member, and addresses without names. The two virtual machines run on the management cluster.
    KubeVirt,
    /// One member, and addresses with names. The two virtual machines run on a third cluster.
    KubeVirtExternal,
}

/// The API version, the kind and the scope of a CRD that accepts every field.
pub(super) type OpenKind = (&'static str, &'static str, &'static str);

pub(super) const ASSISTED: &str = "agent-install.openshift.io/v1beta1";
pub(super) const HIVE: &str = "hive.openshift.io/v1";
pub(super) const METAL: &str = "metal3.io/v1alpha1";
pub(super) const KUBEVIRT: &str = "kubevirt.io/v1";
pub(super) const CDI: &str = "cdi.kubevirt.io/v1beta1";

impl Platform {
    /// Returns the platform as HyperShift names it.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Aws => "AWS",
            Self::Agent => "Agent",
            Self::KubeVirt | Self::KubeVirtExternal => "KubeVirt",
        }
    }

    /// Returns the name of the provider's program, which is also that of the folder with its CRDs.
    pub(super) fn provider(self) -> String {
        format!("cluster-api-provider-{}", self.name().to_lowercase())
    }

    /// Returns the version of the provider's objects.
    pub(super) const fn contract(self) -> &'static str {
        match self {
            Self::Aws => "v1beta2",
            Self::Agent => "v1beta1",
            Self::KubeVirt | Self::KubeVirtExternal => "v1alpha1",
        }
    }

    /// Returns the manifests of the hosted cluster.
    pub(super) fn manifests(self) -> String {
        let own = match self {
            Self::Aws => include_str!("clusters/aws.yaml"),
            Self::Agent => include_str!("clusters/agent.yaml"),
            Self::KubeVirt => include_str!("clusters/kubevirt.yaml"),
            Self::KubeVirtExternal => include_str!("clusters/kubevirt-external.yaml"),
        };
        // The first file ends inside the annotations of the `HostedCluster`.
        [include_str!("clusters/common.yaml"), own].concat()
    }

    /// Returns the kinds of the played services.
    pub(super) const fn open_kinds(self) -> &'static [OpenKind] {
        match self {
            Self::Aws => &[],
            Self::Agent => &[
                (ASSISTED, "Agent", "Namespaced"),
                (ASSISTED, "InfraEnv", "Namespaced"),
                (ASSISTED, "NMStateConfig", "Namespaced"),
                (HIVE, "ClusterDeployment", "Namespaced"),
                ("extensions.hive.openshift.io/v1beta1", "AgentClusterInstall", "Namespaced"),
                (METAL, "BareMetalHost", "Namespaced"),
            ],
            Self::KubeVirt | Self::KubeVirtExternal => &[
                (KUBEVIRT, "VirtualMachine", "Namespaced"),
                (KUBEVIRT, "VirtualMachineInstance", "Namespaced"),
                (CDI, "DataVolume", "Namespaced"),
                ("config.openshift.io/v1", "Infrastructure", "Cluster"),
            ],
        }
    }
}
