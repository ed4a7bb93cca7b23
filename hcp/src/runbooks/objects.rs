//! Copies the objects of a hosted cluster to another management cluster, and removes them without harm to what they stand for.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use http::Request;
use http::header::CONTENT_TYPE;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::{
    Api, ApiResource, DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams,
    Preconditions, PropagationPolicy,
};
use kube::core::GroupVersionKind;
use kube::discovery::{Discovery, Scope, verbs};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};

use super::RunbookError;

/// The API groups of machines.
const MACHINES: [&str; 3] = [
    "cluster.x-k8s.io",
    "infrastructure.cluster.x-k8s.io",
    "capi-provider.agent-install.openshift.io",
];
/// The annotation that pauses an object of Cluster API.
const PAUSED: &str = "cluster.x-k8s.io/paused";
/// The annotation with the run that has created an object.
pub(super) const RUN: &str = "hcp/run";
/// The field manager of the objects that a run creates.
const MANAGER: &str = "hcp";
/// Annotations that say something about the old place of an object.
const STALE: [&str; 2] =
    ["kubectl.kubernetes.io/last-applied-configuration", hcp_core::pause::MARKER_ANNOTATION];
/// The fields of a `HostedCluster` and a node pool that refer to `ConfigMaps`.
const MAP_FIELDS: [&str; 9] = [
    "additionalTrustBundle",
    "additionalTrustedCA",
    "ca",
    "clientCA",
    "config",
    "issuerCertificateAuthority",
    "oauthMetadata",
    "trustedCA",
    "tuningConfig",
];
/// The number of attempts to delete an object before its controller changes it again.
const ATTEMPTS: usize = 100;

/// Objects of one kind in one namespace.
#[derive(Clone)]
pub(super) struct Objects {
    pub(super) namespace: String,
    pub(super) resource: ApiResource,
    pub(super) api: Api<DynamicObject>,
}

