//! Objects that carry other objects to a cluster.
//!
//! Sources: OpenShift's `Template`, Open Cluster Management's `Policy` and `ManifestWork`, and
//! Hive's `SyncSet`.

use std::collections::BTreeMap;

use super::node::{Content, Node};
use super::{Document, Input, InputError, InputRule};

type Objects = Vec<Result<Document, InputError>>;

/// The kinds that must not stay hidden in another object.
const HOSTED_KINDS: [&str; 3] = ["HostedCluster", "HostedControlPlane", "NodePool"];
/// Words that show that a text is about queries or relabel rules.
const METRIC_WORDS: [&str; 6] =
    ["PrometheusRule", "Dashboard", "expr:", "\"expr\"", "Relabelings", "sre-metric-set"];
/// The most bytes that the parameters of one Template may add.
const MAX_PARAMETER_BYTES: usize = 16 << 20;

/// Returns the objects in a wrapper, or `None` if the object is not a wrapper.
pub(super) fn contents(wrapper: &Document) -> Option<Objects> {
    let field = |path: &str| path.split('.').try_fold(wrapper.clone(), |node, key| node.get(key));
    let objects = |path: &str| field(path).map(|list| objects_of(&list));
    let found = match wrapper.kind() {
        "Template" => {
            let list = with_parameters(wrapper, &field("objects")?);
            list.map_or_else(|error| vec![Err(error)], |list| objects_of(&list))
        }
        "ManifestWork" => objects("spec.workload.manifests")?,
        "ManifestWorkReplicaSet" => objects("spec.manifestWorkTemplate.workload.manifests")?,
        "SyncSet" | "SelectorSyncSet" => {
            let mut found = objects("spec.resources").unwrap_or_default();
            for patch in field("spec.patches").iter().flat_map(Document::items) {
                if matters(patch.kind()) || patch.text_at("patch").is_some_and(matters) {
                    found.push(Err(hidden(&patch, wrapper)));
                }
            }
            found
        }
        "Policy" => definitions(&field("spec.policy-templates")?),
        "ConfigurationPolicy" => {
            let listed = field("spec.object-templates").map(|list| definitions(&list));
            let raw = field("spec.object-templates-raw").map(|raw| raw_definitions(&raw, wrapper));
            listed.into_iter().chain(raw).flatten().collect()
        }
        _ => return None,
    };
    // A repeated key on the way to the list would hide objects.
    let is_outer = |error: &InputError| error.path.steps().len() <= 4;
    let repeated = wrapper.repeated_keys().into_iter().filter(is_outer).map(Err);
    Some(repeated.chain(found).collect())
}

/// Returns an error if a cluster or a pool is inside an object of an unknown kind.
pub(super) fn hidden_cluster(object: &Document) -> Option<InputError> {
    if object.kind().is_empty() || HOSTED_KINDS.contains(&object.kind()) {
        return None;
    }
    find_cluster(object).map(|inner| hidden(&inner, object))
}

fn find_cluster(node: &Document) -> Option<Document> {
    let is_hosted = node.text_at("apiVersion").is_some_and(|text| text.starts_with("hypershift."));
    if is_hosted && HOSTED_KINDS.contains(&node.kind()) && node.get("spec").is_some() {
        return Some(node.clone());
    }
    let mut children = node.items().chain(node.entries().map(|(_, child)| child));
    children.find_map(|child| find_cluster(&child))
}

fn hidden(at: &Document, wrapper: &Document) -> InputError {
    at.error(InputRule::Wrapped { wrapper: wrapper.object_name() })
}

fn matters(text: &str) -> bool {
    HOSTED_KINDS.iter().chain(&METRIC_WORDS).any(|word| text.contains(word))
}

fn objects_of(list: &Document) -> Objects {
    if list.is_null() { Vec::new() } else { list.objects() }
}

/// Returns the objects that the templates of a policy ask for.
fn definitions(templates: &Document) -> Objects {
    let is_wanted = |template: &Document| {
        !template.text_at("complianceType").unwrap_or_default().eq_ignore_ascii_case("mustnothave")
    };
    let wanted = templates.items().filter(is_wanted);
    wanted
        .filter_map(|template| template.get("objectDefinition"))
        .flat_map(|definition| objects_of(&definition))
        .collect()
}

/// The text is often a template of Go, which only the policy's controller can render.
fn raw_definitions(raw: &Document, wrapper: &Document) -> Objects {
    match Input::embedded(raw).map(|text| text.single()) {
        Some(Ok(list)) if list.is_list() => definitions(&list),
        _ if raw.text().is_some_and(matters) => vec![Err(hidden(raw, wrapper))],
        _ => Vec::new(),
    }
}

/// Puts in the values that a Template gives its parameters, as `oc process` does without flags.
fn with_parameters(template: &Document, objects: &Document) -> Result<Document, InputError> {
    let listed = template.get("parameters");
    let listed: Vec<_> = listed.iter().flat_map(Document::items).collect();
    let values = listed
        .iter()
        .filter_map(|parameter| parameter.text_at("name").zip(parameter.text_at("value")))
        .collect();
    let mut parameters = Parameters { values, bytes_left: MAX_PARAMETER_BYTES };
    let node = parameters.fill(objects.node()).ok_or_else(|| {
        template.error(InputRule::Value { cause: "the parameters add more than 16 MiB".to_owned() })
    })?;
    Ok(objects.part(&node))
}

struct Parameters<'a> {
    values: BTreeMap<&'a str, &'a str>,
    bytes_left: usize,
}

impl Parameters<'_> {
    /// Returns `None` above the limit.
    fn fill(&mut self, node: &Node) -> Option<Node> {
        let content = match &node.content {
            Content::List(items) => {
                Content::List(items.iter().map(|item| self.fill(item)).collect::<Option<_>>()?)
            }
            Content::Map(entries) => {
                let entry = |(key, value): &(Node, Node)| self.fill(key).zip(self.fill(value));
                Content::Map(entries.iter().map(entry).collect::<Option<_>>()?)
            }
            Content::Block(text) => Content::Block(self.fill_text(text)?.into()),
            Content::Plain(text) | Content::Text(text) if text.contains("${") => {
                // `${{NAME}}` stands for a number or a truth value.
                let name = text.strip_prefix("${{").and_then(|rest| rest.strip_suffix("}}"));
                match name.and_then(|name| self.values.get(name)) {
                    Some(&value) => {
                        self.bytes_left = self.bytes_left.checked_sub(value.len())?;
                        Content::Plain(value.into())
                    }
                    None => Content::Text(self.fill_text(text)?.into()),
                }
            }
            unchanged => unchanged.clone(),
        };
        Some(Node { content, ..*node })
    }

    fn fill_text(&mut self, text: &str) -> Option<String> {
        let mut pieces = text.split("${");
        let mut filled = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let reference = piece.split_once('}');
            match reference.and_then(|(name, rest)| Some((*self.values.get(name)?, rest))) {
                Some((value, rest)) => {
                    self.bytes_left = self.bytes_left.checked_sub(value.len())?;
                    filled.extend([value, rest]);
                }
                None => filled.extend(["${", piece]),
            }
        }
        Some(filled)
    }
}
