//! Follows a failing pod to the deepest broken object: its node, claim, storage, image or Secret.

use hcp_core::api::HostedCluster;
use hcp_core::jiff::{SignedDuration, Timestamp};

use super::trouble::{Kind, Trouble};
use crate::incidents::evidence::{Warning, Warnings};
use crate::incidents::nodes::{FaultKind, NodeFault};
use crate::incidents::placement::Nodes;
use crate::incidents::words::{is_named_in_spec, is_refused_pull, missing_object};
use crate::incidents::{ObjectName, PodWait};

/// A claim is created just before its pod, and its controller repeats an Event within this time.
const CLAIM_LEAD: SignedDuration = SignedDuration::from_mins(5);
/// The words with which the scheduler rejects a node that has this fault.
const REJECTIONS: [(&str, FaultKind); 4] = [
    ("node.kubernetes.io/unreachable", FaultKind::NotReady),
    ("node.kubernetes.io/not-ready", FaultKind::NotReady),
    ("-pressure", FaultKind::Pressure),
    ("were unschedulable", FaultKind::Cordoned),
];

/// The object that a pod waits for, and a line with the evidence.
pub(super) struct Root {
    pub(super) object: ObjectName,
    pub(super) line: String,
    pub(super) is_missing: bool,
    /// The beginning of the fault, if the object records it.
    pub(super) since: Option<Timestamp>,
    pub(super) wait: Option<PodWait>,
}

impl Root {
    const fn existing(object: ObjectName, line: String) -> Self {
        Self { object, line, is_missing: false, since: None, wait: None }
    }

    fn of_node(name: &str, fault: &NodeFault) -> Self {
        Self {
            since: fault.since,
            ..Self::existing(ObjectName::global("Node", name), fault.text.clone())
        }
    }
}

/// The things on which the pods of one namespace depend.
#[derive(Clone, Copy)]
pub(crate) struct Dependencies<'a> {
    pub(crate) namespace: &'a str,
    pub(crate) nodes: &'a Nodes,
    pub(crate) warnings: &'a Warnings,
    /// The cluster, if the namespace is that of its control plane.
    pub(crate) cluster: Option<&'a HostedCluster>,
}