impl Objects {
    pub(super) fn new(client: &Client, namespace: &str, api_version: &str, kind: &str) -> Self {
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        Self::of(
            client,
            namespace,
            &ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind)),
        )
    }

    fn of(client: &Client, namespace: &str, resource: &ApiResource) -> Self {
        let api = Api::namespaced_with(client.clone(), namespace, resource);
        Self { namespace: namespace.to_owned(), resource: resource.clone(), api }
    }

    /// Returns the objects of this kind in the same namespace of another cluster.
    pub(super) fn at(&self, client: &Client) -> Self {
        Self::of(client, &self.namespace, &self.resource)
    }

    /// Lists the objects, or none if the cluster does not know their kind.
    pub(super) async fn list(&self) -> Result<Vec<DynamicObject>, RunbookError> {
        match self.api.list(&ListParams::default()).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(Vec::new()),
            listed => {
                Ok(listed.map_err(self.failed("list", &format!("in {}", self.namespace)))?.items)
            }
        }
    }

    /// Lists the objects, each with its kind.
    pub(super) async fn graph(&self) -> Result<Graph, RunbookError> {
        Ok(self.list().await?.into_iter().map(|it| (self.clone(), it)).collect())
    }

    pub(super) async fn get(&self, name: &str) -> Result<Option<DynamicObject>, RunbookError> {
        self.api.get_opt(name).await.map_err(self.failed("read", name))
    }

    pub(super) async fn merge(&self, name: &str, patch: Value) -> Result<(), RunbookError> {
        let patched = self.api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
        patched.map(drop).map_err(self.failed("change", name))
    }

    /// Creates an object, unless this run has created it already. Brings the data of such a Secret or `ConfigMap` up to date.
    /// Returns the UID.
    pub(super) async fn create(
        &self,
        run: &str,
        mut object: DynamicObject,
    ) -> Result<String, RunbookError> {
        object.annotations_mut().insert(RUN.to_owned(), run.to_owned());
        let name = object.name_any();
        let ours = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
        let created = match self.get(&name).await? {
            Some(found) => Ok(found),
            None => self.api.create(&ours, &object).await,
        };
        let created = created.map_err(self.failed("create", &name))?;
        if !is_of(&created, run) {
            // The cluster has made some objects of the new namespace itself.
            self.compare(&created, &object)?;
            if created.annotations().contains_key(RUN) {
                // Another move has created the object, and would delete it on its way back.
                self.merge(&name, json!({ "metadata": { "annotations": { RUN: null } } })).await?;
            }
        } else if ["data", "binaryData"].iter().any(|it| created.data[it] != object.data[it]) {
            if created.data["immutable"] == true {
                self.delete(&created).await?;
                let again = self.api.create(&ours, &object).await;
                return Ok(again.map_err(self.failed("create", &name))?.uid().unwrap_or_default());
            }
            object.metadata = created.metadata.clone();
            let replaced = self.api.replace(&name, &ours, &object).await;
            replaced.map_err(self.failed("change", &name))?;
        }
        Ok(created.uid().unwrap_or_default())
    }

    /// Asks the API server if it would create the object with all its fields. Changes nothing.
    pub(super) async fn try_create(&self, object: &DynamicObject) -> Result<(), RunbookError> {
        let (kind, name) = (&self.resource.kind, object.name_any());
        // Without strict validation, the server drops the fields that it does not know. `PostParams` lacks this option.
        let url = format!("{}?dryRun=All&fieldValidation=Strict", self.api.resource_url());
        let created = async {
            let body = serde_json::to_vec(object).map_err(kube::Error::SerdeError)?;
            let request = Request::post(url).header(CONTENT_TYPE, "application/json").body(body);
            let client = self.api.clone().into_client();
            client.request_text(request.map_err(kube::Error::HttpError)?).await
        };
        match created.await {
            Err(kube::Error::Api(status)) if status.message.contains("unknown field") => {
                Err(RunbookError::Refused(format!(
                    "the destination would drop fields of {kind} {name} ({}); undo the move, and give the destination the same CRDs and feature gates as the source",
                    status.message
                )))
            }
            created => created.map(drop).map_err(self.failed("create", &name)),
        }
    }

    /// Refuses if another object has the name of this one.
    pub(super) async fn check(&self, object: &DynamicObject) -> Result<(), RunbookError> {
        let found = self.get(&object.name_any()).await?;
        found.map_or(Ok(()), |found| self.compare(&found, object))
    }

    fn compare(&self, found: &DynamicObject, object: &DynamicObject) -> Result<(), RunbookError> {
        if found.data == object.data {
            return Ok(());
        }
        let (kind, namespace, name) = (&self.resource.kind, &self.namespace, object.name_any());
        Err(RunbookError::Refused(format!(
            "the destination has another {kind} {namespace}/{name}; look whose it is, then give both the same data, or rename or remove it; if a tool writes its data, stop that first; one with the annotation {RUN} may be left from an earlier move"
        )))
    }

    /// Deletes an object in the ordinary way, with what it stands for.
    pub(super) async fn delete(&self, object: &DynamicObject) -> Result<(), RunbookError> {
        let this = Preconditions { uid: object.uid(), resource_version: None };
        let name = object.name_any();
        match self.api.delete(&name, &DeleteParams::default().preconditions(this)).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            deleted => deleted.map(drop).map_err(self.failed("delete", &name)),
        }
    }

    /// Deletes an object at once. Its controller never sees that it is being deleted, and so leaves alone what it stands for.
    async fn forget(&self, name: &str, uid: &str) -> Result<(), RunbookError> {
        for _ in 0..ATTEMPTS {
            let Some(object) = self.get(name).await? else { return Ok(()) };
            if object.uid().as_deref() != Some(uid) {
                return Ok(());
            }
            let free = json!({ "metadata": { "finalizers": null, "resourceVersion": object.resource_version() } });
            let free = self.api.patch(name, &PatchParams::default(), &Patch::Merge(free)).await;
            let deleted = match free {
                Ok(held) if !held.finalizers().is_empty() => {
                    let (kind, namespace) = (&self.resource.kind, &self.namespace);
                    return Err(RunbookError::Refused(format!(
                        "a webhook keeps the finalizers {:?} on {kind} {namespace}/{name}, so its controller would end what the cluster still needs; exempt this object from the webhook, and try again",
                        held.finalizers()
                    )));
                }
                Ok(free) => {
                    let this = Preconditions {
                        resource_version: free.resource_version(),
                        uid: free.uid(),
                    };
                    let now = DeleteParams {
                        propagation_policy: Some(PropagationPolicy::Background),
                        ..DeleteParams::default().preconditions(this)
                    };
                    self.api.delete(name, &now).await.map(drop)
                }
                Err(error) => Err(error),
            };
            match deleted {
                // A controller was faster.
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                Err(kube::Error::Api(status)) if status.code == 404 => return Ok(()),
                deleted => return deleted.map_err(self.failed("delete", name)),
            }
        }
        let kind = &self.resource.kind;
        Err(RunbookError::Refused(format!(
            "a controller changes {kind} {name} all the time, so that it cannot be deleted without harm; stop that controller"
        )))
    }

    fn failed(&self, what: &str, name: &str) -> impl FnOnce(kube::Error) -> RunbookError + use<> {
        RunbookError::api(format!("{what} {} {name}", self.resource.plural))
    }
}

