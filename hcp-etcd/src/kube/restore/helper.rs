//! The helper pod of a member: its manifest and its scripts. Pure.
//!
//! One container receives the data, and the last one waits for the swap. For an etcd that is newer
//! than our writer, a container between them runs `etcdutl` in the image of etcd.

mod state;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};
use kube::ResourceExt as _;
use serde_json::{Value, json};

pub(super) use self::state::Helper;
use super::view::{MemberView, SetView, node_of, volume_of};
use super::{SetRestore, SetRestoreError};
use crate::backup::tasks::restore::Run;
use crate::kube::layout::Layout;
use crate::snapshot::restore::MARK;
use hcp_core::internal::placement::{CORDON, Demands};

const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
/// The container of a trial that checks the helper image, and the prefix of those that pull an image.
const TOOLS: &str = "tools";
const IMAGE: &str = "image-";
const UNPACK: &str = "unpack";
pub(super) const RECEIVE: &str = "receive";
pub(super) const HOLD: &str = "hold";
/// The label of a helper pod, whose value is the name of the `StatefulSet`, and its annotation with the token of the restore.
const HELPER: &str = "etcd.hcp/restore-v1";

const FIND_TOOLS: &str = r#"for tool in cat dd df ls mkdir mv rm sleep sync tail; do
    command -v $tool >/dev/null || { echo "the helper image lacks $tool"; exit 1; }
done"#;

const AWAIT_DATA: &str = r#"trap 'rm -rf "$WORK"; exit 143' TERM
umask 077
rm -rf "$WORK"
mkdir -p "$WORK"
: >/dev/shm/ready
until [ -e "$WORK/data" ] || [ -e "$WORK/snapshot.db" ]; do sleep 1 & wait; done"#;

const AWAIT_SWAP: &str = r#"trap 'rm -rf "$WORK"; exit 0' TERM
rm -f "$WORK/snapshot.db"
while :; do sleep 1 & wait; done"#;

/// Each `mv` is one step, and no member runs, so this may be killed at any point and run again.
pub(super) const SWAP: &str = r#"if [ -d "$WORK/data/member" ]; then printf %s "$TOKEN" >"$WORK/data/member/$MARK"; fi
sync
if [ "$(cat "$DATA/member/$MARK" 2>/dev/null)" != "$TOKEN" ]; then
    [ -d "$WORK/data/member" ]
    for old in "${WAL:-}" ${STALE:-}; do
        if [ -e "$old" ]; then mkdir -p "$DATA/member"; mv "$old" "$DATA/member/"; fi
    done
    number=1
    while [ -e "$DATA/member.old-$number" ]; do number=$((number + 1)); done
    if [ -e "$DATA/member" ]; then mv "$DATA/member" "$DATA/member.old-$number"; fi
    mv "$WORK/data/member" "$DATA/member"
fi
if [ -n "${WAL:-}" ] && [ ! -e "$WAL" ]; then mkdir -p "${WAL%/*}"; mv "$DATA/member/wal" "$WAL"; fi
sync"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The pod mounts no volume, and only tries the helper image and the images of the template.
    Trial,
    Fill,
}

impl Purpose {
    pub(super) fn token(self, run: &Run) -> String {
        run.token() + if self == Self::Trial { "-trial" } else { "" }
    }
}

pub(super) fn is_ours(pod: &Pod) -> bool {
    pod.labels().contains_key(HELPER)
}

/// Returns `true` if a helper still waits for a node that its member has left.
pub(super) fn is_misplaced(pod: &Pod, node: Option<&str>) -> bool {
    let spec = json!(pod.spec);
    let term = &spec["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"][0];
    let is_pinned = spec["affinity"]["podAntiAffinity"].is_null();
    let pin = term["matchFields"][0]["values"][0].as_str().filter(|_| is_pinned);
    node_of(pod).is_none() && pin.is_some() && pin != node
}

