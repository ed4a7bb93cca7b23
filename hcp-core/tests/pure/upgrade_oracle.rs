//! Compares the checks of this crate with the answers of `HyperShift`.
#![cfg(all(feature = "api", feature = "yaml"))]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod hypershift;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use hcp_core::api::HostedCluster;
use hcp_core::api::read::{ApiObject, from_yaml};
use hcp_core::conditions::{Condition, ConditionStatus};
use hcp_core::platform::{NetworkType, PlatformType};
use hcp_core::upgrade::{Fleet, Release, UpgradePolicy};
use hcp_core::version::{Minor, ReleaseVersion, SkewPolicy};
use hcp_core::{Operator, Rule as _, Severity};
use proptest::prelude::*;
use semver::Version;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use self::hypershift::{
    ReleaseArguments, UpgradingArguments, is_upgrading, is_valid_release_version,
    is_valid_release_version_4_15,
};

/// The healthy cluster of the sample.
static HEALTHY: LazyLock<Box<HostedCluster>> = LazyLock::new(|| {
    let objects = from_yaml(include_str!("../../../examples/data/preflight.yaml"));
    let mut clusters = objects.into_iter().filter_map(|object| match object {
        Ok(ApiObject::HostedCluster(cluster)) => Some(cluster),
        _ => None,
    });
    clusters.next().unwrap()
});