/// Returns `true` if this run has created the object.
pub(super) fn is_of(object: &impl kube::Resource, run: &str) -> bool {
    object.annotations().get(RUN).is_some_and(|creator| creator == run)
}

/// Returns `true` if somebody else has written data to this Secret or `ConfigMap`. The annotation of a run survives `kubectl apply`.
pub(super) fn has_foreign_data(object: &DynamicObject) -> bool {
    let others = object.managed_fields().iter().filter(|it| it.manager.as_deref() != Some(MANAGER));
    let mut fields = others.filter_map(|it| it.fields_v1.as_ref());
    fields.any(|it| {
        ["f:data", "f:binaryData", "f:stringData"].iter().any(|key| it.0.get(key).is_some())
    })
}

/// Returns the condition of this type in the status of an object.
pub(super) fn condition<'a>(object: &'a DynamicObject, kind: &str) -> Option<&'a Value> {
    object.data["status"]["conditions"].as_array()?.iter().find(|it| it["type"] == kind)
}

/// Objects of a hosted cluster, each with its kind.
pub(super) type Graph = Vec<(Objects, DynamicObject)>;

/// Reads the machines of a control plane, and everything that leads to them.
pub(super) async fn machines(client: &Client, namespace: &str) -> Result<Graph, RunbookError> {
    let found = Discovery::new(client.clone()).filter(&MACHINES).run().await;
    let found = found.map_err(RunbookError::api("list the kinds of machines"))?;
    let kinds = found.groups().flat_map(kube::discovery::ApiGroup::resources_by_stability);
    let kinds: Vec<_> = kinds
        .filter(|(_, it)| it.scope == Scope::Namespaced && it.supports_operation(verbs::LIST))
        .map(|(resource, _)| Objects::of(client, namespace, &resource))
        .collect();
    Ok(try_join_all(kinds.iter().map(Objects::graph)).await?.concat())
}

/// Returns the computer behind each machine, such as `aws:///us-east-1a/i-0123`.
pub(super) fn computers(graph: &Graph) -> BTreeMap<String, Option<String>> {
    let machines = graph.iter().filter(|(kind, _)| kind.resource.kind == "Machine");
    let id =
        |machine: &DynamicObject| machine.data["spec"]["providerID"].as_str().map(str::to_owned);
    machines.map(|(_, machine)| (machine.name_any(), id(machine))).collect()
}

/// Returns the machines that the destination has created, changed or deleted. The source may have lost some since they were copied.
pub(super) fn changed_computers(old: &Graph, new: &Graph, run: &str) -> Vec<String> {
    let (before, now) = (computers(old), computers(new));
    let changed = before.iter().filter(|(name, computer)| now.get(*name) != Some(computer));
    let created =
        new.iter().filter(|(kind, it)| kind.resource.kind == "Machine" && !is_of(it, run));
    changed.map(|(name, _)| name.clone()).chain(created.map(|(_, it)| it.name_any())).collect()
}

/// Returns the originals whose copies somebody has deleted. This ends computers when the pause ends, or lets nobody end them.
pub(super) fn deleted(originals: &Graph, copies: &Graph) -> Vec<String> {
    let is_deleted = |it: &DynamicObject| it.metadata.deletion_timestamp.is_some();
    let gone = originals.iter().filter(|original @ (kind, it)| {
        // Controllers that run may delete objects of other kinds, such as old templates.
        let is_needed = kind.resource.kind.ends_with("Machine");
        let is_harmful = |copy: &DynamicObject| {
            is_deleted(copy) && (is_needed || copy.annotations().contains_key(PAUSED))
        };
        !is_deleted(it) && namesake(copies, original).map_or(is_needed, is_harmful)
    });
    gone.map(|(kind, it)| format!("{} {}", kind.resource.kind, it.name_any())).collect()
}

