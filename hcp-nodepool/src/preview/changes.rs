//! The effect of a change on nodes, and its cause.

use std::fmt;

use hcp_core::JsonPath;
use hcp_core::api::NodePool;
use kube_core::ResourceExt as _;

use crate::config::{ConfigError, Manifests, Object, Reach};
use crate::node_inputs::is_renamed;
use crate::rollout::{Strategy, StrategyError, Update};
use crate::scale::REPLICAS;
use crate::tuning::has_rule_for_all;

/// The effect of a change on the existing nodes of a pool, from the mildest to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Effect {
    /// The nodes stay as they are.
    Nothing,
    /// Nodes are added or removed. The others stay as they are.
    Scales,
    /// The nodes may roll: a field is not known, or the effect depends on more than the given objects.
    Unknown,
    /// The nodes are updated in place, which drains and restarts them.
    InPlace,
    /// Each machine is replaced when somebody deletes it.
    OnDelete,
    /// All machines are replaced.
    Rolls,
    /// All nodes are removed at once, usually with their pool.
    Deletes,
}

/// A field that differs between two states, with its effect.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// The effect of this change alone.
    pub effect: Effect,
    /// The change in words: `kernel arguments changed`.
    pub what: String,
    /// The object to edit: `ConfigMap perf-tuning`.
    pub object: String,
    /// The field in the object, or in the manifest inside the `ConfigMap`.
    pub path: JsonPath,
    /// The reason why nodes stay as they are, or may stay.
    pub why: Option<&'static str>,
}

/// The effect of a change on one pool. `Display` gives a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Preview {
    /// The name of the pool.
    pub pool: String,
    /// The number of existing nodes, if it is known.
    pub nodes: Option<i32>,
    /// The number of nodes that the pool will have, if it is known.
    pub wanted: Option<i32>,
    /// The differences, those with the worst effect first.
    pub changes: Vec<Change>,
}

/// Says what a change will do to the nodes of each pool. For two states of the past, says why the nodes were rolled.
///
/// Both states must come from an API server, because it fills in defaults: `oc get -o yaml` for today, and
/// `oc apply --dry-run=server -o yaml` for tomorrow. Apply the whole export with your change: a pool that is missing counts
/// as deleted. The preview assumes that all nodes have today's state, which is not so during a rollout.
///
/// The preview sees only the objects that you give it. A new key in the `Secret` of `spec.sshKey` rolls all pools, so add that `Secret`.
/// A new version of the `HyperShift` operator can roll them, too. The answers are those of a recent operator.
///
/// A paused pool changes its nodes when the pause ends. Pools that exist only in `after` have no nodes yet and are left out.
///
/// # Errors
///
/// [`ConfigError`] if a `ConfigMap` of a pool is missing, if a `ConfigMap` or the strategy of a pool cannot be read, or if only
/// one state has the `HostedCluster` or its SSH key.
pub fn preview(before: &Manifests, after: &Manifests) -> Result<Vec<Preview>, ConfigError> {
    let of_pool = |old: &NodePool| {
        let id = |pool: &NodePool| (pool.metadata.namespace.clone(), pool.metadata.name.clone());
        let is_same = |new: &&NodePool| {
            new.uid().zip(old.uid()).is_none_or(|(new, old)| new == old)
                && new.metadata.deletion_timestamp.is_none()
        };
        let new = after.pools.iter().find(|new| id(new) == id(old)).filter(is_same);
        let mut changes = match new {
            Some(new) => changes(before, old, after, new)?,
            None => vec![Change {
                effect: Effect::Deletes,
                what: "NodePool removed".to_owned(),
                object: format!("HostedCluster {}", old.spec.cluster_name),
                path: JsonPath::root(),
                why: None,
            }],
        };
        changes.sort_by_key(|change| std::cmp::Reverse(change.effect));
        let reported = old.status.as_ref().and_then(|status| status.replicas);
        let number = |pool: &NodePool| {
            let ours = pool.annotations().get(REPLICAS).and_then(|number| number.parse().ok());
            let is_fixed = pool.spec.auto_scaling.is_none();
            pool.spec.replicas.filter(|it| *it > 0).or_else(|| is_fixed.then(|| ours.unwrap_or(0)))
        };
        let (nodes, wanted) = (number(old).or(reported), new.and_then(number));
        Ok(Preview { pool: old.name_any(), nodes, wanted, changes })
    };
    before.pools.iter().map(of_pool).collect()
}