pub(super) fn name_of(member: &str) -> String {
    format!("hcp-restore-{member}")
}

/// Returns `true` if the helper expects a snapshot instead of a directory, as those of 0.1.3 do.
pub(super) fn runs_etcdutl(pod: &Pod) -> bool {
    pod.spec
        .iter()
        .flat_map(|spec| &spec.init_containers)
        .flatten()
        .any(|found| found.name == UNPACK)
}

impl SetRestore {
    /// Returns the helper of a member with each choice of [`resources`], the best choice first.
    pub(super) fn helper_pods(
        &self,
        view: &SetView,
        member: &MemberView,
        purpose: Purpose,
    ) -> Result<Vec<Pod>, SetRestoreError> {
        let name = &member.name;
        let unreadable = || {
            SetRestoreError::Stalled(format!(
                "the path of the data directory of {name} cannot be determined from the \
                 StatefulSet's pod template; check --data-dir and its volume mount in that \
                 template"
            ))
        };
        // After the stop, a change of the template must not keep the data from the members.
        let layout = self.layout(if purpose == Purpose::Trial { &view.set } else { &self.set })?;
        let template = layout.pod;
        let (admitted, etcd) = admitted(view, member, &layout);
        let mut spec = match purpose {
            Purpose::Trial => self.trial_spec(&layout),
            Purpose::Fill => self.filling_spec(&layout, name).ok_or_else(unreadable)?,
        };
        spec["restartPolicy"] = json!("Never");
        spec["automountServiceAccountToken"] = json!(false);
        spec["serviceAccountName"] = json!(template.service_account_name);
        spec["imagePullSecrets"] = json!(template.image_pull_secrets);
        spec["securityContext"] = json!(admitted.security_context);
        spec["priorityClassName"] = json!(template.priority_class_name);
        spec["nodeSelector"] = json!(template.node_selector);
        if purpose == Purpose::Trial && self.asks_scheduler(view, member)? {
            spec["tolerations"] = json!(template.tolerations);
            spec["affinity"] = affinity(&layout, member, None);
            spec["volumes"] = unmounted_claims(member);
        } else {
            spec["tolerations"] = tolerations(template, member);
            spec["affinity"] = affinity(&layout, member, view.mounting_node(member));
        }
        // With the labels of the members, the pod would join their Service.
        let mut metadata = json!({
            "name": name_of(name), "labels": { HELPER: layout.set.name_any() },
            "annotations": { HELPER: purpose.token(&self.journal.run) },
        });
        copy_opt_outs(&json!(layout.spec.template.metadata), &mut metadata);
        let variants = resources(etcd, purpose).into_iter().map(|resources| {
            for list in ["initContainers", "containers"] {
                for container in spec[list].as_array_mut().into_iter().flatten() {
                    container["securityContext"] = json!(etcd.security_context);
                    container["resources"] = resources.clone();
                    container["terminationMessagePolicy"] = json!("FallbackToLogsOnError");
                }
            }
            serde_json::from_value(json!({ "metadata": metadata, "spec": spec }))
                .map_err(|_| unreadable())
        });
        variants.collect()
    }

    /// Returns `true` if the trial must show that a serving member would get a node again, because the
    /// nodes or volumes cannot be read. The scheduler rejects any second pod of a `ReadWriteOncePod` claim.
    pub(super) fn asks_scheduler(
        &self,
        view: &SetView,
        member: &MemberView,
    ) -> Result<bool, SetRestoreError> {
        let serves = self.serves && self.silent.iter().all(|name| name.as_str() != member.name);
        Ok(serves && !view.unchecked.is_empty() && !self.has_exclusive_volumes()?)
    }

