//! Commands on one real API server. The tests play the operators, each in a namespace of its own.

mod dump;
mod events;
pub(crate) mod gates;
mod metrics;
mod pasting;
mod samples;
mod scale;
mod secrets;
mod upgrade;

use std::io::{BufRead as _, BufReader, read_to_string};
use std::process::{Child, ChildStderr, Command, Stdio};
use std::time::Duration;

use hcp::core::api::crds;
use hcp::core::upgrade::Fleet;
use hcp_testkit::{KubeEnv, eventually};
use k8s_openapi::api::core::v1::{Event, Namespace};
use kube::ResourceExt as _;
use kube::api::{
    Api, ApiResource, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams, PostParams,
};
use serde_json::{Value, from_value, json};

use crate::{ends, hcpctl};

const HYPERSHIFT: &str = "hypershift.openshift.io/v1beta1";
const RBAC: &str = "rbac.authorization.k8s.io/v1";
const SAMPLE: &str = include_str!("../../../examples/data/preflight.yaml");
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

/// A management cluster. Commands run in the directory of its server.
pub(crate) struct Site<'a> {
    env: &'a KubeEnv,
}

/// A process that is killed when the value is dropped.
struct Running(Child);

/// A command whose progress the test reads.
pub(crate) struct Watched {
    process: Running,
    notes: BufReader<ChildStderr>,
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_work_on_a_real_api_server() {
    let env = KubeEnv::builder().start().await.unwrap();
    let site = Site::new(&env).await;
    samples::start(&site);
    Box::pin(scale::to_zero_and_back(&site)).await;
    Box::pin(events::are_written_or_missed_aloud(&site)).await;
    Box::pin(events::of_backups_and_unknown_names(&site)).await;
    Box::pin(status_names_a_run_without_a_pause(&site)).await;
    Box::pin(dump::of_both_clusters(&site)).await;
    Box::pin(upgrade::of_one_pool(&site)).await;
}

async fn status_names_a_run_without_a_pause(site: &Site<'_>) {
    site.create_cluster("runs").await;
    let journal = include_str!("../../../hcp-runbooks/tests/data/formats/journal-10.json");
    let lease =
        json!({ "metadata": { "name": "hcp-runbook", "annotations": { "hcp/runbook": journal } } });
    site.create("runs-prod", "coordination.k8s.io/v1", "Lease", lease).await;
    let status = site.run("status runs/prod", 1);
    for words in
        ["a restore is unfinished (step: stop-servers)", "`hcpctl restore runs/prod --kubeconfig /"]
    {
        assert!(status.contains(words), "{status}");
    }
    assert!(!status.contains("hcpctl unpause"), "there is no pause to end: {status}");
    let fleet = site.run("status -n runs -o json", 1);
    assert!(fleet.contains("a restore is unfinished"), "{fleet}");
}

#[test]
fn flags_that_do_not_fit_are_wrong_usage() {
    for (line, words) in [
        ("pool scale --to zero", "POOL"),
        ("pool scale a/b --cluster a/b --to zero", "cannot be used with"),
        ("pool scale a/b --to zero --drain-timeout 0s", "no limit"),
        ("pool scale a/b --to previous --drain-timeout 1m", "needs --to zero"),
        ("upgrade run --all --pool a --to 4.18", "cannot be used with"),
        ("upgrade run -l a=b --pool a --to 4.18", "cannot be used with"),
        ("upgrade plan --pool a --to 4.18", "CLUSTER"),
        ("dump a/b --hosted --hosted-kubeconfig a", "cannot be used with"),
        ("dump a/b --hosted-namespace shop", "--hosted"),
        ("dump a/b --access direct", "--hosted"),
        ("dump a/b --as-group a", "--as"),
        ("dump a/b --as=", "--as"),
        ("dump a/b --log-lines 0", "--log-lines"),
    ] {
        let (_, err) = ends(&mut hcpctl(line), 2);
        assert!(err.contains(words), "{line}\n{err}");
    }
}

impl<'a> Site<'a> {
    pub(crate) async fn new(env: &'a KubeEnv) -> Self {
        env.install_crds(&crds()).await.unwrap();
        Self { env }
    }

    fn command(&self, line: &str) -> Command {
        println!("$ hcpctl {line}");
        let mut command = hcpctl(line);
        command.env("KUBECONFIG", self.env.kubeconfig()).current_dir(self.env.dir());
        command
    }

    /// Checks the exit code, and returns standard error and then standard output.
    pub(crate) fn run(&self, line: &str, code: i32) -> String {
        let (out, err) = ends(&mut self.command(line), code);
        println!("{err}{out}");
        err + &out
    }

    pub(crate) fn start(&self, line: &str) -> Watched {
        let mut command = self.command(line);
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        Watched { notes: BufReader::new(child.stderr.take().unwrap()), process: Running(child) }
    }

