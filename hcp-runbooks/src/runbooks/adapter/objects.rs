//! Requests for objects of any kind.

use std::sync::Arc;

use hcp_core::list_in_pages;
use http::Request;
use http::header::CONTENT_TYPE;
use kube::api::{
    Api, DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams, Preconditions,
    PropagationPolicy,
};
use kube::core::PartialObjectMeta;
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};

use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{Collection, MANAGER, Meta, Object, RUN};

/// The number of attempts to delete an object before its controller changes it again.
const DELETE_ATTEMPTS: usize = 100;

/// The objects of one kind in one namespace of one side. An empty name stands for the whole cluster.
pub(super) struct Objects {
    pub(super) collection: Arc<Collection>,
    pub(super) api: Api<DynamicObject>,
}

impl Objects {
    pub(super) fn new(client: &Client, namespace: &str, api_version: &str, kind: &str) -> Self {
        Self::of(client, &Collection::new(namespace, api_version, kind))
    }

    pub(super) fn of(client: &Client, collection: &Arc<Collection>) -> Self {
        let api = match collection.namespace.as_str() {
            "" => Api::all_with(client.clone(), &collection.resource),
            namespace => Api::namespaced_with(client.clone(), namespace, &collection.resource),
        };
        Self { collection: collection.clone(), api }
    }

    /// Lists the objects, or none if the cluster does not know their kind.
    pub(super) async fn list(&self) -> Result<Vec<DynamicObject>, Fault> {
        self.list_with(Some).await
    }

    /// Does the same, but keeps only what `keep` returns. Other clusters may have many large objects here.
    pub(super) async fn list_with<T>(
        &self,
        keep: impl FnMut(DynamicObject) -> Option<T>,
    ) -> Result<Vec<T>, Fault> {
        self.listed(list_in_pages(&self.api, &ListParams::default(), keep).await)
    }

    /// Lists only the metadata. The server does not send the data of Secrets then.
    pub(super) async fn metas(self) -> Result<Vec<Meta>, Fault> {
        let Collection { namespace, resource } = &*self.collection;
        let api = Api::namespaced_with(self.api.clone().into_client(), namespace, resource);
        let read = |found: PartialObjectMeta<DynamicObject>| {
            let object = DynamicObject { types: None, metadata: found.metadata, data: Value::Null };
            Some(Meta::read(&self.collection, &object))
        };
        self.listed(list_in_pages(&api, &ListParams::default(), read).await)
    }

    fn listed<T>(&self, answer: kube::Result<Vec<T>>) -> Result<Vec<T>, Fault> {
        let place = match self.collection.namespace.as_str() {
            "" => "in the whole cluster".to_owned(),
            namespace => format!("in {namespace}"),
        };
        match answer {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(Vec::new()),
            listed => listed.map_err(self.failed("list", &place)),
        }
    }

    pub(super) async fn get(&self, name: &str) -> Result<Option<DynamicObject>, Fault> {
        self.api.get_opt(name).await.map_err(self.failed("read", name))
    }