    fn trial_spec(&self, layout: &Layout<'_>) -> Value {
        let of_template = layout.pod.init_containers.iter().flatten().chain(&layout.pod.containers);
        let images: BTreeMap<_, _> =
            of_template.map(|found| (&found.image, &found.image_pull_policy)).collect();
        let mut containers = vec![self.shell(TOOLS, FIND_TOOLS)];
        if self.database.is_none() {
            containers.push(json!({ "name": UNPACK, "image": layout.container.image, "command": ["etcdutl", "version"] }));
        }
        containers.extend(images.into_iter().enumerate().map(|(index, (image, policy))| {
            json!({ "name": format!("{IMAGE}{index}"), "image": image, "imagePullPolicy": policy, "command": ["etcd", "--version"] })
        }));
        json!({ "containers": containers })
    }

    fn filling_spec(&self, layout: &Layout<'_>, member: &str) -> Option<Value> {
        let data = layout.data_dir(member)?;
        let mount = layout.data_mount_of(member)?;
        let run = &self.journal.run;
        let work = format!("{data}/restoring-hcp");
        let (_, peer_url) = run.members.iter().find(|(name, _)| name.as_str() == member)?;
        let wal = layout.wal_dir(member).unwrap_or_default();
        let stale = layout.stale_files().join(" ");
        let variables = [
            ("DATA", &*data),
            ("WORK", &work),
            ("WAL", &wal),
            ("STALE", &stale),
            ("MARK", MARK),
            ("TOKEN", &run.token()),
        ]
        .map(|(name, value)| json!({ "name": name, "value": value }));
        let mounting = |mut container: Value| {
            container["env"] = json!(variables);
            container["volumeMounts"] = json!([mount]);
            container
        };
        let unpack = json!([
            "etcdutl",
            "snapshot",
            "restore",
            format!("{work}/snapshot.db"),
            format!("--data-dir={work}/data"),
            format!("--name={member}"),
            format!("--initial-advertise-peer-urls={peer_url}"),
            format!("--initial-cluster={}", run.initial_cluster()),
            format!("--initial-cluster-token={}", self.journal.cluster_token()),
            format!("--bump-revision={}", self.journal.revision - self.source.snapshot.revision),
            "--mark-compacted",
        ]);
        let unpack = json!({ "name": UNPACK, "image": layout.container.image, "command": unpack });
        let mut steps = vec![mounting(self.shell(RECEIVE, AWAIT_DATA))];
        steps.extend(self.database.is_none().then(|| mounting(unpack)));
        Some(json!({
            "initContainers": steps,
            "containers": [mounting(self.shell(HOLD, AWAIT_SWAP))],
            "volumes": [{ "name": mount.name, "persistentVolumeClaim": { "claimName": format!("{}-{member}", mount.name) } }],
        }))
    }

    fn shell(&self, name: &str, script: &str) -> Value {
        json!({ "name": name, "image": self.helper_image, "command": ["/bin/sh", "-ec", script] })
    }
}

/// Copies the labels and annotations with which the template of the members refuses a sidecar. No
/// Service selects pods by these alone.
fn copy_opt_outs(template: &Value, helper: &mut Value) {
    for part in ["labels", "annotations"] {
        for (key, value) in template[part].as_object().into_iter().flatten() {
            let is_off = ["false", "disabled"].contains(&value.as_str().unwrap_or_default());
            if is_off && key.contains("inject") {
                helper[part][key] = value.clone();
            }
        }
    }
}

/// Returns a member's pod and container as admission has made them. OpenShift sets their user and labels.
fn admitted<'a>(
    view: &'a SetView,
    member: &'a MemberView,
    layout: &Layout<'a>,
) -> (&'a PodSpec, &'a Container) {
    let pods = member.pod.as_deref().into_iter().chain(view.pods());
    let mut specs = pods.filter(|pod| !view.is_outdated(pod)).filter_map(|pod| pod.spec.as_ref());
    let found = specs.find_map(|spec| {
        Some((spec, spec.containers.iter().find(|found| found.name == layout.container.name)?))
    });
    found.unwrap_or((layout.pod, layout.container))
}