/// Returns the object of a graph that has this kind and name.
pub(super) fn find<'a>(graph: &'a Graph, kind: &str, name: &str) -> Option<&'a DynamicObject> {
    let same = graph.iter().filter(|(its, _)| its.resource.kind == kind);
    same.map(|(_, it)| it).find(|it| it.metadata.name.as_deref() == Some(name))
}

/// Returns the object of a graph that has the same kind and name.
pub(super) fn namesake<'a>(
    graph: &'a Graph,
    (kind, object): &(Objects, DynamicObject),
) -> Option<&'a DynamicObject> {
    find(graph, &kind.resource.kind, &object.name_any())
}

/// Adds the pause annotation with this value to the objects that lack it, or removes it. Machines come before their owners.
pub(super) async fn pause_machines(graph: &Graph, value: Option<&str>) -> Result<(), RunbookError> {
    let patch = json!({ "metadata": { "annotations": { PAUSED: value } } });
    for (kind, object) in leaves_first(graph) {
        if object.annotations().contains_key(PAUSED) != value.is_some() {
            kind.merge(&object.name_any(), patch.clone()).await?;
        }
    }
    Ok(())
}

/// Returns the health checks that have this value in their pause annotation.
pub(super) fn health_checks(mut graph: Graph, pause: Option<&str>) -> Graph {
    graph.retain(|(kind, it)| {
        kind.resource.kind == "MachineHealthCheck"
            && it.annotations().get(PAUSED).map(String::as_str) == pause
    });
    graph
}

/// Leaves out the copies of machines and health checks that a person has paused on either side. `HyperShift` only pauses other kinds.
pub(super) fn without_held(mut copies: Graph, originals: &Graph, run: &str) -> Graph {
    let is_held =
        |it: &DynamicObject, ours| it.annotations().get(PAUSED).is_some_and(|by| by != ours);
    copies.retain(|copy @ (kind, it)| {
        // An undo that was abandoned has paused the original health checks under the name of its run.
        let is_held =
            is_held(it, "true") || namesake(originals, copy).is_some_and(|it| is_held(it, run));
        !is_held
            || !["Machine", "MachineHealthCheck"].iter().any(|it| kind.resource.kind.ends_with(it))
    });
    copies
}

/// Creates copies of the machines, and of everything that leads to them. No controller acts on a copy yet.
pub(super) async fn copy_machines(
    graph: &Graph,
    client: &Client,
    run: &str,
) -> Result<(), RunbookError> {
    let mut copies = BTreeMap::new();
    for (kind, object) in leaves_first(graph).into_iter().rev() {
        let mut copy = paused_machine(object);
        // The garbage collector deletes an object whose owner does not exist. The operators write the owners that are missing.
        let owners = object.owner_references().iter().filter_map(|owner| {
            let uid = copies.get(&owner.uid).cloned()?;
            Some(OwnerReference { uid, ..owner.clone() })
        });
        copy.metadata.owner_references = Some(owners.collect());
        let uid = kind.at(client).create(run, copy).await?;
        copies.insert(object.uid().unwrap_or_default(), uid);
    }
    Ok(())
}

/// Returns the copy of an object of Cluster API, on which no controller acts yet.
pub(super) fn paused_machine(object: &DynamicObject) -> DynamicObject {
    let mut copy = copy(object);
    copy.annotations_mut().insert(PAUSED.to_owned(), "true".to_owned());
    copy
}

/// Deletes the objects without harm to what they stand for.
pub(super) async fn forget(graph: &Graph) -> Result<(), RunbookError> {
    for (kind, object) in leaves_first(graph) {
        kind.forget(&object.name_any(), &object.uid().unwrap_or_default()).await?;
    }
    Ok(())
}

