//! The hand-over of a cluster that Argo CD, Flux or a policy would create again.

use hcp_core::ShellCommand;
use serde_json::{Value, json};

use crate::runbooks::data::decision::{Decision, SideReader, refuse};
use crate::runbooks::data::effect::some_of;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{HYPERSHIFT, Object as _};

/// Refuses while a root has the marks of an owner. A tool that still syncs writes them again after
/// the printed command, so the next plan refuses, too.
pub(crate) fn have_let_go(reader: SideReader<'_>) -> Decision {
    let roots: Vec<_> = reader.roots()?.all().filter(|root| root.owner.is_some()).collect();
    let Some(owner) = roots.last().and_then(|root| root.owner) else { return Ok(()) };
    let ids = roots.iter().rev().map(|root| root.id());
    let names = ids.clone().map(|id| format!("{}/{}", id.kind().to_lowercase(), id.name));
    let marks = roots.iter().flat_map(|root| &root.owner_marks);
    let marks: Value = marks.map(|key| (*key, Value::Null)).collect();
    // Without any entry, the API server would stop recording the managers of this object.
    let managers = json!([{
        "manager": "hand-over", "operation": "Update", "apiVersion": HYPERSHIFT,
        "fieldsType": "FieldsV1", "fieldsV1": { "f:spec": {} },
    }]);
    let metadata = json!({ "annotations": marks, "labels": marks, "managedFields": managers });
    let patch = ShellCommand::kubectl(&reader.location().target.namespace).arg("patch");
    let command = names
        .fold(patch, ShellCommand::arg)
        .words("--type merge")
        .flag("-p", json!({ "metadata": metadata }));
    refuse(Refusal::OwnerRecreates { owner, objects: some_of(ids), command })
}
