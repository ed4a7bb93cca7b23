//! [`Environment`]: the variables that the kubelet gives a container of a `StatefulSet`. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Container, EnvFromSource, EnvVarSource};
use kube::ResourceExt as _;

use super::spec::set_spec;

/// Stands for a value that is not known, such as the address of a pod or the value of a Secret.
pub(super) const UNKNOWN: &str = "$(?)";

/// An object from which a container takes variables.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    ConfigMap(String),
    Secret(String),
}

/// The data of each object that was read, or `None` if the object does not exist.
#[derive(Default)]
pub(super) struct Sources(pub(super) BTreeMap<Source, Option<BTreeMap<String, String>>>);

/// The variables of one container in one pod.
pub(super) struct Environment {
    pub(super) variables: BTreeMap<String, String>,
    /// The objects of `envFrom` that were not read. They may set any other variable.
    pub(super) unread: Vec<Source>,
}

impl Source {
    /// Returns the objects to read. A single key of a Secret is never needed.
    pub(super) fn all_of(container: &Container) -> BTreeSet<Self> {
        let whole = container.env_from.iter().flatten().filter_map(Self::of);
        let single = container.env.iter().flatten().filter_map(|variable| {
            let key = variable.value_from.as_ref()?.config_map_key_ref.as_ref()?;
            Some(Self::ConfigMap(key.name.clone()))
        });
        whole.map(|(source, _)| source).chain(single).collect()
    }

    /// Returns the object, and `true` if the object is optional.
    fn of(entry: &EnvFromSource) -> Option<(Self, bool)> {
        if let Some(map) = &entry.config_map_ref {
            return Some((Self::ConfigMap(map.name.clone()), map.optional == Some(true)));
        }
        let secret = entry.secret_ref.as_ref()?;
        Some((Self::Secret(secret.name.clone()), secret.optional == Some(true)))
    }
}

impl Environment {
    pub(super) fn of(
        set: &StatefulSet,
        pod: &str,
        container: &Container,
        sources: &Sources,
    ) -> Self {
        let variables = BTreeMap::from([("HOSTNAME".to_owned(), pod.to_owned())]);
        let mut environment = Self { variables, unread: Vec::new() };
        for entry in container.env_from.iter().flatten() {
            let Some((source, is_optional)) = Source::of(entry) else { continue };
            let prefix = entry.prefix.as_deref().unwrap_or_default();
            match sources.0.get(&source) {
                Some(Some(data)) => {
                    let named =
                        data.iter().map(|(key, value)| (format!("{prefix}{key}"), value.clone()));
                    environment.variables.extend(named);
                }
                Some(None) if is_optional => {}
                _ => environment.unread.push(source),
            }
        }
        for variable in container.env.iter().flatten() {
            let value = match &variable.value_from {
                None => Some(environment.expand(variable.value.as_deref().unwrap_or_default())),
                Some(reference) => resolve(reference, set, pod, sources),
            };
            environment.variables.extend(value.map(|value| (variable.name.clone(), value)));
        }
        environment
    }

    /// Replaces variables, as Kubernetes does with `$(NAME)` and `$$`.
    pub(super) fn expand(&self, text: &str) -> String {
        let parts: Vec<_> = text.split("$$").map(|part| self.replace(part, "$(", ')')).collect();
        parts.join("$")
    }

    /// Does the same as [`expand`](Self::expand), and then replaces `${NAME}`, as a shell does.
    pub(super) fn expand_script(&self, script: &str) -> String {
        self.replace(&self.expand(script), "${", '}')
    }

    fn replace(&self, text: &str, open: &str, close: char) -> String {
        let mut parts = text.split(open);
        let mut replaced = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let known = part
                .split_once(close)
                .and_then(|(name, rest)| Some([self.variables.get(name)?.as_str(), rest]));
            replaced.extend(known.unwrap_or([open, part]));
        }
        replaced
    }
}

