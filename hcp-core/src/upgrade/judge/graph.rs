//! Rules about the path through the update graph, and about published risks.

use serde::Deserialize as _;

use super::{Judge, State};
use crate::redact;
use crate::upgrade::risk::{Exposure, Exposures, Risk, condition, conditional_updates};
use crate::upgrade::rollout::is_same;
use crate::upgrade::{Release, UpdateGraph, UpgradeRule};
use crate::version::ReleaseVersion;
use crate::{JsonPath, Severity};

impl Judge<'_> {
    /// Judges the best path to a newer release. The path is empty if there is none.
    pub(in crate::upgrade) fn check_path(
        &mut self,
        from: &ReleaseVersion,
        path: &[Release],
        target: &Release,
    ) {
        let Some(graph) = self.subject.graph else {
            return self.add(Severity::Refusal, field(), self.subject.missing_graph());
        };
        self.check_images(graph, target);
        let to = target.version();
        if let Some(version) = [to, from].into_iter().find(|it| graph.release(it).is_none()) {
            let rule = UpgradeRule::NotInGraph { version: version.clone() };
            self.add(Severity::Refusal, field(), rule);
        } else if path.is_empty() {
            let rule = UpgradeRule::NoPath { from: from.clone(), to: to.clone() };
            self.add(Severity::Refusal, field(), rule);
        }
        let exposures = Exposures::of(self.subject.version());
        let versions = path.iter().map(Release::version);
        for (from, to) in std::iter::once(from).chain(versions.clone()).zip(versions) {
            for risk in graph.risks(from, to) {
                self.check_risk(risk, exposures.to(risk), to.clone());
            }
        }
    }

    /// Refuses a single step to the target if the best path has more.
    pub(in crate::upgrade) fn check_direct(&mut self, path: &[Release]) {
        if let [next, .., target] = path {
            let rule = UpgradeRule::NotDirect {
                to: target.version().clone(),
                next: next.version().clone(),
            };
            self.add(Severity::Refusal, field(), rule);
        }
    }

    /// Compares digests with those of the graph. Only they show that a graph is for another architecture.
    fn check_images(&mut self, graph: &UpdateGraph, target: &Release) {
        let running = self.subject.completed();
        let running =
            running.and_then(|entry| Some((entry.version().parse().ok()?, entry.image())));
        for (version, image) in
            running.into_iter().chain([(target.version().clone(), target.image())])
        {
            let Some(listed) = graph.release(&version).map(Release::image) else { continue };
            if image.contains('@') && listed.contains('@') && !is_same(image, listed) {
                let rule = UpgradeRule::GraphDiffers { version, image: image.to_owned() };
                self.add(Severity::Refusal, field(), rule);
            }
        }
    }

    fn check_risk(&mut self, risk: &Risk, exposure: Exposure, to: ReleaseVersion) {
        let name = risk.name.clone();
        let [url, message] = [&risk.url, &risk.message].map(|text| redact::text(text).into_owned());
        let message = message.split_whitespace().collect::<Vec<_>>().join(" ");
        let rule = match exposure {
            Exposure::NotExposed => return,
            Exposure::NotEvaluated => UpgradeRule::RiskNotEvaluated { to, name, url, message },
            Exposure::Exposed => UpgradeRule::RiskApplies { to, name, url, message },
        };
        self.add(self.unless_accepted(risk, Severity::Refusal), field(), rule);
    }

    /// Judges the risks that the cluster reports, and that the graph lacks.
    pub(super) fn check_reported_risks(&mut self, state: &State, to: &ReleaseVersion) {
        // The status describes updates from the running version. A path may go around their risks.
        let applies = state.is_present || self.subject.graph.is_none();
        let Some(status) = self.subject.version().filter(|_| applies) else { return };
        let text = to.to_string();
        let mut updates = conditional_updates(status);
        let Some(update) = updates.find(|it| it["release"]["version"] == *text) else { return };
        let recommended = condition(update, "Recommended");
        let severity = match recommended["status"].as_str() {
            Some("True") => return,
            Some("False") => Severity::Refusal,
            _ => Severity::Warning,
        };
        let path = || JsonPath::fields("status.version.conditionalUpdates");
        let rule = |message: &str| UpgradeRule::KnownRisk {
            version: to.clone(),
            message: redact::text(message).into_owned(),
        };
        let exposures = Exposures::of(Some(status));
        let mut risks = Vec::<Risk>::deserialize(&update["risks"]).unwrap_or_default();
        risks.retain(|risk| exposures.to(risk) != Exposure::NotExposed);
        if risks.is_empty() {
            let message = recommended["message"].as_str().unwrap_or_default();
            self.add(severity, path(), rule(message));
        }
        let listed = self.subject.graph.map(|graph| graph.risks(state.release.version(), to));
        risks.retain(|risk| listed.iter().flatten().all(|known| known.name != risk.name));
        for risk @ Risk { name, url, message, .. } in &risks {
            let doubt =
                if exposures.to(risk) == Exposure::Exposed { "" } else { " (not evaluated)" };
            let message = format!("{name}{doubt}: {message} {url}");
            self.add(self.unless_accepted(risk, severity), path(), rule(&message));
        }
    }

    /// Refuses if neither a graph nor the status knows a release.
    pub(super) fn check_known(&mut self, to: &ReleaseVersion) {
        let Some(status) = self.subject.version().filter(|_| self.subject.graph.is_none()) else {
            return;
        };
        let text = to.to_string();
        let available = status.available_updates.value().into_iter().flatten();
        let is_known =
            available.chain(&status.desired).any(|it| it.version.as_ref() == Some(&text))
                || conditional_updates(status).any(|it| it["release"]["version"] == *text);
        if !is_known {
            let rule = UpgradeRule::ReleaseUnchecked { version: to.clone() };
            self.add(Severity::Refusal, field(), rule);
        }
    }

    fn unless_accepted(&self, risk: &Risk, severity: Severity) -> Severity {
        let is_accepted = self.subject.policy.accepted_risks.contains(&risk.name);
        if is_accepted { Severity::Warning } else { severity }
    }
}

fn field() -> JsonPath {
    JsonPath::fields("spec.release.image")
}