fn changes(
    before: &Manifests,
    old: &NodePool,
    after: &Manifests,
    new: &NodePool,
) -> Result<Vec<Change>, ConfigError> {
    if before.cluster_of(old).is_some() != after.cluster_of(new).is_some() {
        let namespace = old.metadata.namespace.as_deref().unwrap_or_default();
        let object = format!("HostedCluster {namespace}/{}", old.spec.cluster_name);
        return Err(ConfigError::OneSided { object });
    }
    if old.annotations().get(REPLICAS).is_some_and(|it| it != "0")
        && !new.annotations().contains_key(REPLICAS)
    {
        let problem = "without this annotation, nobody looks after the machines; set it to 0 first";
        return Err(StrategyError::new(new, REPLICAS, &problem).into());
    }
    let is_refused = |pool: &NodePool| {
        let has_own = pool.spec.replicas > Some(0) || pool.spec.auto_scaling.is_some();
        pool.annotations().get(REPLICAS).is_some_and(|it| has_own || it.parse::<u32>().is_err())
    };
    if is_refused(new) && !is_refused(old) {
        let problem = "the controller would refuse the pool; scale it with a number here, and keep spec.replicas at 0";
        return Err(StrategyError::new(new, REPLICAS, &problem).into());
    }
    let renamed = is_renamed(old, new, [before, after]).then(|| {
        let mut pool = new.clone();
        pool.spec.release.clone_from(&old.spec.release);
        pool
    });
    let new = renamed.as_ref().unwrap_or(new);
    let (mut gone, mut come) = (before.objects(old)?, after.objects(new)?);
    let generated = (before.generated(old)?, after.generated(new)?);
    if !generated.0.is_empty() && !generated.1.is_empty() {
        gone.extend(generated.0);
        come.extend(generated.1);
    }
    let secret = |state: &Manifests, pool| state.cluster_of(pool)?.spec.ssh_key.clone();
    match (before.ssh_key(old), after.ssh_key(new)) {
        (Some(old), Some(new)) => {
            gone.push(old);
            come.push(new);
        }
        // Another name is a change of the `HostedCluster`.
        (Some(only), None) | (None, Some(only)) if secret(before, old) == secret(after, new) => {
            return Err(ConfigError::OneSided { object: only.place });
        }
        _ => {}
    }
    // Equal manifests first. HyperShift ignores the names of ConfigMaps, except for that of a PerformanceProfile.
    gone.retain(|object| {
        take(&mut come, |other| other.is_same(object) && !other.has_moved(object)).is_none()
    });
    let update = update(new)?;
    let mut changes = Vec::new();
    let mut add = |what, object: &Object, path, reach| {
        let (effect, why) = effect(reach, update);
        changes.push(Change { effect, what, object: object.place.clone(), path, why });
    };
    for object in &gone {
        let Some(other) = take(&mut come, |other| other.key == object.key) else {
            add(format!("{} removed", object.key), object, JsonPath::root(), object.reach());
            continue;
        };
        if other.has_moved(object) {
            let what = format!("{} is generated anew, because it is now", other.key);
            add(what, &other, JsonPath::root(), Reach::Config);
        }
        let place = if other.place.is_empty() { object } else { &other };
        for (name, path, reach) in object.differences(&other) {
            add(format!("{name} changed"), place, path, reach);
        }
    }
    for object in &come {
        add(format!("{} added", object.key), object, JsonPath::root(), object.reach());
    }
    changes.extend(side_effects(before, old, after, new)?);
    Ok(changes)
}

/// Returns the effects that follow from the state before, and not from the new value of a field.
fn side_effects(
    before: &Manifests,
    old: &NodePool,
    after: &Manifests,
    new: &NodePool,
) -> Result<Vec<Change>, ConfigError> {
    let (update, mut changes) = (update(new)?, Vec::new());
    let mut add = |effect, what: &str, path| {
        let (what, object) = (what.to_owned(), format!("NodePool {}", new.name_any()));
        changes.push(Change { effect, what, object, path: JsonPath::fields(path), why: None });
    };
    if has_rule_for_all(before, old)? && !has_rule_for_all(after, new)? {
        let what = "nodes roll if the tuning has ever had kernel arguments, because no rule without `match` is left";
        add(Effect::Unknown, what, "spec.tuningConfig");
    }
    if self::update(old).is_ok_and(|it| it == Update::OnDelete) && update != Update::OnDelete {
        add(
            Effect::Unknown,
            "nodes that are outdated no longer wait for a person",
            "spec.management",
        );
    }
    if self::update(old).is_ok_and(|it| it == Update::BlueGreen) && update != Update::BlueGreen {
        add(
            Effect::Unknown,
            "old nodes that are kept for a rollback are deleted",
            "metadata.annotations",
        );
    }
    let pauses = |state: &Manifests, pool: &NodePool| {
        let of_cluster = state.cluster_of(pool).and_then(|it| it.spec.paused_until.clone());
        [pool.spec.paused_until.clone(), of_cluster].map(|until| until.filter(|it| it != "false"))
    };
    // A date may have passed already.
    let may_end = |(old, new): (Option<String>, Option<String>)| {
        old.is_some() && old != new && new.as_deref() != Some("true")
    };
    if pauses(before, old).into_iter().zip(pauses(after, new)).any(may_end) {
        add(Effect::Unknown, "changes that were made during the pause begin", "spec.pausedUntil");
    }
    let is_in_place = |update| matches!(update, Update::InPlace { .. });
    if self::update(old).is_ok_and(is_in_place) && !is_in_place(update) {
        let what = "updates in place end, so machines that were created with earlier settings are replaced";
        add(effect(Reach::Machine, update).0, what, "metadata.annotations");
    }
    if new.annotations().contains_key(REPLICAS)
        && new.spec.replicas.unwrap_or(0) == 0
        && new.spec.auto_scaling.is_none()
        && (old.spec.replicas > Some(0) || old.spec.auto_scaling.is_some())
    {
        let what = "Cluster API removes all its machines at once, because spec.replicas is 0";
        add(Effect::Deletes, what, "spec.replicas");
    }
    Ok(changes)
}