/// Returns `None` for an optional key that does not exist.
fn resolve(
    reference: &EnvVarSource,
    set: &StatefulSet,
    pod: &str,
    sources: &Sources,
) -> Option<String> {
    let mut value = reference.field_ref.as_ref().and_then(|it| field(&it.field_path, set, pod));
    if let Some(key) = &reference.config_map_key_ref
        && let Some(data) = sources.0.get(&Source::ConfigMap(key.name.clone()))
    {
        value = data.as_ref().and_then(|data| data.get(&key.key).cloned());
        if key.optional == Some(true) {
            return value;
        }
    }
    Some(value.unwrap_or_else(|| UNKNOWN.to_owned()))
}

/// Returns a field of the pod. A label or annotation outside the template is unknown, because a
/// webhook may add it.
fn field(path: &str, set: &StatefulSet, pod: &str) -> Option<String> {
    match path.strip_prefix("metadata.")? {
        "name" | "labels['statefulset.kubernetes.io/pod-name']" => Some(pod.to_owned()),
        "labels['apps.kubernetes.io/pod-index']" => pod.rsplit('-').next().map(str::to_owned),
        "namespace" => Some(set.namespace().unwrap_or_default()),
        entry => {
            let (map, key) = entry.strip_suffix("']")?.split_once("['")?;
            let template = set_spec(set)?.template.metadata.as_ref()?;
            let map = if map == "labels" { &template.labels } else { &template.annotations };
            map.as_ref()?.get(key).cloned()
        }
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ConfigMap(name) => write!(f, "ConfigMap {name}"),
            Self::Secret(name) => write!(f, "Secret {name}"),
        }
    }
}

// People also keep passwords in ConfigMaps.
impl fmt::Debug for Sources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SET: &str = "spec: {template: {metadata: {labels: {a: label}, annotations: {a: note}}}}";
    const CONTAINER: &str = r#"
name: etcd
envFrom:
- configMapRef: {name: map}
- {prefix: P_, configMapRef: {name: map}}
- configMapRef: {name: gone, optional: true}
- configMapRef: {name: gone}
- secretRef: {name: forbidden, optional: true}
env:
- {name: EARLY, value: "$(A) $(LABEL)"}
- {name: A, value: own}
- {name: B, valueFrom: {configMapKeyRef: {name: map, key: absent, optional: true}}}
- {name: KEY, valueFrom: {configMapKeyRef: {name: map, key: A}}}
- {name: SECRET, valueFrom: {secretKeyRef: {name: map, key: A}}}
- {name: LABEL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['a']"}}}
- {name: NOTE, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['a']"}}}
- {name: INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
"#;

    #[test]
    fn variables_have_the_order_and_the_sources_of_the_kubelet() {
        let map = |name: &str| Source::ConfigMap(name.to_owned());
        let data = serde_saphyr::from_str("{A: mapped, B: $(A)}").unwrap();
        let sources = Sources([(map("map"), Some(data)), (map("gone"), None)].into());
        let set = serde_saphyr::from_str(SET).unwrap();
        let container = serde_saphyr::from_str(CONTAINER).unwrap();
        let environment = Environment::of(&set, "kv-2", &container, &sources);
        for (text, expected) in [
            ("$(A) $(P_A) $(KEY)", "own mapped mapped"),
            ("$(EARLY)", "mapped $(LABEL)"),
            ("$(B)", "$(A)"),
            ("$$(A) $(A", "$(A) $(A"),
            ("$(SECRET)", UNKNOWN),
            ("$(LABEL) $(NOTE) $(INDEX) ${HOSTNAME}", "label note 2 kv-2"),
        ] {
            assert_eq!(environment.expand_script(text), expected);
        }
        assert_eq!(environment.expand("$(LABEL) ${HOSTNAME}"), "label ${HOSTNAME}");
        assert_eq!(environment.unread, [map("gone"), Source::Secret("forbidden".to_owned())]);
    }
}