    fn objects(&self, namespace: &str, version: &str, kind: &str) -> Api<DynamicObject> {
        let (group, version) = version.split_once('/').unwrap_or(("", version));
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
        match namespace {
            "" => Api::all_with(self.env.client(), &resource),
            _ => Api::namespaced_with(self.env.client(), namespace, &resource),
        }
    }

    /// Creates an object with its status, and its namespace if that is missing.
    async fn create(&self, namespace: &str, version: &str, kind: &str, mut object: Value) {
        let namespaces = Api::<Namespace>::all(self.env.client());
        if !namespace.is_empty() && namespaces.get_opt(namespace).await.unwrap().is_none() {
            self.env.create_namespace(namespace).await.unwrap();
        }
        object["apiVersion"] = version.into();
        object["kind"] = kind.into();
        object["metadata"]["namespace"] = namespace.into();
        let objects = self.objects(namespace, version, kind);
        let wanted = from_value(object.clone()).unwrap();
        let created = objects.create(&PostParams::default(), &wanted).await.unwrap();
        if object["status"].is_object() && created.data["status"] != object["status"] {
            set_status(&objects, &created.name_any(), object["status"].take()).await;
        }
    }

    /// Creates the healthy cluster `prod` with the release 4.16.20.
    pub(crate) async fn create_cluster(&self, namespace: &str) {
        let fleet = Fleet::from_yaml(SAMPLE).unwrap();
        let mut cluster = json!(fleet.clusters().next().unwrap().hosted_cluster.unwrap());
        // A merge patch would drop the `null` of this required field.
        cluster["status"]["version"]["availableUpdates"] = json!([]);
        self.create(namespace, HYPERSHIFT, "HostedCluster", cluster).await;
    }

    /// Returns the reasons of this program's Events, the oldest first.
    pub(crate) async fn reasons(&self, namespace: &str) -> Vec<String> {
        self.events(namespace).await.into_iter().filter_map(|event| event.reason).collect()
    }

    async fn events(&self, namespace: &str) -> Vec<Event> {
        let events = Api::<Event>::namespaced(self.env.client(), namespace);
        let mut ours =
            events.list(&ListParams::default().fields("source=hcp")).await.unwrap().items;
        ours.sort_by_key(|event| event.resource_version().unwrap().parse::<u64>().unwrap());
        ours
    }

    /// Gives a user these rules in a namespace, and waits until the first resource can be listed.
    async fn allow(&self, user: &str, namespace: &str, first: (&str, &str), rules: Value) {
        let role = json!({ "metadata": { "name": user }, "rules": rules });
        self.create(namespace, RBAC, "Role", role).await;
        let binding = json!({
            "metadata": { "name": user }, "subjects": [{ "kind": "User", "name": user }],
            "roleRef": { "apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": user },
        });
        self.create(namespace, RBAC, "RoleBinding", binding).await;
        let url = self.objects(namespace, first.0, first.1).resource_url().to_owned();
        let client = self.env.client_for(user, &[]).unwrap();
        let lists = async || {
            let request = kube::core::Request::new(&url).list(&ListParams::default()).unwrap();
            client.request_text(request).await.ok()
        };
        eventually("the role", CHANGE_TIMEOUT, lists).await.unwrap();
    }
}

/// Returns a healthy pool of `prod` with three nodes.
fn pool(name: &str, version: &str) -> Value {
    let fleet = Fleet::from_yaml(SAMPLE).unwrap();
    let text = json!(fleet.clusters().next().unwrap().node_pools[1]).to_string();
    text.replace("prod-workers", name).replace("4.16.20", version).parse().unwrap()
}

/// Writes a status whose conditions speak of the present spec.
async fn set_status(objects: &Api<DynamicObject>, name: &str, mut status: Value) {
    let generation = objects.get(name).await.unwrap().metadata.generation;
    let conditions = status.get_mut("conditions").and_then(Value::as_array_mut);
    for condition in conditions.into_iter().flatten() {
        condition["observedGeneration"] = generation.into();
    }
    let patch = Patch::Merge(json!({ "status": status }));
    objects.patch_status(name, &PatchParams::default(), &patch).await.unwrap();
}

impl Watched {
    pub(crate) fn until(&mut self, words: &str) {
        let mut line = String::new();
        while !line.contains(words) {
            line.clear();
            assert_ne!(self.notes.read_line(&mut line).unwrap(), 0, "it never said {words:?}");
            print!("{line}");
        }
    }

    /// Waits for the end, checks the exit code, and returns standard output.
    fn ends(mut self, code: i32) -> String {
        let notes = read_to_string(self.notes).unwrap();
        let out = read_to_string(self.process.0.stdout.take().unwrap()).unwrap();
        println!("{notes}{out}");
        assert_eq!(self.process.0.wait().unwrap().code(), Some(code));
        out
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}