fn take(objects: &mut Vec<Object>, is_meant: impl Fn(&Object) -> bool) -> Option<Object> {
    objects.iter().position(is_meant).map(|index| objects.remove(index))
}

/// The way in which the nodes of a pool change. The annotation with the strategy counts where the controller of this crate acts, and not
/// `HyperShift` and Cluster API.
fn update(pool: &NodePool) -> Result<Update, StrategyError> {
    let strategy = Strategy::of(pool)?;
    let by_spec = Strategy::of_spec(pool)?.update;
    let spec = &pool.spec;
    // The controller refuses all other pools.
    let is_ours = if pool.annotations().contains_key(REPLICAS) {
        spec.replicas.unwrap_or(0) == 0
            && spec.auto_scaling.is_none()
            && !matches!(by_spec, Update::InPlace { .. })
    } else {
        by_spec == Update::OnDelete && strategy.update.only_deletes()
    };
    Ok(if is_ours { strategy.update } else { by_spec })
}

const fn effect(reach: Reach, update: Update) -> (Effect, Option<&'static str>) {
    match (reach, update) {
        (Reach::Nothing(why), _) => (Effect::Nothing, Some(why)),
        (Reach::Unknown, _) => (Effect::Unknown, Some("the effect is not known")),
        (Reach::Count, _) => (Effect::Scales, None),
        (Reach::Config, Update::InPlace { .. }) => (Effect::InPlace, None),
        (Reach::Machine, Update::InPlace { .. }) => {
            (Effect::Nothing, Some("an in-place pool applies it to new machines only"))
        }
        (_, Update::OnDelete) => (Effect::OnDelete, None),
        (_, Update::Rolling { .. } | Update::BlueGreen) => (Effect::Rolls, None),
    }
}

impl Preview {
    /// The worst effect of all changes.
    #[must_use]
    pub fn effect(&self) -> Effect {
        self.changes.first().map_or(Effect::Nothing, |change| change.effect)
    }
}

impl fmt::Display for Preview {
    /// Names the changes with the worst effect.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (verb, how) = match self.effect() {
            Effect::Nothing => ("leaves", " as they are"),
            Effect::Scales => ("scales", " up or down"),
            Effect::Unknown => ("may roll", ""),
            Effect::InPlace => ("updates", " in place"),
            Effect::OnDelete => ("replaces", " when somebody deletes their machines"),
            Effect::Rolls => ("rolls", ""),
            Effect::Deletes => ("deletes", ""),
        };
        match (self.nodes, self.wanted) {
            (Some(now), Some(then)) if self.effect() == Effect::Scales && now != then => {
                write!(f, "{verb} {} from {now} to {then} nodes: ", self.pool)?;
            }
            (Some(1), _) => write!(f, "{verb} 1 node of {}{how}: ", self.pool)?,
            (Some(nodes), _) => write!(f, "{verb} {nodes} nodes of {}{how}: ", self.pool)?,
            (None, _) => write!(f, "{verb} the nodes of {}{how}: ", self.pool)?,
        }
        if self.changes.is_empty() {
            return f.write_str("nothing changed");
        }
        let worst = self.changes.iter().take_while(|change| change.effect == self.effect());
        for (index, change) in worst.enumerate() {
            let separator = if index == 0 { "" } else { "; " };
            write!(f, "{separator}{change}")?;
        }
        let scales = self.effect() > Effect::Scales
            && self.changes.iter().any(|it| it.effect == Effect::Scales);
        match self.wanted.filter(|_| scales) {
            Some(wanted) => write!(f, "; also scales to {wanted} nodes"),
            None if scales => f.write_str("; also scales"),
            None => Ok(()),
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.what, self.object)?;
        self.why.map_or(Ok(()), |why| write!(f, " ({why})"))
    }
}
