//! Finds the claims of members that a smaller `replicas` has left behind. A restore does not reach their data.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt as _;

use super::cancel::USUAL_ORDINALS;
use super::guard::Forecast;
use super::obstacle::Obstacle;
use super::place::SetPlace;
use super::view::{SetView, volume_of};
use super::{SetRestore, SetRestoreError};
use crate::quorum::quorum_size;

impl SetRestore {
    /// Returns an obstacle if the spare claims could give the old cluster a quorum when the set grows again.
    pub(super) async fn spare_claims(&self, view: &SetView) -> Result<Forecast, SetRestoreError> {
        let mut forecast = Forecast::default();
        let Some(template) = self.layout(&self.set)?.claim() else { return Ok(forecast) };
        let place = SetPlace::of(&self.etcd);
        let mut claims = Vec::new();
        let mut volumes = Vec::new();
        let mut were_members = false;
        let present = view.members.iter().map(|member| member.name.as_str());
        let saved = self.source.snapshot.members.iter().map(|member| member.name.as_str());
        for ordinal in ordinals_near(place.name, present.chain(saved)) {
            let pod = format!("{}-{ordinal}", place.name);
            let name = format!("{}-{pod}", template.name_any());
            if view.members.iter().all(|member| member.name != pod)
                && let Some(claim) = place.get::<PersistentVolumeClaim>(&name).await?
                && claim.metadata.deletion_timestamp.is_none()
                && let Some(volume) = volume_of(&claim)
            {
                were_members |=
                    self.source.snapshot.members.iter().any(|member| member.name == pod);
                volumes.push(volume.to_owned());
                claims.push(name);
            }
        }
        if claims.len() >= quorum_size(view.members.len() + claims.len()) {
            // Members that the backup does not list may have been removed properly.
            forecast.add(Obstacle::SpareClaims { claims, volumes }, were_members);
        }
        Ok(forecast)
    }
}

/// Returns the usual ordinals, and the ordinals around each known member. A set can begin with any ordinal.
fn ordinals_near<'a>(set: &str, members: impl Iterator<Item = &'a str>) -> BTreeSet<u32> {
    let reach = u32::from(USUAL_ORDINALS.end);
    let known = members.filter_map(|name| name.strip_prefix(set)?.strip_prefix('-')?.parse().ok());
    let around = |ordinal: u32| ordinal.saturating_sub(reach)..ordinal.saturating_add(reach);
    known.chain([0]).flat_map(around).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn claims_are_searched_around_each_member() {
        let ordinals = super::ordinals_near("kv", ["kv-100", "kv-b-500", "other"].into_iter());
        assert!([0, 9, 98, 102].iter().all(|ordinal| ordinals.contains(ordinal)), "{ordinals:?}");
        assert!(!ordinals.contains(&500));
    }
}
