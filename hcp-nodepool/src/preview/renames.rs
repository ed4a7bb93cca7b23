//! Fields whose new value may be another name for the same thing. HyperShift hashes the thing, and not the name.

use hcp_core::JsonPath;
use hcp_core::api::NodePool;

use super::effect::{Change, Effect};
use super::releases::Releases;
use crate::config::{Object, Reach, State};
use crate::node_inputs::to_json;

pub(super) const RELEASE: &str = "spec.release.image";

/// A field that differs, but does not prove a rollout.
pub(super) struct Rename {
    kind: &'static str,
    pub(super) path: &'static str,
    pub(super) reach: Reach,
    /// The reason why nodes may roll, or `None` if the name has no effect.
    pub(super) doubt: Option<&'static str>,
}

type Side<'a> = (&'a State<'a>, &'a NodePool);

impl Rename {
    /// Takes the field out of the comparison, and returns the doubt about it.
    pub(super) fn take_from<'a>(
        &self,
        objects: impl Iterator<Item = &'a mut Object>,
    ) -> Option<Change> {
        let mut place = None;
        for object in objects.filter(|object| object.key == self.kind) {
            object.remove(&format!("/{}", self.path.replace('.', "/")));
            place = Some(object.place.clone());
        }
        let (what, path) = (format!("{} changed", self.path), JsonPath::fields(self.path));
        Some(Change { effect: Effect::Unknown, what, object: place?, path, why: Some(self.doubt?) })
    }
}

pub(super) fn find(releases: &Releases<'_>, old: Side<'_>, new: Side<'_>) -> Vec<Rename> {
    [
        release(releases, old.1, new.1),
        ami(old.1, new.1),
        instance_profile(old, new.1),
        ssh_secret(old, new),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// One pool names its release by a tag, and the other by a digest.
fn release(releases: &Releases<'_>, old: &NodePool, new: &NodePool) -> Option<Rename> {
    let (old, new) = (&old.spec.release.image, &new.spec.release.image);
    if old.contains('@') == new.contains('@') {
        return None;
    }
    let doubt = match releases.of(old).zip(releases.of(new)) {
        Some((old, new)) if old != new => return None,
        Some(_) => None,
        None => Some(
            "one image is given by tag and the other by digest; nodes roll unless both \
            are the same release, which you can check in the registry",
        ),
    };
    Some(Rename { kind: "NodePool", path: RELEASE, reach: Reach::Config, doubt })
}

/// One pool names its AMI, and the other takes that of its release.
fn ami(old: &NodePool, new: &NodePool) -> Option<Rename> {
    let unknown = Some(
        "the pool switches between an explicit AMI and the release's default AMI, \
        which this preview does not know; machines change only if the two differ",
    );
    let doubt = match (aws(old, "ami"), aws(new, "ami")) {
        (None, Some(pinned)) => match reported_ami(old) {
            Some(used) if used != pinned => return None,
            Some(_) => None,
            None => unknown,
        },
        (Some(_), None) => unknown,
        _ => return None,
    };
    Some(Rename { kind: "NodePool", path: "spec.platform.aws.ami", reach: Reach::Machine, doubt })
}

/// Source: HyperShift, the condition `ValidPlatformImage`.
fn reported_ami(pool: &NodePool) -> Option<String> {
    to_json(&pool.status)["conditions"].as_array()?.iter().find_map(|condition| {
        Some(
            condition["message"]
                .as_str()?
                .strip_prefix("Bootstrap AMI is ")?
                .trim_matches('"')
                .to_owned(),
        )
    })
}

/// One pool names the instance profile that the other gets by default.
fn instance_profile((state, old): Side<'_>, new: &NodePool) -> Option<Rename> {
    let named = aws(old, "instanceProfile").xor(aws(new, "instanceProfile"))?;
    let is_default = to_json(&state.cluster_of(old)?.spec)["infraID"]
        == named.strip_suffix("-worker-profile")?;
    is_default.then_some(Rename {
        kind: "NodePool",
        path: "spec.platform.aws.instanceProfile",
        reach: Reach::Machine,
        doubt: None,
    })
}

/// The SSH key is in another Secret. If both Secrets are given, their keys are compared instead.
fn ssh_secret(old: Side<'_>, new: Side<'_>) -> Option<Rename> {
    let name = |(state, pool): Side<'_>| {
        Some(state.cluster_of(pool)?.spec.ssh_key.as_ref()?.name().to_owned())
            .filter(|name| !name.is_empty())
    };
    let has_key = |(state, pool): Side<'_>| state.ssh_key(pool).is_some();
    let doubt = (!has_key(old) || !has_key(new)).then_some(
        "nodes change only if the SSH key differs; add \
            the old and the new Secret to the input, so that the preview can compare the keys",
    );
    (name(old)? != name(new)?).then_some(Rename {
        kind: "HostedCluster",
        path: "spec.sshKey.name",
        reach: Reach::Config,
        doubt,
    })
}

fn aws(pool: &NodePool, field: &str) -> Option<String> {
    to_json(&pool.spec.platform)["aws"][field]
        .as_str()
        .filter(|text| !text.is_empty())
        .map(str::to_owned)
}