    /// Does the same for a kind that a server need not know. Its answer then names no reason.
    pub(super) async fn get_if_served(&self, name: &str) -> Result<Option<DynamicObject>, Fault> {
        match self.api.get(name).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
            read => read.map(Some).map_err(self.failed("read", name)),
        }
    }

    /// Reads an object that must exist.
    pub(super) async fn require(&self, name: &str) -> Result<DynamicObject, Fault> {
        self.api.get(name).await.map_err(self.failed("read", name))
    }

    pub(super) async fn view<T: Object>(self, name: &str) -> Result<Option<T>, Fault> {
        Ok(self.get(name).await?.map(|object| T::read(&self.collection, &object)))
    }

    pub(super) async fn views<T: Object>(self) -> Result<Vec<T>, Fault> {
        self.list_with(|object| Some(T::read(&self.collection, &object))).await
    }

    /// Returns the views of the objects that have this value in a field of their spec.
    pub(super) async fn views_with<T: Object>(
        self,
        field: &str,
        value: &str,
    ) -> Result<Vec<T>, Fault> {
        let read = |object: DynamicObject| {
            (object.data["spec"][field] == value).then(|| T::read(&self.collection, &object))
        };
        self.list_with(read).await
    }

    pub(super) async fn merge(&self, name: &str, patch: Value) -> Result<(), Fault> {
        let patched = self.api.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
        patched.map(drop).map_err(self.failed("change", name))
    }

    /// Changes an object, if it is still as it was `read`.
    pub(super) async fn update(&self, read: &DynamicObject, mut patch: Value) -> Result<(), Fault> {
        patch["metadata"]["resourceVersion"] = read.resource_version().into();
        self.merge(&read.name_any(), patch).await
    }

    /// Creates an object, unless this run has created it already. Brings the data of such a Secret or
    /// ConfigMap up to date. Returns the UID.
    pub(super) async fn create(
        &self,
        run: &str,
        mut object: DynamicObject,
    ) -> Result<String, Fault> {
        object.annotations_mut().insert(RUN.to_owned(), run.to_owned());
        let name = object.name_any();
        let ours = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
        if let Some(found) = self.get(&name).await? {
            let uid = found.uid().unwrap_or_default();
            if found.annotations().get(RUN).is_none_or(|creator| creator != run) {
                return self.share(&found, &object).await.map(|()| uid);
            } else if ["data", "binaryData"]
                .iter()
                .all(|field| found.data[field] == object.data[field])
            {
                return Ok(uid);
            } else if found.data["immutable"] != true {
                object.metadata = found.metadata;
                self.api
                    .replace(&name, &ours, &object)
                    .await
                    .map_err(self.failed("change", &name))?;
                return Ok(uid);
            }
            self.delete(&name, Some(&uid)).await?;
        }
        let created =
            self.api.create(&ours, &object).await.map_err(self.failed("create", &name))?;
        Ok(created.uid().unwrap_or_default())
    }

    /// Uses an object that somebody else has created, if it has the `wanted` data.
    async fn share(&self, found: &DynamicObject, wanted: &DynamicObject) -> Result<(), Fault> {
        if found.data != wanted.data {
            return Err(Refusal::NameTaken { object: self.describe(&found.name_any()) }.into());
        }
        if found.annotations().contains_key(RUN) {
            // Another move has created the object, and its undo would delete it.
            self.merge(&found.name_any(), json!({ "metadata": { "annotations": { RUN: null } } }))
                .await?;
        }
        Ok(())
    }

    /// Asks the API server if it would create the object with all its fields. Changes nothing.
    pub(super) async fn try_create(&self, object: &DynamicObject) -> Result<(), Fault> {
        let name = object.name_any();
        match self.dry_run(object, "Strict").await {
            // If only the strict request fails, the server would drop fields that it does not know.
            Err(kube::Error::Api(status)) if status.code == 400 || status.code == 422 => {
                self.dry_run(object, "Ignore").await.map_err(self.failed("create", &name))?;
                Err(Refusal::FieldsDropped { object: self.describe(&name), answer: status.message }
                    .into())
            }
            created => created.map_err(self.failed("create", &name)),
        }
    }

    async fn dry_run(&self, object: &DynamicObject, validation: &str) -> kube::Result<()> {
        // `PostParams` has no option for the validation.
        let url = format!("{}?dryRun=All&fieldValidation={validation}", self.api.resource_url());
        let body = serde_json::to_vec(object).map_err(kube::Error::SerdeError)?;
        let request = Request::post(url).header(CONTENT_TYPE, "application/json").body(body);
        let client = self.api.clone().into_client();
        client.request_text(request.map_err(kube::Error::HttpError)?).await.map(drop)
    }

    /// Deletes an object in the ordinary way, with what it stands for.
    pub(super) async fn delete(&self, name: &str, uid: Option<&str>) -> Result<(), Fault> {
        let this = Preconditions { uid: uid.map(str::to_owned), resource_version: None };
        match self.api.delete(name, &DeleteParams::default().preconditions(this)).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            deleted => deleted.map(drop).map_err(self.failed("delete", name)),
        }
    }

    /// Deletes an object at once. Its controller never sees that it is being deleted, and so leaves
    /// alone what it stands for.
    pub(super) async fn forget(&self, name: &str, uid: &str) -> Result<(), Fault> {
        for _ in 0..DELETE_ATTEMPTS {
            let Some(object) = self.get(name).await? else { return Ok(()) };
            if object.uid().as_deref() != Some(uid) {
                return Ok(());
            }
            let free = json!({ "metadata": { "finalizers": null, "resourceVersion": object.resource_version() } });
            let free = self.api.patch(name, &PatchParams::default(), &Patch::Merge(free)).await;
            let deleted = match free {
                Ok(held) if !held.finalizers().is_empty() => {
                    let finalizers = held.finalizers().join(", ");
                    return Err(Refusal::FinalizersKept {
                        object: self.describe(name),
                        finalizers,
                    }
                    .into());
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

        Err(Refusal::ObjectContended { object: self.describe(name) }.into())
    }

    fn describe(&self, name: &str) -> String {
        format!("{} {}/{name}", self.collection.resource.kind, self.collection.namespace)
    }

    fn failed(&self, verb: &str, name: &str) -> impl FnOnce(kube::Error) -> Fault + use<> {
        Fault::api(format!("{verb} {} {name}", self.collection.resource.plural))
    }
}
