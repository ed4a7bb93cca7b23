//! Checks a live cluster, or a change of it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use hcp_core::api::NodePool;
use hcp_core::input::Input;
use hcp_core::oauth::{self, OAuthRule, OAuthSpec, ObjectKind, Policy, References};
use hcp_core::{ClusterName, Finding, with_time_limit};
use hcp_etcd::kube::Access;
use hcp_nodepool::{ConfigError, PoolTuning};
use kube::Client;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::change::Change;
use super::read::{CLUSTERS, CONFIG_MAPS, POOLS, SECRETS, keys, name};
use super::{CheckError, arrival, hosted};
use crate::check::login::configuration;
use crate::check::pools::{TUNING, object_name};
use crate::check::{CheckRule, Checks, Fact};
use crate::connect_hosted;

/// The time in which a server must answer one request.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Checks the identity providers, the feature set and the pools of a live cluster.
///
/// The client must get the `HostedCluster`, list `nodepools`, and get the Secrets and ConfigMaps
/// that they name. Of a Secret, only the keys are used.
///
/// ```no_run
/// # async fn example(client: hcp::kube::Client) -> Result<(), Box<dyn std::error::Error>> {
/// use hcp::check::ClusterCheck;
///
/// let checks = ClusterCheck::new(&client, "clusters/prod".parse()?).with_nodes().run().await?;
/// assert!(checks.is_allowed(), "{checks}{:?}", checks.unreadable);
/// # Ok(()) }
/// ```
#[must_use]
pub struct ClusterCheck {
    management: Client,
    cluster: ClusterName,
    change: Option<Input>,
    hosted: Option<Client>,
    asks_nodes: bool,
    asks_sriov: bool,
    asks_feature_gate: bool,
    hub: Option<Client>,
}

impl ClusterCheck {
    /// Prepares a check that reads only from the management cluster.
    pub fn new(management: &Client, cluster: ClusterName) -> Self {
        Self {
            management: with_time_limit(management, REQUEST_TIMEOUT),
            cluster,
            change: None,
            hosted: None,
            asks_nodes: false,
            asks_sriov: false,
            asks_feature_gate: false,
            hub: None,
        }
    }

    /// Checks the cluster as it will be once these objects have replaced the live ones.
    ///
    /// Objects of other clusters and kinds are named in [`Checks::passed_over`].
    pub fn with_change(mut self, files: Input) -> Self {
        self.change = Some(files);
        self
    }

    /// Also asks the hosted cluster whether its nodes have applied their `TuneD` profiles.
    pub const fn with_nodes(mut self) -> Self {
        self.asks_nodes = true;
        self
    }

    /// Also asks the hosted cluster whether the SR-IOV operator is ready.
    pub const fn with_sriov(mut self) -> Self {
        self.asks_sriov = true;
        self
    }

    /// Also asks the hosted cluster whether `featuregate/cluster` has the feature set of the `HostedCluster`.
    pub const fn with_feature_gate(mut self) -> Self {
        self.asks_feature_gate = true;
        self
    }

    /// Also asks this hub of MCE or ACM whether the cluster is imported as a `ManagedCluster`.
    pub fn with_hub(mut self, hub: &Client) -> Self {
        self.hub = Some(with_time_limit(hub, REQUEST_TIMEOUT));
        self
    }

    /// Sets the client of the hosted cluster. The default is the kubeconfig in its status.
    pub fn with_hosted_client(mut self, hosted: &Client) -> Self {
        self.hosted = Some(hosted.clone());
        self
    }