fn cases<T: DeserializeOwned>(text: &str) -> Vec<T> {
    serde_saphyr::from_str(text).unwrap()
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ReleaseCase {
    name: String,
    #[serde(rename = "from")]
    _from: Option<String>,
    target: Version,
    current: Option<Version>,
    hosted_cluster: Option<Version>,
    latest: Option<Version>,
    maximum: Option<Version>,
    minimum: Option<Version>,
    #[serde(default)]
    network: String,
    platform: Option<String>,
    upstream: Option<String>,
    upstream_4_15: Option<String>,
}

#[test]
fn releases_get_the_answers_of_hypershift() {
    let cases: Vec<ReleaseCase> = cases(include_str!("../data/version/release.yaml"));
    assert!(cases.len() > 20);
    for case in cases {
        let latest = case.latest.unwrap_or(Version::new(5, 1, 0));
        let arguments = ReleaseArguments {
            version: &case.target,
            current: case.current.as_ref(),
            maximum: case.hosted_cluster.as_ref().or(case.maximum.as_ref()).unwrap_or(&latest),
            minimum: &case.minimum.unwrap_or(Version::new(4, 14, 0)),
            latest: &latest,
            network: &case.network.as_str().into(),
            platform: &case.platform.as_deref().unwrap_or("AWS").into(),
        };
        assert_eq!(is_valid_release_version(&arguments).err(), case.upstream, "{}", case.name);
        if let Some(expected) = case.upstream_4_15 {
            let answer = is_valid_release_version_4_15(&arguments).err().unwrap_or_default();
            assert_eq!(answer, expected, "{}: 4.15", case.name);
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GateCase {
    name: String,
    #[serde(rename = "from")]
    _from: Option<String>,
    running: Option<String>,
    running_image: Option<String>,
    target: Version,
    image: Option<String>,
    upgradeable: Option<ConditionStatus>,
    force: Option<String>,
    #[serde(default)]
    control_plane_release: bool,
    upstream: String,
}

#[test]
fn upgrades_get_the_answers_of_hypershift() {
    let cases: Vec<GateCase> = cases(include_str!("../data/version/gate.yaml"));
    assert!(cases.len() > 15);
    for case in cases {
        let running = case.running.clone().unwrap_or_default();
        let running_image = case.running_image.unwrap_or_else(|| format!("image-{running}"));
        let answer = is_upgrading(&UpgradingArguments {
            image: &case.image.unwrap_or_else(|| format!("image-{}", case.target)),
            version: &case.target.to_string(),
            desired: case.running.is_some().then_some((&*running_image, &*running)),
            upgradeable: case.upgradeable.map(|status| (status, "", "")),
            force_upgrade_to: case.force.as_deref(),
            control_plane_release: case.control_plane_release,
        });
        let answer = match answer {
            Err(message) => format!("error: {message}"),
            Ok(None) => "not upgrading".to_owned(),
            Ok(Some("")) => "upgrading".to_owned(),
            Ok(Some(message)) => format!("upgrading: {message}"),
        };
        assert_eq!(answer, case.upstream, "{}", case.name);
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct SkewCase {
    #[serde(rename = "from")]
    _from: Option<String>,
    policy: String,
    cluster: Version,
    pool: Version,
    upstream: Option<String>,
}

const POLICIES: [SkewPolicy; 3] =
    [SkewPolicy::Kubernetes, SkewPolicy::OddEven, SkewPolicy::NMinus3];

#[test]
fn node_pools_get_the_answers_of_hypershift() {
    let cases: Vec<SkewCase> = cases(include_str!("../data/version/skew.yaml"));
    assert!(cases.len() > 30);
    for case in cases {
        let policy = POLICIES.into_iter().find(|policy| format!("{policy:?}") == case.policy);
        let answer = hypershift::validate_version_skew(policy.unwrap(), &case.cluster, &case.pool);
        assert_eq!(answer.err(), case.upstream, "{case:?}");
    }
}

/// The rules that stand for messages of `IsValidReleaseVersion` and `isUpgrading`.
const RULES: [(&str, &str); 7] = [
    ("y-stream downgrade", "minor-downgrade"),
    ("is not for OpenShiftSDN", "sdn-minor-upgrade"),
    ("the latest version supported", "above-operator"),
    ("the minimum version supported", "below-minimum"),
    ("releases before 4.8", "below-minimum"),
    ("does not match desired release image", "stale-force-annotation"),
    ("cluster version is not upgradeable", "not-upgradeable"),
];

fn version() -> impl Strategy<Value = ReleaseVersion> {
    let prerelease = prop_oneof![4 => Just(""), 1 => Just("-rc.2")];
    (7_u16..26, 0_u8..3, prerelease, any::<bool>()).prop_map(|(minor, patch, prerelease, new)| {
        let minor = "4.0".parse::<Minor>().unwrap().plus(minor).to_string();
        // The two names of one minor version.
        let minor = if minor == "5.0" && !new { "4.23" } else { &minor };
        format!("{minor}.{patch}{prerelease}").parse().unwrap()
    })
}

fn status() -> impl Strategy<Value = Option<ConditionStatus>> {
    use ConditionStatus::{False, True, Unknown};
    prop::sample::select(vec![None, Some(True), Some(False), Some(Unknown)])
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, failure_persistence: None, ..ProptestConfig::default() })]

    /// A check refuses exactly what `HyperShift` refuses, as far as the rules of `HyperShift` go.
    #[test]
    fn checks_agree_with_hypershift(
        current in version(), target in version(), newest in 14_u16..25, width in 0_u16..7,
        sdn: bool, platform in prop::sample::select(PlatformType::KNOWN), upgradeable in status(), force in 0_u8..3,
    ) {
        let mut cluster = HEALTHY.clone();
        let image = |version: &ReleaseVersion| format!("quay.io/ocp/release:{version}-x86_64");
        let network = if sdn { NetworkType::OpenShiftSdn } else { NetworkType::OvnKubernetes };
        let platform = PlatformType::from(platform);
        cluster.spec.release.image = image(&current);
        cluster.spec.platform.kind = platform.clone();
        cluster.spec.networking.as_mut().unwrap().network_type = Some(network.clone());
        let status = cluster.status.as_mut().unwrap();
        let reported = status.version.as_mut().unwrap();
        let desired = reported.desired.as_mut().unwrap();
        (desired.version, desired.image) = (Some(current.to_string()), Some(image(&current)));
        reported.history.as_mut().unwrap()[0].version = Some(current.to_string());
        let conditions = status.conditions.as_mut().unwrap();
        let (upgradeable_kind, accepted) = ("ClusterVersionUpgradeable", "ClusterVersionReleaseAccepted");
        conditions.retain(|condition| ![upgradeable_kind, accepted].contains(&&*condition.kind));
        conditions.push(Condition::new(accepted, ConditionStatus::True));
        conditions.extend(upgradeable.map(|status| Condition::new(upgradeable_kind, status)));
        let force = match force { 0 => None, 1 => Some(image(&target)), _ => Some("quay.io/old".to_owned()) };
        let annotation = force.clone().map(|image| ("hypershift.openshift.io/force-upgrade-to".to_owned(), image));
        cluster.metadata.annotations = Some(annotation.into_iter().collect());

        let newest = "4.0".parse::<Minor>().unwrap().plus(newest);
        let versions: Vec<_> = (0..=width).map(|back| newest.minus(back).to_string()).collect();
        let data = serde_json::json!({ "versions": versions }).to_string();
        let operator = Operator::from_config_map(&BTreeMap::from([("supported-versions".to_owned(), data)])).unwrap();
        let mut fleet = Fleet::from_objects([Ok(ApiObject::HostedCluster(cluster))]);
        (fleet.operator, fleet.complete) = (Some(operator), true);
        let release = Release::new(&target.to_string(), &image(&target)).unwrap();
        let check = fleet.clusters().next().unwrap().check_upgrade(&release, &UpgradePolicy::default(), "2026-03-01T12:00:00Z".parse().unwrap());
        let refused: Vec<_> = check.findings().iter().filter(|finding| finding.severity == Severity::Refusal).map(|finding| finding.rule.id()).collect();

        let semver = |minor: Minor| format!("{minor}.0").parse::<Version>().unwrap();
        let (latest, minimum) = (semver(newest), semver(operator.oldest(&platform)));
        let valid = is_valid_release_version(&ReleaseArguments {
            version: target.as_semver(), current: Some(current.as_semver()), maximum: &latest, minimum: &minimum, latest: &latest,
            network: &network, platform: &platform,
        });
        let passes = is_upgrading(&UpgradingArguments {
            image: release.image(), version: &target.to_string(), desired: Some((&image(&current), &current.to_string())),
            upgradeable: upgradeable.map(|status| (status, "", "")), force_upgrade_to: force.as_deref(), control_plane_release: false,
        });
        for (rules, answer) in [(&RULES[..5], valid.err()), (&RULES[5..], passes.err())] {
            match answer {
                Some(message) => {
                    let (_, rule) = rules.iter().find(|(text, _)| message.contains(text)).unwrap();
                    let is_downgrade = target < current && !check.is_allowed();
                    prop_assert!(refused.contains(rule) || is_downgrade, "{message}\n{check}");
                }
                // HyperShift does not check an unchanged image, and we report downgrades separately.
                None if target > current => {
                    prop_assert!(!rules.iter().any(|(_, rule)| refused.contains(rule)), "{check}");
                }
                None => {}
            }
        }
    }

    #[test]
    fn node_pools_agree_with_hypershift(cluster in version(), pool in version(), policy in 1_usize..3) {
        let policy = POLICIES[policy];
        let answer = hypershift::validate_version_skew(policy, cluster.as_semver(), pool.as_semver());
        // The operators 4.19 and 4.20 do not know 5.x.
        prop_assume!(policy != SkewPolicy::OddEven || cluster.as_semver().major == pool.as_semver().major);
        prop_assume!(policy != SkewPolicy::OddEven || cluster.as_semver().major == 4);
        let ours = pool <= cluster && policy.allows(cluster.minor(), pool.minor());
        prop_assert_eq!(answer.is_ok(), ours, "{:?} {} {}: {:?}", policy, cluster, pool, answer);
    }
}
