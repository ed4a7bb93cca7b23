//! `HyperShift`'s own answers about upgrades, word for word.

use std::cmp::Ordering;

use semver::Version;

use hcp_core::conditions::ConditionStatus;
use hcp_core::platform::{NetworkType, PlatformType};
use hcp_core::version::SkewPolicy;

/// The arguments of [`is_valid_release_version`].
#[derive(Clone, Copy, Debug)]
pub(super) struct ReleaseArguments<'a> {
    /// The version that is asked for.
    pub(super) version: &'a Version,
    /// The running version. `None` during installation, and for a hosted cluster that already runs the image.
    pub(super) current: Option<&'a Version>,
    /// The operator's latest version for a hosted cluster, or the version of the hosted cluster for a node pool.
    pub(super) maximum: &'a Version,
    /// The oldest version that the operator supports on the platform.
    pub(super) minimum: &'a Version,
    /// The operator's latest version, which limits `maximum`.
    pub(super) latest: &'a Version,
    /// The network provider.
    pub(super) network: &'a NetworkType,
    /// The platform.
    pub(super) platform: &'a PlatformType,
}

/// Validates a release like the operator of mid-2026.
///
/// Source: `HyperShift`, `IsValidReleaseVersion`. The limits are printed without `.0` since openshift/hypershift#8519.
///
/// # Errors
///
/// Returns the operator's message.
pub(super) fn is_valid_release_version(arguments: &ReleaseArguments<'_>) -> Result<(), String> {
    let ReleaseArguments { version, current, network, platform, minimum, .. } = *arguments;
    let wanted = normalise(version)?;
    let limit = normalise(arguments.maximum)?;
    let lowest = normalise(minimum)?;
    let latest = normalise(arguments.latest)?;
    let limited = limit.cmp_precedence(&latest).is_gt();
    let (limit, maximum) =
        if limited { (latest, arguments.latest) } else { (limit, arguments.maximum) };
    if wanted.cmp_precedence(&Version::new(4, 8, 0)).is_lt() {
        return Err(before_4_8(version));
    }
    let running = current.map(normalise).transpose()?.map(|running| running.minor);
    check_change(current.zip(running), version, wanted.minor, network)?;
    if current.is_none() {
        check_network(version, wanted.minor, network, platform)?;
    }
    if wanted.minor > limit.minor {
        return Err(above(&trimmed(maximum), version));
    }
    if wanted.minor < lowest.minor {
        return Err(below(&trimmed(minimum), version, platform));
    }
    Ok(())
}

/// Validates a release like the operator 4.15.
///
/// This operator does not know 5.x, and prints its latest version even if a lower maximum is the reason. For a node pool that is being
/// installed, it passes `0.0.0` as the current version.
///
/// Source: `HyperShift`, branch `release-4.15`, `IsValidReleaseVersion`.
///
/// # Errors
///
/// Returns the operator's message.
pub(super) fn is_valid_release_version_4_15(
    arguments: &ReleaseArguments<'_>,
) -> Result<(), String> {
    let ReleaseArguments { version, current, maximum, minimum, network, platform, latest } =
        *arguments;
    if version.cmp_precedence(&Version::new(4, 8, 0)).is_lt() {
        return Err(before_4_8(version));
    }
    check_change(current.map(|current| (current, current.minor)), version, version.minor, network)?;
    if current.is_none() {
        let minor = if version.major > 4 { u64::MAX } else { version.minor };
        check_network(version, minor, network, platform)?;
    }
    let pair = |version: &Version| (version.major, version.minor);
    if pair(version) > pair(maximum) {
        return Err(above(&latest.to_string(), version));
    }
    if pair(version) < pair(minimum) {
        return Err(below(&minimum.to_string(), version, platform));
    }
    Ok(())
}

/// Writes 5.x as 4.(23+x), as the operator does before it compares.
fn normalise(version: &Version) -> Result<Version, String> {
    let mut version = version.clone();
    match version.major {
        4 => {}
        5 => (version.major, version.minor) = (4, version.minor.saturating_add(23)),
        major => return Err(format!("unsupported major version {major}")),
    }
    Ok(version)
}

fn check_change(
    current: Option<(&Version, u64)>,
    version: &Version,
    minor: u64,
    network: &NetworkType,
) -> Result<(), String> {
    let Some((current, running)) = current else { return Ok(()) };
    match running.cmp(&minor) {
        Ordering::Greater => {
            Err(format!("y-stream downgrade from \"{current}\" to \"{version}\" is not supported"))
        }
        Ordering::Less if *network == NetworkType::OpenShiftSdn => Err(format!(
            "y-stream upgrade from \"{current}\" to \"{version}\" is not for OpenShiftSDN"
        )),
        _ => Ok(()),
    }
}

fn check_network(
    version: &Version,
    minor: u64,
    network: &NetworkType,
    platform: &PlatformType,
) -> Result<(), String> {
    match network {
        NetworkType::OpenShiftSdn if minor > 10 && *platform != PlatformType::PowerVs => {
            Err(format!("cannot use OpenShiftSDN with OCP version \"{version}\" > 4.10"))
        }
        NetworkType::OvnKubernetes if minor <= 10 => {
            Err(format!("cannot use OVNKubernetes with OCP version \"{version}\" < 4.11"))
        }
        _ => Ok(()),
    }
}

fn before_4_8(version: &Version) -> String {
    format!("releases before 4.8 are not supported. Attempting to use: \"{version}\"")
}