/// A quota may demand limits, or lack the room for those of the member. A `LimitRange` may demand
/// higher requests, which the node may lack the room for.
fn resources(member: &Container, purpose: Purpose) -> Vec<Value> {
    let own = member.resources.clone().unwrap_or_default();
    let [requests, limits] = [own.requests, own.limits].map(|all| {
        let mut all = all.unwrap_or_default();
        all.retain(|name, _| ["cpu", "memory", "ephemeral-storage"].contains(&name.as_str()));
        all
    });
    let little = json!({ "cpu": "10m", "memory": "50Mi" });
    let mut choices = vec![
        json!({ "requests": little, "limits": limits }),
        json!({ "requests": little }),
        json!({ "requests": requests, "limits": limits }),
    ];
    if purpose == Purpose::Trial {
        // The containers of a trial run together, so their resources add up.
        let requests = json!({ "cpu": "2m", "memory": "12Mi" });
        choices.insert(
            0,
            json!({ "requests": requests, "limits": { "cpu": "200m", "memory": "128Mi" } }),
        );
    }
    choices
}

/// The scheduler obeys the node affinity of a volume, even if no container mounts that volume.
fn unmounted_claims(member: &MemberView) -> Value {
    let volumes = member.claims.iter().enumerate().map(|(index, claim)| {
        json!({ "name": format!("claim-{index}"), "persistentVolumeClaim": { "claimName": claim.name_any() } })
    });
    volumes.collect()
}

/// The node of the member or of its volume may be cordoned. A new volume must not get such a node.
fn tolerations(template: &PodSpec, member: &MemberView) -> Value {
    let mut all: Vec<_> = template.tolerations.iter().flatten().map(|own| json!(own)).collect();
    if member.pod.as_deref().and_then(node_of).is_some() {
        all.push(json!({ "operator": "Exists", "effect": "NoSchedule" }));
    } else if member.claims.iter().any(|claim| volume_of(claim).is_some()) {
        all.push(json!({ "key": CORDON, "operator": "Exists", "effect": "NoSchedule" }));
    }
    all.into()
}

/// A volume can be mounted twice, but only on one node. A helper decides the place of a new volume,
/// so the helpers keep apart as the members do.
fn affinity(layout: &Layout<'_>, member: &MemberView, mounting_node: Option<&str>) -> Value {
    let term = |node| json!({ "matchFields": [{ "key": "metadata.name", "operator": "In", "values": [node] }] });
    if let Some(node) = mounting_node {
        return json!({ "nodeAffinity": { REQUIRED: { "nodeSelectorTerms": [term(node)] } } });
    }
    let last_node = member.pod.as_deref().and_then(node_of);
    let preferred = last_node.map(|node| json!([{ "weight": 100, "preference": term(node) }]));
    let demands = Demands::read(&json!({ "spec": layout.pod }));
    let others = json!({ "matchLabels": { HELPER: layout.set.name_any() } });
    // The terms may concern other pods, so they do not apply to a member that has had a node.
    let keys = demands.spread.iter().filter(|_| last_node.is_none());
    let apart: Vec<_> =
        keys.map(|key| json!({ "topologyKey": key, "labelSelector": others })).collect();
    json!({
        "nodeAffinity": { REQUIRED: demands.affinity, "preferredDuringSchedulingIgnoredDuringExecution": preferred },
        "podAntiAffinity": { REQUIRED: apart },
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn a_helper_gets_the_opt_out_of_the_template_but_not_its_other_labels() {
        let labels = json!({ "app": "etcd", "sidecar.istio.io/inject": "false" });
        let annotations = json!({ "linkerd.io/inject": "disabled", "vault/agent-inject": "true" });
        let mut helper = json!({});
        super::copy_opt_outs(&json!({ "labels": labels, "annotations": annotations }), &mut helper);
        assert_eq!(helper["labels"], json!({ "sidecar.istio.io/inject": "false" }));
        assert_eq!(helper["annotations"], json!({ "linkerd.io/inject": "disabled" }));
    }
}
