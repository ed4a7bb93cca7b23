//! The quotas that would keep a stopped pod from returning. Pure.

use crate::ShellCommand;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::json;

use super::placement::items;
use super::quantity::thousandths;

/// A limit on pods that a `ResourceQuota` has set below their present use.
#[derive(Clone, Debug)]
pub struct Overdraft {
    pub quota: String,
    pub resource: String,
    pub used: String,
    pub hard: String,
    /// `true` if the quota applies only to some pods.
    pub is_scoped: bool,
}

impl Overdraft {
    pub fn all_of(quota: &DynamicObject) -> Vec<Self> {
        let spec = &quota.data["spec"];
        let limits = spec["hard"].as_object().into_iter().flatten();
        let overdrawn = limits.filter_map(|(resource, hard)| {
            let unit = resource.rsplit(['.', '/']).next()?;
            let [used, hard] = [quota.data["status"]["used"][resource].as_str()?, hard.as_str()?];
            let is_of_pods = ["pods", "cpu", "memory", "ephemeral-storage"].contains(&unit);
            (is_of_pods && thousandths(used)? > thousandths(hard)?).then(|| Self {
                quota: quota.name_any(),
                resource: resource.clone(),
                used: used.to_owned(),
                hard: hard.to_owned(),
                is_scoped: !items(&spec["scopes"]).is_empty() || spec["scopeSelector"].is_object(),
            })
        });
        overdrawn.collect()
    }
}

/// Returns the command that sets a limit of a quota.
pub fn raising(
    namespace: impl std::fmt::Display,
    quota: &str,
    resource: &str,
    limit: &str,
) -> ShellCommand {
    let patch = json!({ "spec": { "hard": { resource: limit } } });
    ShellCommand::kubectl(namespace).words("patch resourcequota").arg(quota).flag("-p", patch)
}