    /// Runs the check.
    ///
    /// # Errors
    /// [`CheckError`] if the `HostedCluster` or the change cannot be read.
    pub async fn run(self) -> Result<Checks, CheckError> {
        let change = self.change.as_ref().map(|files| Change::read(files, &self.cluster));
        let change = change.transpose()?.unwrap_or_default();
        let live = CLUSTERS.get(&self.management, self.cluster.namespace(), self.cluster.name());
        let live = live.await.map_err(CheckError::of_reading(self.object_name()))?;
        let live = live.ok_or_else(|| CheckError::NoCluster(self.cluster.clone()))?;
        let mut cluster = live.clone();
        if let Some(changed) = &change.cluster {
            cluster["spec"] = changed["spec"].clone();
        }

        let mut checks = Checks { passed_over: change.others.clone(), ..Checks::default() };
        Box::pin(self.login(&mut checks, &cluster, &live, &change)).await;
        if let Err(error) = checks.feature_set(&self.object_name(), &cluster, Some(&live)) {
            checks.fail(&*error);
        }
        let pools = Box::pin(self.pools(&mut checks, &cluster, &change)).await;
        if self.asks_nodes || self.asks_sriov || self.asks_feature_gate {
            Box::pin(self.ask_hosted_cluster(&mut checks, &live, &pools)).await;
        }
        if let Some(hub) = &self.hub
            && let Err(error) = Box::pin(arrival::check_import(&mut checks, hub, &live)).await
        {
            checks.not_checked("the ManagedCluster", &error);
        }
        Ok(checks.finish())
    }

    fn object_name(&self) -> String {
        format!("HostedCluster {}", self.cluster)
    }

    async fn login(&self, checks: &mut Checks, cluster: &Value, live: &Value, change: &Change) {
        let object = self.object_name();
        let found = match oauth::check_input(&Input::from_text(&cluster.to_string()), None) {
            Ok(found) => found,
            Err(error) => return checks.not_checked("the identity providers", &error),
        };
        for error in &found.unreadable {
            checks.not_checked("the identity providers", error);
        }
        for mut check in found.objects {
            match Option::<OAuthSpec>::deserialize(configuration(cluster)) {
                Ok(Some(spec)) => {
                    let findings = self.validate(checks, &spec, change).await.into_iter();
                    check.findings.findings = findings.map(|finding| finding.of(&object)).collect();
                }
                Ok(None) => {}
                Err(error) => checks.not_checked("the references of the providers", &error),
            }
            checks.facts.push(Fact::Login { object: object.clone(), login: check.login });
            checks.login(check, &object, cluster, Some(live));
        }
    }

    /// Validates the providers with the Secrets and ConfigMaps that they name.
    async fn validate(
        &self,
        checks: &mut Checks,
        spec: &OAuthSpec,
        change: &Change,
    ) -> Vec<Finding<OAuthRule>> {
        let validate = |known: &References| oauth::validate(spec, &Policy::default(), Some(known));
        let namespace = self.cluster.namespace();
        let mut references = References::default();
        let mut unread = Vec::new();
        // Without any objects, the validation reports each one that it needs.
        for finding in validate(&references).findings {
            let OAuthRule::ReferenceMissing { kind, name } = &finding.rule else { continue };
            let is_secret = *kind == ObjectKind::Secret;
            let resource = if is_secret { SECRETS } else { CONFIG_MAPS };
            let changed = if is_secret { &change.secrets } else { &change.config_maps };
            let object = match changed.get(name) {
                Some(object) => Ok(Some(object.clone())),
                None => resource.get(&self.management, namespace, name).await,
            };
            match object.map(|object| object.as_ref().map(keys)) {
                Ok(Some(keys)) if is_secret => references = references.with_secret(name, keys),
                Ok(Some(keys)) => references = references.with_config_map(name, keys),
                Ok(None) => {}
                Err(error) => {
                    checks.not_checked(&format!("{kind} {namespace}/{name}"), &error);
                    unread.push(finding.rule);
                }
            }
        }
        let mut findings = validate(&references).findings;
        findings.retain(|finding| !unread.contains(&finding.rule));
        findings
    }