/// Returns the object as another cluster can create it: without its state, and without what only the old cluster knows.
pub(super) fn copy(object: &DynamicObject) -> DynamicObject {
    let mut copy = object.clone();
    copy.metadata = kube::api::ObjectMeta {
        name: object.metadata.name.clone(),
        labels: object.metadata.labels.clone(),
        annotations: object.metadata.annotations.clone(),
        ..kube::api::ObjectMeta::default()
    };
    copy.annotations_mut().retain(|name, _| !STALE.contains(&name.as_str()));
    if let Some(data) = copy.data.as_object_mut() {
        data.remove("status");
        // The Secrets of a service account.
        data.remove("secrets");
    }
    // The addresses of a Service, unless it has none on purpose.
    let is_headless = copy.data["spec"]["clusterIP"] == "None";
    if let Some(spec) =
        copy.data.get_mut("spec").and_then(Value::as_object_mut).filter(|_| !is_headless)
    {
        spec.remove("clusterIP");
        spec.remove("clusterIPs");
    }
    copy
}

/// Returns the names of the Secrets or `ConfigMaps` that a spec may refer to, as in `pullSecret: {name: …}`. An unknown field counts for both kinds.
pub(super) fn references(spec: &Value, kind: &str) -> BTreeSet<String> {
    let may_refer = |field: &str| match kind {
        "Secret" => !MAP_FIELDS.contains(&field),
        _ => !field.ends_with("Secret") && !field.ends_with("Key"),
    };
    match spec {
        Value::Object(members) => {
            // An object with a type, such as an identity provider, has a name of its own.
            let name = members.get("name").filter(|_| !members.contains_key("type"));
            let name = name.and_then(Value::as_str).map(str::to_owned);
            let fields = members.iter().filter(|(field, _)| may_refer(field));
            fields.flat_map(|(_, it)| references(it, kind)).chain(name).collect()
        }
        Value::Array(items) => items.iter().flat_map(|it| references(it, kind)).collect(),
        _ => BTreeSet::new(),
    }
}

/// Returns every object before its owners.
fn leaves_first(graph: &Graph) -> Vec<&(Objects, DynamicObject)> {
    let mut left: Vec<_> = graph.iter().collect();
    let mut sorted = Vec::new();
    while !left.is_empty() {
        let owners: BTreeSet<_> = left
            .iter()
            .flat_map(|(_, it)| it.owner_references())
            .map(|owner| owner.uid.clone())
            .collect();
        let owns = |it: &DynamicObject| it.uid().is_some_and(|uid| owners.contains(&uid));
        let (leaves, rest): (Vec<_>, Vec<_>) = left.iter().partition(|(_, it)| !owns(it));
        // Objects that own each other in a circle have no order.
        left = if leaves.is_empty() { Vec::new() } else { rest.clone() };
        sorted.extend(if leaves.is_empty() { rest } else { leaves });
    }
    sorted
}

#[cfg(test)]
mod tests {
    use hcp_testkit::{KubeEnv, eventually};

    use super::*;
    use crate::runbooks::PATIENCE;

