//! Rules about a release image: its architecture, and what the update service says about it.

use super::Judge;
use crate::api::ClusterVersionStatus;
use crate::platform::Architecture;
use crate::upgrade::fleet::payload_architecture;
use crate::upgrade::risk::conditional_updates;
use crate::upgrade::rollout::is_same;
use crate::upgrade::{Release, UpgradeRule};
use crate::version::ReleaseVersion;
use crate::{JsonPath, Severity};

impl Judge<'_> {
    /// Judges what the cluster and its update service know about the image.
    pub(super) fn check_image(&mut self, to: &Release) {
        self.check_architecture(to);
        if let Some(status) = self.subject.version() {
            self.check_image_version(status, to);
        }
    }

    fn check_architecture(&mut self, to: &Release) {
        let Some(image) = Architecture::of_image(to.image()) else { return };
        if let Some(running) =
            payload_architecture(self.subject.object).filter(|running| running != image.as_str())
        {
            let rule = UpgradeRule::ArchitectureChanges { image: image.clone(), running };
            self.add(Severity::Refusal, JsonPath::fields("status.payloadArch"), rule);
        }
        for pool in &self.subject.cluster.node_pools {
            let nodes = pool.spec.arch.clone().unwrap_or(Architecture::Amd64);
            if nodes != image && pool.metadata.deletion_timestamp.is_none() {
                let rule = UpgradeRule::WrongArchitecture { image: image.clone(), nodes };
                let path = JsonPath::fields("spec.arch");
                self.add_to_pool(pool, Severity::Refusal, path, rule);
            }
        }
    }

    /// Refuses an image that the cluster knows under another version.
    fn check_image_version(&mut self, status: &ClusterVersionStatus, to: &Release) {
        let updates = status.available_updates.value().map_or(&[][..], Vec::as_slice);
        // The update service names images by their digests.
        let updates = if to.image().contains('@') { updates } else { &[] };
        let releases = status.desired.iter().chain(updates);
        let releases = releases.map(|release| (release.image(), release.version.as_deref()));
        let history = status.history().iter().map(|entry| (entry.image(), Some(entry.version())));
        let others = conditional_updates(status).map(|update| &update["release"]);
        let others = others
            .filter_map(|release| Some((release["image"].as_str()?, release["version"].as_str())));
        let mut same =
            releases.chain(history).chain(others).filter(|(image, _)| is_same(image, to.image()));
        let found = same.find_map(|(_, version)| version?.parse::<ReleaseVersion>().ok());
        if let Some(found) = found.filter(|found| found != to.version()) {
            let rule = UpgradeRule::WrongImage { image: to.image().to_owned(), found };
            self.add(Severity::Refusal, JsonPath::fields("status.version"), rule);
        }
    }

    /// Judges whether the update service offers the release, as far as the cluster asks about this minor version.
    pub(super) fn check_offered(&mut self, to: &Release, new_minor: bool) {
        let Some(status) = self.subject.version() else { return };
        let available = status.available_updates.value().into_iter().flatten();
        let risky = conditional_updates(status);
        let offered = available
            .filter_map(|release| release.version.as_deref())
            .chain(risky.filter_map(|update| update["release"]["version"].as_str()));
        // Most updates are of another minor version, and parsing takes time.
        let version = to.version().as_semver();
        let minor = format!("{}.{}.", version.major, version.minor);
        let offered = offered.filter(|text| text.starts_with(&minor));
        let offered: Vec<ReleaseVersion> = offered.filter_map(|text| text.parse().ok()).collect();
        if let Some(newest) = offered.iter().max()
            && !offered.contains(to.version())
        {
            let version = to.version().clone();
            let newest = newest.clone();
            let path = JsonPath::fields("status.version.availableUpdates");
            self.add(Severity::Warning, path, UpgradeRule::NotOffered { version, newest });
        } else if let Some(channel) =
            self.subject.object.spec.channel.as_ref().filter(|_| new_minor && offered.is_empty())
            && channel.rsplit('-').next().and_then(|minor| minor.parse().ok())
                >= Some(to.version().minor())
        {
            let rule =
                UpgradeRule::NoUpdatePath { channel: channel.clone(), minor: to.version().minor() };
            self.add(Severity::Warning, JsonPath::fields("spec.channel"), rule);
        }
    }
}