impl Dependencies<'_> {
    /// The pods of a `StatefulSet` reuse their names, so older Events do not count.
    pub(super) fn warning(&self, Trouble { pod, kind, .. }: &Trouble<'_>) -> Option<&Warning> {
        let is_explained = matches!(
            kind,
            Kind::Stranded | Kind::Unschedulable | Kind::Evicted | Kind::OutOfMemory
        );
        let name = ObjectName::new("Pod", self.namespace, &pod.name);
        self.warnings.of(&name, pod.created).filter(|_| !is_explained)
    }

    /// Returns `None` if the evidence ends at the pod. `all` are the troubles of its namespace.
    pub(super) fn root(&self, trouble: &Trouble<'_>, all: &[Trouble<'_>]) -> Option<Root> {
        match trouble.kind {
            Kind::Stranded | Kind::Evicted => self.broken_node(trouble),
            Kind::Unschedulable => self
                .missing(&trouble.text)
                .or_else(|| self.unbound_claim(trouble))
                .or_else(|| self.rejected_node(trouble, all)),
            Kind::CannotStart => self.missing(&trouble.text).or_else(|| self.of_start(trouble)),
            _ => None,
        }
    }

    /// Returns the image that cannot be pulled, and the words of the kubelet.
    pub(super) fn failed_pull<'t>(&self, trouble: &Trouble<'t>) -> Option<(&'t str, String)> {
        let mut containers = trouble.pod.containers.iter();
        let container = containers.find(|found| Some(&*found.name) == trouble.container)?;
        let (reason, message) = container.waiting.as_ref()?;
        let event = self.warning(trouble).map_or("", |warning| &warning.message);
        (trouble.kind == Kind::CannotPull)
            .then(|| (&*container.image, format!("{reason}: {message} {event}")))
    }

    /// Returns the registry that does not answer, or else the image. Credentials are not shared.
    pub(super) fn source_of_image(&self, trouble: &Trouble<'_>) -> Option<String> {
        let (image, evidence) =
            self.failed_pull(trouble).filter(|(_, evidence)| !is_refused_pull(evidence))?;
        let outages =
            ["dial tcp", ": EOF", "x509", "Bad Gateway", "Service Unavailable", "toomanyrequests"];
        Some(if outages.iter().any(|words| evidence.contains(words)) {
            format!("registry {}", image.split('/').next()?)
        } else {
            format!("image {image}")
        })
    }

    fn broken_node(&self, trouble: &Trouble<'_>) -> Option<Root> {
        let name = trouble.pod.node.as_ref()?;
        let fault =
            self.nodes.faults.get(name).filter(|fault| fault.kind != FaultKind::Cordoned)?;
        Some(Root::of_node(name, fault))
    }

    /// The scheduler names no node. So this needs a replica that is stranded, or a single candidate.
    fn rejected_node(&self, trouble: &Trouble<'_>, all: &[Trouble<'_>]) -> Option<Root> {
        let mut stranded = all.iter().filter(|other| other.kind == Kind::Stranded);
        if let Some(replaced) = stranded.find(|other| other.pod.component == trouble.pod.component)
        {
            return self.broken_node(replaced);
        }
        let mut candidates = self.nodes.faults.iter().filter(|(_, fault)| {
            REJECTIONS.iter().any(|(words, kind)| {
                let has_fault =
                    fault.kind == *kind || (fault.is_rebooting && *kind == FaultKind::Cordoned);
                has_fault && trouble.text.contains(words)
            })
        });
        let (name, fault) = candidates.next()?;
        if candidates.next().is_some() || trouble.text.contains("Insufficient") {
            return None;
        }
        let wait = fault.is_rebooting.then_some(PodWait::NodeUpdate);
        Some(Root { wait, ..Root::of_node(name, fault) })
    }

    fn unbound_claim(&self, Trouble { pod, text, .. }: &Trouble<'_>) -> Option<Root> {
        let since = pod.created.checked_sub(CLAIM_LEAD).ok()?;
        let warned = pod.claims.iter().find_map(|name| {
            let object = self.claim(name);
            let warning = self.warnings.of(&object, since)?;
            let line = format!("claim {name}, {}", warning.line());
            Some(match self.missing(&line) {
                Some(class) => Root { line: format!("{}\n{line}", class.line), ..class },
                None => Root::existing(object, line),
            })
        });
        let is_unbound = ["unbound immediate", "VolumeBinding", "volumes to bind"]
            .iter()
            .any(|words| text.contains(words));
        warned.or_else(|| {
            let name = pod.claims.first().filter(|_| is_unbound)?;
            Some(Root::existing(self.claim(name), format!("claim {name} has no volume")))
        })
    }

    fn of_start(&self, trouble: &Trouble<'_>) -> Option<Root> {
        let Warning { reason, message, .. } = self.warning(trouble)?;
        if let Some(root) = self.missing(message) {
            return Some(root);
        }
        let driver = message.split_once(" not found in the list of registered CSI drivers");
        let is_of_disk = ["MountDevice", "Attach", "\"pvc-", "NewMounter"]
            .iter()
            .any(|words| message.contains(words));
        let (object, words) = match (driver, reason.as_str()) {
            (Some((before, _)), _) => {
                (ObjectName::global("CSIDriver", before.rsplit(' ').next()?), "does not run")
            }
            (_, "FailedCreatePodSandBox" | "NetworkNotReady") => {
                (ObjectName::global("Node", trouble.pod.node.as_ref()?), "cannot set up pods")
            }
            _ if is_of_disk => (self.claim(trouble.pod.claims.first()?), "cannot be mounted"),
            _ => return None,
        };
        let line = format!("{object} {words}");
        Some(Root::existing(object, line))
    }

    fn missing(&self, text: &str) -> Option<Root> {
        let object = match missing_object(text)? {
            (kind @ "StorageClass", name) => ObjectName::global(kind, name),
            (kind, name) => ObjectName::new(kind, self.namespace, name),
        };
        let is_generated = ["Secret", "ConfigMap"].contains(&&*object.kind)
            && self.cluster.is_some_and(|cluster| !is_named_in_spec(cluster, &object.name));
        let (advice, wait) = if is_generated {
            (
                "HyperShift generates it, so do not create it; if it stays missing, read the log of \
                control-plane-operator",
                Some(PodWait::GeneratedObject),
            )
        } else {
            ("create it again", None)
        };
        let line = format!("{object} is missing; {advice}");
        Some(Root { object, line, is_missing: true, since: None, wait })
    }

    fn claim(&self, name: &str) -> ObjectName {
        ObjectName::new("PersistentVolumeClaim", self.namespace, name)
    }
}
