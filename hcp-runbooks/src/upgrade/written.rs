//! Waves as a file or a custom resource has them.

use hcp_core::jiff::SignedDuration;
use hcp_nodepool::rollout::Window;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::core::Selector;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize as _, Serializer};

pub(super) fn read_selector<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Selector>, D::Error> {
    crate::selector::read(from).map(Some)
}

#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
pub(super) fn write_selector<S: Serializer>(
    selector: &Option<Selector>,
    to: S,
) -> Result<S::Ok, S::Error> {
    selector.clone().map(LabelSelector::from).serialize(to)
}

pub(super) fn read_soak<'de, D: Deserializer<'de>>(from: D) -> Result<SignedDuration, D::Error> {
    let soak = hcp_core::parse_duration(&String::deserialize(from)?);
    soak.and_then(|soak| soak.try_into().ok())
        .ok_or_else(|| D::Error::custom("write a duration such as 30m or 48h"))
}

pub(super) fn write_soak<S: Serializer>(soak: &SignedDuration, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(&format_args!("{soak:#}"))
}

/// Refuses a key without a value, which would allow steps at any time.
pub(super) fn read_windows<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Window>, D::Error> {
    Option::<Vec<Window>>::deserialize(from)?
        .filter(|all| all.iter().all(|window| window.length.is_positive()))
        .ok_or_else(|| {
            D::Error::custom(
                "list maintenance windows with a length above 0s, or remove the \
            key to allow upgrades at any time",
            )
        })
}
