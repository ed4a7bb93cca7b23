//! The rules of [`check_tuning`](super::check_tuning).

hcp_core::rules! {
    /// A `TuneD` profile that will not do what it was written for.
    pub enum TuningRule {
        /// Another profile for the same nodes comes first.
        Hidden {
            /// The profile that no node gets.
            profile: String,
            /// Its priority.
            priority: u64,
            /// The profile that nodes get.
            by: String,
            /// The priority of that profile. The lowest number wins.
            by_priority: u64,
        } = "profile-hidden",
            "no node gets profile {profile} (priority {priority}), because {by} (priority {by_priority}) comes first",
            "give {profile} a lower priority number than {by}, or remove the `recommend` entry of \
             {profile}";
        /// Two profiles of one hosted cluster have one name and different content.
        SameName {
            /// The name.
            profile: String,
            /// The pool that defines the other profile.
            pool: String,
        } = "profile-same-name",
            "pool {pool} defines another profile with the name {profile}",
            "rename one of the two profiles";
        /// Neither the pool's `Tuned`s nor OpenShift define the profile.
        Undefined {
            /// The name.
            profile: String,
        } = "profile-undefined",
            "profile {profile} is not defined",
            "correct the name, or define the profile in spec.profile";
        /// New nodes lack the label that selects the profile. Pools that update in place keep their labels.
        LabelLost {
            /// The profile.
            profile: String,
            /// The label.
            label: String,
        } = "profile-label-lost",
            "nodes lose profile {profile} in a rollout, because new nodes lack label {label}",
            "add {label} to spec.nodeLabels of the pool";
        /// HyperShift sets no kernel arguments for a profile that is selected by labels.
        ArgumentsIgnored {
            /// The profile.
            profile: String,
        } = "profile-arguments-ignored",
            "HyperShift ignores the kernel arguments of profile {profile}, because the profile is \
             assigned by labels and not to the whole pool",
            "put the nodes that need the profile in a pool of their own, and remove `match` from \
             the profile's `recommend` entry";
        /// A pool may have one `KubeletConfig` or `PerformanceProfile`.
        SeveralKubeletConfigs = "several-kubelet-configs",
            "the pool has more than one KubeletConfig or PerformanceProfile in total, so \
             HyperShift stops all updates of the pool",
            "merge them into one KubeletConfig or PerformanceProfile";
    }
}