    #[tokio::test]
    async fn an_object_that_two_moves_need_belongs_to_none_of_them() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        env.create_namespace("clusters").await.unwrap();
        let maps = Objects::new(&env.client(), "clusters", "v1", "ConfigMap");
        let map = |value| {
            let mut map = DynamicObject::new("ca", &maps.resource);
            map.data = json!({ "data": { "ca.crt": value }, "immutable": value == "fixed" });
            map
        };
        maps.create("a", map("fixed")).await.unwrap();
        maps.create("a", map("outdated")).await.unwrap();
        maps.create("a", map("x")).await.unwrap();
        assert!(is_of(&maps.get("ca").await.unwrap().unwrap(), "a"));
        maps.create("b", map("x")).await.unwrap();
        assert!(!maps.get("ca").await.unwrap().unwrap().annotations().contains_key(RUN));
        maps.create("a", map("x")).await.unwrap();
        let refused = maps.check(&map("y")).await.unwrap_err().to_string();
        assert!(refused.contains("another ConfigMap clusters/ca"), "{refused}");
    }

    #[tokio::test]
    async fn a_trial_finds_the_fields_that_a_crd_would_drop() {
        let Some(env) = KubeEnv::builder().start_or_skip().await.unwrap() else { return };
        let schema = json!({ "type": "object", "properties": { "old": { "type": "string" } } });
        let crd = json!({ "metadata": { "name": "pools.example.com" }, "spec": {
            "group": "example.com", "scope": "Namespaced", "names": { "kind": "Pool", "plural": "pools" },
            "versions": [{ "name": "v1", "served": true, "storage": true, "schema": { "openAPIV3Schema": schema } }],
        } });
        env.install_crds(&[serde_json::from_value(crd).unwrap()]).await.unwrap();
        let pools = Objects::new(&env.client(), "default", "example.com/v1", "Pool");
        let pool = |fields| DynamicObject::new("workers", &pools.resource).data(fields);
        pools.try_create(&pool(json!({ "old": "a" }))).await.unwrap();
        let refused = pools.try_create(&pool(json!({ "new": "a" }))).await.unwrap_err();
        assert!(refused.is_final() && refused.to_string().contains("\"new\""), "{refused}");
        assert!(pools.list().await.unwrap().is_empty());
    }

    #[tokio::test]
    async fn an_object_is_not_deleted_if_admission_gives_it_a_finalizer_back() {
        let group = "admissionregistration.k8s.io/v1beta1";
        let env = KubeEnv::builder()
            .apiserver_arg("--feature-gates=MutatingAdmissionPolicy=true")
            .apiserver_arg(format!("--runtime-config={group}=true"));
        let Some(env) = env.start_or_skip().await.unwrap() else { return };
        let add = "Object{ metadata: Object.metadata{ finalizers: ['example.com/keep'] } }";
        let rule = json!({ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["UPDATE"] });
        let policy = json!({
            "matchConstraints": { "resourceRules": [rule] }, "reinvocationPolicy": "Never",
            "mutations": [{ "patchType": "ApplyConfiguration", "applyConfiguration": { "expression": add } }],
        });
        for (kind, spec) in [
            ("MutatingAdmissionPolicy", policy),
            ("MutatingAdmissionPolicyBinding", json!({ "policyName": "keep" })),
        ] {
            let kind = Objects::new(&env.client(), "", group, kind).resource;
            let object = DynamicObject::new("keep", &kind).data(json!({ "spec": spec }));
            Api::all_with(env.client(), &kind)
                .create(&PostParams::default(), &object)
                .await
                .unwrap();
        }
        env.create_namespace("clusters").await.unwrap();
        let maps = Objects::new(&env.client(), "clusters", "v1", "ConfigMap");
        let uid = maps.create("a", DynamicObject::new("held", &maps.resource)).await.unwrap();
        let is_held = async || {
            maps.merge("held", json!({})).await.ok()?;
            maps.get("held").await.ok()??.metadata.finalizers
        };
        eventually("the policy", PATIENCE, is_held).await.unwrap();
        let refused = maps.forget("held", &uid).await.unwrap_err().to_string();
        assert!(refused.contains("example.com/keep"), "{refused}");
        assert_eq!(maps.get("held").await.unwrap().unwrap().metadata.deletion_timestamp, None);
    }

    #[tokio::test]
    async fn the_copy_of_a_health_check_that_a_person_has_paused_stays_paused() {
        let client =
            Client::try_from(kube::Config::new("http://127.0.0.1:1".parse().unwrap())).unwrap();
        let paused_by = |value: &str| {
            Vec::from(["MachineHealthCheck", "MachineSet"].map(|kind| {
                let kind = Objects::new(&client, "clusters-prod", "cluster.x-k8s.io/v1beta1", kind);
                let mut object = DynamicObject::new("prod", &kind.resource);
                object.annotations_mut().insert(PAUSED.to_owned(), value.to_owned());
                (kind, object)
            }))
        };
        for (copy, original, count) in [("true", "", 1), ("", "run", 1), ("true", "run", 2)] {
            let released = without_held(paused_by(copy), &paused_by(original), "run");
            let last = &*released.last().unwrap().0.resource.kind;
            assert_eq!((released.len(), last), (count, "MachineSet"));
        }
    }

    #[test]
    fn everything_that_is_referred_to_by_name_is_found() {
        let spec = json!({
            "pullSecret": { "name": "pull" }, "clusterName": "prod", "unknown": { "name": "new" },
            "secretEncryption": { "aescbc": { "activeKey": { "name": "key" } } },
            "config": [{ "name": "tuning" }], "identityProviders": [{ "name": "github", "type": "GitHub" }],
        });
        assert_eq!(Vec::from_iter(references(&spec, "Secret")), ["key", "new", "pull"]);
        assert_eq!(Vec::from_iter(references(&spec, "ConfigMap")), ["new", "tuning"]);
    }
}
