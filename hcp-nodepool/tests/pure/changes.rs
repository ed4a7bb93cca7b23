//! One change at a time: `tests/data/changes.yaml`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_nodepool::{Effect, Manifests, config_hash, preview};
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Corpus {
    base: State,
    cases: Vec<Case>,
}

#[derive(Clone, Deserialize)]
struct State {
    pool: Value,
    cluster: Value,
    maps: Value,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    #[serde(default)]
    both: Value,
    #[serde(default)]
    both_clusters: Value,
    #[serde(default)]
    pool: Value,
    #[serde(default)]
    cluster: Value,
    edit: Option<Edit>,
    expect: String,
    path: Option<String>,
}

#[derive(Deserialize)]
struct Edit {
    map: String,
    from: String,
    to: String,
}

impl State {
    fn manifests(&self) -> Manifests {
        let maps = self.maps.as_object().unwrap().iter().map(|(name, data)| {
            let metadata = json!({ "name": name, "namespace": "clusters" });
            json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data })
        });
        let items: Vec<_> =
            [self.pool.clone(), self.cluster.clone()].into_iter().chain(maps).collect();
        let list = json!({ "apiVersion": "v1", "kind": "List", "items": items });
        Manifests::from_yaml(&list.to_string()).unwrap()
    }
}

fn merge(object: &mut Value, patch: &Value) {
    if !patch.is_null() {
        json_patch::merge(object, patch);
    }
}

#[test]
fn every_change_has_the_effect_that_hypershift_gives_it() {
    let corpus: Corpus = serde_saphyr::from_str(include_str!("../data/changes.yaml")).unwrap();
    let mut wrong = Vec::new();
    for case in &corpus.cases {
        let mut before = corpus.base.clone();
        merge(&mut before.pool, &case.both);
        merge(&mut before.cluster, &case.both_clusters);
        let mut after = before.clone();
        merge(&mut after.pool, &case.pool);
        merge(&mut after.cluster, &case.cluster);
        if let Some(edit) = &case.edit {
            for text in after.maps[&edit.map].as_object_mut().unwrap().values_mut() {
                let new = text.as_str().unwrap().replace(&edit.from, &edit.to);
                assert_ne!(*text, new, "{}: the edit changes nothing", case.name);
                *text = new.into();
            }
        }
        let (before, after) = (before.manifests(), after.manifests());
        let previews = preview(&before, &after).unwrap();
        let [preview] = &*previews else { unreachable!("there is one pool") };
        let path = preview.changes.first().map(|change| change.path.to_string());
        if preview.to_string() != case.expect || case.path.is_some() && case.path != path {
            wrong.push(format!("{}\n  {preview}\n  at {}", case.name, path.unwrap_or_default()));
        }

        let hash = |manifests: &Manifests| config_hash(manifests, &manifests.pools[0]).unwrap();
        let differs = (Effect::InPlace..=Effect::Rolls).contains(&preview.effect());
        assert_eq!(hash(&before) != hash(&after), differs, "{}: hash", case.name);
    }
    assert!(
        wrong.is_empty(),
        "{} of {} cases:\n{}",
        wrong.len(),
        corpus.cases.len(),
        wrong.join("\n")
    );
}

#[test]
fn a_variable_rolls_nodes_if_an_included_profile_may_use_it() {
    for (parent, rolls) in [("realtime", true), ("openshift-node", false)] {
        let [before, after] = [2, 3].map(|core| {
            let lines = format!(
                "include={parent}\n{0}[variables]\n{0}isolated_cores={core}",
                " ".repeat(16)
            );
            let text =
                include_str!("../data/changes.yaml").replace("include=openshift-node", &lines);
            serde_saphyr::from_str::<Corpus>(&text).unwrap().base.manifests()
        });
        let said = preview(&before, &after).unwrap()[0].to_string();
        assert_eq!(said.starts_with("rolls"), rolls, "{said}");
    }
}

#[test]
fn a_change_that_may_start_or_end_kernel_arguments_is_not_called_harmless() {
    let rule = |value| {
        format!("{{profile: other, priority: 10, match: [{{label: tier, value: {value}}}]}}")
    };
    let state = |from: &str, to: &str| {
        let text = include_str!("../data/changes.yaml").replacen(from, to, 1);
        serde_saphyr::from_str::<Corpus>(&text).unwrap().base.manifests()
    };
    let matching = |value| state("recommend: [", &format!("recommend: [{}, ", rule(value)));
    let without_arguments = state("[bootloader]", "[vm]");
    let mut without_tuning = without_arguments.clone();
    without_tuning.pools[0].spec.tuning_config = None;
    for (before, after) in [
        (matching("web"), matching("frontend")),
        (state("include=openshift-node", "include=openshift-nod"), state("", "")),
        (without_arguments, without_tuning),
    ] {
        let preview = &preview(&before, &after).unwrap()[0];
        assert_eq!(preview.effect(), Effect::Unknown, "{preview}");
    }
}
