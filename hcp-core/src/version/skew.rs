//! The allowed distance between a node pool and its control plane.

use super::minor::Minor;

/// The number of minor versions that a node pool may be behind its control plane.
///
/// `HyperShift` reports a violation in the condition `SupportedVersionSkew` and continues. Only its command line refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum SkewPolicy {
    /// The Kubernetes policy for kubelets: 3 minor versions, or 2 for pools before 4.12.
    ///
    /// `HyperShift` operators before 4.19 check nothing, and the documentation refers to this policy.
    Kubernetes,
    /// 2 minor versions behind an even minor version, 1 behind an odd one. `HyperShift` operators 4.19 and 4.20.
    OddEven,
    /// 3 minor versions. `HyperShift` operators from 4.21.
    NMinus3,
}

impl SkewPolicy {
    /// Returns `true` if a node pool may be at `pool` while its control plane is at `cluster`.
    ///
    /// Source: `HyperShift`, `ValidateVersionSkew`; Kubernetes, version skew policy.
    ///
    /// ```
    /// use hcp_core::version::SkewPolicy;
    ///
    /// assert!(SkewPolicy::NMinus3.allows("4.18".parse()?, "4.15".parse()?));
    /// assert!(!SkewPolicy::OddEven.allows("4.19".parse()?, "4.17".parse()?));
    /// # Ok::<(), hcp_core::version::VersionError>(())
    /// ```
    #[must_use]
    pub fn allows(self, cluster: Minor, pool: Minor) -> bool {
        (self.oldest(cluster)..=cluster).contains(&pool)
    }

    /// Returns the oldest version that a node pool may have while its control plane is at `cluster`.
    pub(crate) fn oldest(self, cluster: Minor) -> Minor {
        match self {
            Self::Kubernetes => Minor::of_kubernetes(oldest_kubelet(cluster.kubernetes())),
            Self::NMinus3 => cluster.minus(3),
            Self::OddEven => cluster.minus(2 - cluster.number() % 2),
        }
    }
}

/// Returns the oldest minor version of a kubelet under an API server of this minor version.
pub(super) fn oldest_kubelet(api_server: u32) -> u32 {
    // Kubelets before 1.25 may be only 2 minor versions behind.
    api_server.saturating_sub(3).max(api_server.saturating_sub(2).min(25))
}