    /// Checks the pools and their ConfigMaps. Returns those whose profile is known.
    async fn pools(
        &self,
        checks: &mut Checks,
        cluster: &Value,
        change: &Change,
    ) -> Vec<(NodePool, PoolTuning)> {
        let (objects, unread) = self.read_pools(checks, change).await;
        let list = json!({ "apiVersion": "v1", "kind": "List", "items": objects });
        let input = Input::from_text(&list.to_string());
        let objects = input.objects().collect::<Result<Vec<_>, _>>();
        let objects = objects.map_err(|error| ConfigError::Read(error.into()));
        let pools = match objects.and_then(|objects| checks.read_pools(&input, &objects)) {
            Ok((pools, _)) => pools,
            Err(error) => {
                checks.not_checked("the node pools", &error);
                return Vec::new();
            }
        };
        let disabled = cluster["spec"]["capabilities"]["disabled"].as_array();
        let is_disabled = disabled.is_some_and(|names| names.contains(&json!("NodeTuning")));
        match serde_json::from_str(&cluster.to_string()) {
            Ok(cluster) => pools.iter().for_each(|(pool, _)| checks.versions(&cluster, pool)),
            Err(error) => checks.not_checked("the versions of the node pools", &error),
        }
        let mut tuned = Vec::new();
        for (pool, tuning) in pools {
            match tuning {
                Ok(_) if is_disabled => checks.without_node_tuning(&pool),
                Ok(tuning) => {
                    checks.tuning(&pool, &tuning, true);
                    tuned.push((pool, tuning));
                }
                Err(ConfigError::Missing { name, .. }) if unread.contains(&name) => {}
                Err(ConfigError::Missing { name, path, .. }) => {
                    let finding = Finding::refusal(path, CheckRule::ConfigMapMissing { name });
                    checks.add(TUNING, [finding.of(object_name(&pool))]);
                }
                Err(error) => checks.fail(&error),
            }
        }
        tuned
    }

    /// Returns the pools with their ConfigMaps, and the names of those that could not be read.
    async fn read_pools(&self, checks: &mut Checks, change: &Change) -> (Vec<Value>, Vec<String>) {
        let namespace = self.cluster.namespace();
        let own = |pool: Value| {
            let is_own = pool["spec"]["clusterName"] == self.cluster.name();
            is_own.then(|| (name(&pool).to_owned(), pool))
        };
        let mut pools = BTreeMap::new();
        match POOLS.list(&self.management, Some(namespace), own).await {
            Ok(live) => pools.extend(live),
            Err(error) => checks.not_checked("the node pools", &error),
        }
        pools.extend(change.pools.clone());
        let mut objects: Vec<_> = change.config_maps.values().cloned().collect();
        let mut unread = Vec::new();
        for name in config_map_names(&pools) {
            if change.config_maps.contains_key(&name) {
                continue;
            }
            match CONFIG_MAPS.get(&self.management, namespace, &name).await {
                Ok(map) => objects.extend(map),
                Err(error) => {
                    checks.not_checked(&format!("ConfigMap {namespace}/{name}"), &error);
                    unread.push(format!("{namespace}/{name}"));
                }
            }
        }
        objects.extend(pools.into_values());
        (objects, unread)
    }

    async fn ask_hosted_cluster(
        &self,
        checks: &mut Checks,
        live: &Value,
        pools: &[(NodePool, PoolTuning)],
    ) {
        let client = match &self.hosted {
            Some(client) => client.clone(),
            None => match connect_hosted(&self.management, &self.cluster, Access::Auto).await {
                Ok(client) => client,
                Err(error) => return checks.not_checked("the hosted cluster", &error),
            },
        };
        let client = with_time_limit(&client, REQUEST_TIMEOUT);
        if self.asks_nodes
            && let Err(error) = hosted::check_profiles(checks, &client, pools).await
        {
            checks.not_checked("the profiles of the nodes", &error);
        }
        if self.asks_feature_gate
            && let Err(error) = arrival::check_feature_gate(checks, &client, live).await
        {
            checks.not_checked("the feature gate", &error);
        }
        if self.asks_sriov
            && let Err(error) = hosted::check_sriov(checks, &client).await
        {
            checks.not_checked("the SR-IOV operator", &error);
        }
    }
}

fn config_map_names(pools: &BTreeMap<String, Value>) -> BTreeSet<String> {
    let lists =
        pools.values().flat_map(|pool| ["config", "tuningConfig"].map(|key| &pool["spec"][key]));
    let references = lists.filter_map(Value::as_array).flatten();
    references.filter_map(|reference| reference["name"].as_str()).map(str::to_owned).collect()
}

impl fmt::Debug for ClusterCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterCheck").field("cluster", &self.cluster).finish_non_exhaustive()
    }
}