fn above(maximum: &str, version: &Version) -> String {
    format!("the latest version supported is: \"{maximum}\". Attempting to use: \"{version}\"")
}

fn below(minimum: &str, version: &Version, platform: &PlatformType) -> String {
    format!(
        "the minimum version supported for platform {platform} is: \"{minimum}\". \
         Attempting to use: \"{version}\""
    )
}

fn trimmed(version: &Version) -> String {
    let text = version.to_string();
    text.strip_suffix(".0").unwrap_or(&text).to_owned()
}

/// The arguments of [`is_upgrading`].
#[derive(Clone, Copy, Debug)]
pub(super) struct UpgradingArguments<'a> {
    /// The image of `spec.controlPlaneRelease`, or else of `spec.release`.
    pub(super) image: &'a str,
    /// The version of that image.
    pub(super) version: &'a str,
    /// Image and version of `status.version.desired`.
    pub(super) desired: Option<(&'a str, &'a str)>,
    /// Status, reason and message of the condition `ClusterVersionUpgradeable`.
    pub(super) upgradeable: Option<(ConditionStatus, &'a str, &'a str)>,
    /// The annotation `force-upgrade-to`.
    pub(super) force_upgrade_to: Option<&'a str>,
    /// `true` if `spec.controlPlaneRelease` is set.
    pub(super) control_plane_release: bool,
}

/// Returns `None` if the operator sees no upgrade, or else the message that the operator puts into the condition `Progressing`.
///
/// The end of a message about an invalid version comes from this crate's parser and differs from Go's.
///
/// Source: `HyperShift`, `isUpgrading` in `hostedcluster_controller.go`.
///
/// # Errors
///
/// Returns the operator's message. The operator then stops to reconcile the cluster, and only logs the message.
pub(super) fn is_upgrading(
    arguments: &UpgradingArguments<'_>,
) -> Result<Option<&'static str>, String> {
    let changed = arguments.desired.filter(|(image, _)| *image != arguments.image);
    let Some((_, desired)) = changed else { return Ok(None) };
    let Some((status, reason, message)) = arguments.upgradeable else { return Ok(Some("")) };
    if status == ConditionStatus::True {
        return Ok(Some(""));
    }
    if let Some(annotation) = arguments.force_upgrade_to {
        if annotation != arguments.image {
            return Err("force upgrade annotation is present but does not match desired release \
                        image"
                .to_owned());
        }
        return Ok(Some("upgrade is forced by annotation"));
    }
    if arguments.control_plane_release {
        return Ok(Some("upgrade is forced by ControlPlaneRelease being set"));
    }
    let running = Version::parse(desired).map_err(|error| {
        format!(
            "cluster is ClusterVersionUpgradeable={status} ({reason}: {message}), and failed to \
             parse the current target {desired} as a Semantic Version: {error}"
        )
    })?;
    let target = Version::parse(arguments.version)
        .map_err(|error| format!("failed to parse release image version: {error}"))?;
    if (running.major, running.minor) == (target.major, target.minor) {
        return Ok(Some(""));
    }
    Err("cluster version is not upgradeable".to_owned())
}

/// Compares a node pool with its hosted cluster, like the operator that has this policy.
///
/// [`SkewPolicy::Kubernetes`] stands for operators before 4.19, which check nothing. Operators 4.21 and 4.22 refuse different major versions
/// with a message that is not modelled here.
///
/// Source: `HyperShift`, `ValidateVersionSkew`, and for 4.19 and 4.20 `cmd/nodepool/core/create.go`.
///
/// # Errors
///
/// Returns the operator's message.
pub(super) fn validate_version_skew(
    policy: SkewPolicy,
    hosted_cluster: &Version,
    node_pool: &Version,
) -> Result<(), String> {
    let (cluster, pool) = match policy {
        SkewPolicy::Kubernetes => return Ok(()),
        SkewPolicy::OddEven => (hosted_cluster.clone(), node_pool.clone()),
        SkewPolicy::NMinus3 => (normalise(hosted_cluster)?, normalise(node_pool)?),
        _ => unreachable!("no operator has the policy {policy:?}"),
    };
    if pool.cmp_precedence(&cluster).is_gt() {
        return Err(format!(
            "NodePool version {node_pool} cannot be higher than the HostedCluster version \
             {hosted_cluster}"
        ));
    }
    let minor = |version: &Version| format!("{}.{}", version.major, version.minor);
    let (own, its) = (minor(node_pool), minor(hosted_cluster));
    if policy == SkewPolicy::OddEven {
        let allowed = if cluster.minor % 2 == 1 { 1 } else { 2 };
        let behind = cluster.minor.wrapping_sub(pool.minor).cast_signed();
        return if behind > allowed {
            Err(format!(
                "NodePool minor version {own} is not compatible with the HostedCluster minor \
                 version {its} (max allowed difference: {allowed})"
            ))
        } else {
            Ok(())
        };
    }
    let minimum = cluster.minor.saturating_sub(3);
    if pool.minor < minimum {
        let minimum = match minimum.checked_sub(23) {
            Some(minor) => format!("5.{minor}"),
            None => format!("4.{minimum}"),
        };
        return Err(format!(
            "NodePool minor version {own} is less than {minimum}, which is the minimum NodePool \
             version compatible with the {its} HostedCluster"
        ));
    }
    Ok(())
}
