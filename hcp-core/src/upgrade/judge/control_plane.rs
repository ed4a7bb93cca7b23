//! Rules about a step of the control plane: its size, the limits of the operator, and the settings of the cluster.

use super::subject::version_in;
use super::{Judge, State, downgrade};
use crate::api::AvailabilityPolicy;
use crate::api::annotations::{
    ALLOW_UNSUPPORTED_KUBEVIRT_RHCOS_VARIANTS, CONTROL_PLANE_OPERATOR_IMAGE, IMAGE_OVERRIDES,
    SKIP_RELEASE_IMAGE_VALIDATION,
};
use crate::features::FeatureSet;
use crate::platform::{NetworkType, PlatformType};
use crate::upgrade::rollout::is_same;
use crate::upgrade::{Release, UpgradeRule};
use crate::version::Minor;
use crate::{JsonPath, Severity};

impl Judge<'_> {
    /// Refuses downgrades and skipped minor versions, and warns about prereleases.
    pub(super) fn check_distance(&mut self, state: &State, to: &Release) {
        let from = state.release.version();
        let path = || JsonPath::fields("spec.release.image");
        // 4.23 and 5.0 are the same minor version, but HyperShift does not always know it.
        if to.version() < from || to.version().as_semver().major < from.as_semver().major {
            self.add(Severity::Refusal, path(), downgrade(from.clone(), to.version().clone()));
        } else if let from = self.subject.oldest_part(state, to)
            && to.version().minor() > from.minor().plus(1)
        {
            let to = to.version().clone();
            let next = from.minor().plus(1);
            self.add(Severity::Refusal, path(), UpgradeRule::MinorSkip { from, to, next });
        }
        if to.version().is_prerelease() {
            let rule = UpgradeRule::Prerelease { version: to.version().clone() };
            self.add(Severity::Warning, path(), rule);
        }
    }

    /// Judges whether the operator supports the release.
    pub(super) fn check_operator(&mut self, to: &Release) {
        let Some(operator) = self.subject.cluster.operator else { return };
        let path = || JsonPath::fields("spec.release.image");
        // The operator validates the release of the control plane. An older one than the target must be removed.
        let pinned = self.subject.pinned_version(to);
        let version =
            pinned.filter(|pinned| pinned >= to.version()).unwrap_or_else(|| to.version().clone());
        let platform = &self.subject.object.spec.platform.kind;
        // The annotation lifts the special limit of KubeVirt.
        let any_image =
            self.subject.annotation(ALLOW_UNSUPPORTED_KUBEVIRT_RHCOS_VARIANTS) == Some("true");
        let limits = if any_image { &PlatformType::None } else { platform };
        let newest = operator.newest();
        let oldest = operator.oldest(limits);
        let is_validated = self.subject.annotation(SKIP_RELEASE_IMAGE_VALIDATION).is_none();
        let severity = if is_validated { Severity::Refusal } else { Severity::Warning };
        if version.minor() > newest {
            self.add(severity, path(), UpgradeRule::AboveOperator { version, newest });
        } else if version.minor() < oldest {
            let platform = platform.clone();
            let rule = UpgradeRule::BelowMinimum { version, platform, oldest };
            self.add(severity, path(), rule);
        }
        let documented = matches!(platform, PlatformType::Agent | PlatformType::KubeVirt);
        if newest <= Minor::of_4(15) && !documented {
            let rule = UpgradeRule::UndocumentedPlatform { platform: platform.clone() };
            self.add(Severity::Notice, JsonPath::fields("spec.platform.type"), rule);
        }
    }

    /// Judges settings that override the release, or images of it, or its validation.
    pub(super) fn check_pinned(&mut self, to: &Release, new_minor: bool) {
        if let Some(release) = &self.subject.object.spec.control_plane_release {
            let path = || JsonPath::fields("spec.controlPlaneRelease");
            let version = self.subject.version_of(&release.image, to);
            let is_behind = version.as_ref().is_none_or(|version| version < to.version());
            if is_behind && !is_same(&release.image, to.image()) {
                let rule = UpgradeRule::ControlPlanePinned { image: release.image.clone() };
                self.add(Severity::Refusal, path(), rule);
            }
            let running = self.subject.control_plane().and_then(|version| version.desired.as_ref());
            let running = running.and_then(version_in).max(self.subject.control_plane_ahead());
            if let (Some(from), Some(to)) = (running, version)
                && to < from
            {
                self.add(Severity::Refusal, path(), downgrade(from, to));
            }
        }
        for name in [CONTROL_PLANE_OPERATOR_IMAGE, IMAGE_OVERRIDES] {
            if let Some(value) = self.subject.annotation(name) {
                let path = JsonPath::fields("metadata.annotations").key(name);
                let rule = UpgradeRule::ImagesPinned { images: value.to_owned() };
                let severity = if new_minor { Severity::Refusal } else { Severity::Warning };
                self.add(severity, path, rule);
            }
        }
        if self.subject.annotation(SKIP_RELEASE_IMAGE_VALIDATION).is_some() {
            let path = JsonPath::fields("metadata.annotations").key(SKIP_RELEASE_IMAGE_VALIDATION);
            self.add(Severity::Warning, path, UpgradeRule::ValidationSkipped);
        }
    }

    /// Judges settings that rule out new minor versions.
    pub(super) fn check_new_minor(&mut self) {
        let spec = &self.subject.object.spec;
        let network = spec.networking.as_ref().and_then(|network| network.network_type.as_ref());
        if network == Some(&NetworkType::OpenShiftSdn) {
            let path = JsonPath::fields("spec.networking.networkType");
            self.add(Severity::Refusal, path, UpgradeRule::SdnMinorUpgrade);
        }
        let gate = spec.configuration.as_ref().and_then(|found| found.feature_gate.as_ref());
        let set = gate.and_then(|gate| gate.feature_set.as_ref());
        if let Some(set) = set.filter(|set| FeatureSet::is_final(set)) {
            let path = JsonPath::fields("spec.configuration.featureGate.featureSet");
            self.add(Severity::Refusal, path, UpgradeRule::FeatureSet { set: set.clone() });
        }
    }

    /// Judges the members of etcd, which a new control plane restarts one by one.
    pub(super) fn check_etcd(&mut self) {
        let spec = &self.subject.object.spec;
        if spec.controller_availability_policy == Some(AvailabilityPolicy::SingleReplica)
            || spec.etcd.as_ref().is_some_and(|etcd| etcd.unmanaged.is_some())
        {
            return;
        }
        let (severity, rule) = match self.subject.cluster.etcd_members_down {
            Some(1..) => (Severity::Refusal, UpgradeRule::EtcdMemberDown),
            _ if spec.has_etcd_shards() => (Severity::Warning, UpgradeRule::ShardsUnknown),
            Some(_) => return,
            None => (Severity::Notice, UpgradeRule::EtcdUnknown),
        };
        self.add(severity, JsonPath::fields("spec.etcd"), rule);
    }

    pub(super) fn check_proxy(&mut self) {
        let configuration = self.subject.object.spec.configuration.as_ref();
        let proxy = configuration.and_then(|configuration| configuration.other.get("proxy"));
        if proxy.is_some_and(|proxy| proxy["httpsProxy"].as_str() > Some("")) {
            let path = JsonPath::fields("spec.configuration.proxy");
            self.add(Severity::Notice, path, UpgradeRule::ProxyRollsNodes);
        }
    }
}
