//! Brings the records of formats 8 and 9 into format 10.
//!
//! Those formats store the number of finished steps. The lists below are the tables of the releases
//! that wrote them, so they never change.

use serde_json::{Map, Value, json};

const RESTORE: &str = "pause forbid-repairs stop-servers stop-etcd add-script start-etcd \
    remove-script allow-repairs start-servers unpause end";
const MOVE: &str = "pause try-store copy-configuration stop-source back-up add-script start-etcd \
    remove-script copy-machines start-cluster unpublish start-pools remove-source end";
const UNDO_EARLY: &str = "start-source unpause remove-destination end";
const UNDO_OWN: &str = "stop-destination start-source unpause start-checks remove-destination end";
const UNDO_REFILL: &str = "stop-destination back-up-destination stop-etcd add-script start-etcd \
    remove-script start-source unpause start-checks remove-destination end";
const RECOVERY: &str = "copy-configuration add-script start-etcd remove-script copy-machines \
    start-cluster await-nodes adopt-machines end";
const UNDO_RECOVERY: &str = "remove-copies end";

/// Returns `None` for a damaged record. One of another format stays as it is.
pub(crate) fn migrate(record: Value) -> Option<Value> {
    let format = record["format"].as_u64()?;
    if !matches!(format, 8 | 9) {
        return Some(record);
    }
    let Value::Object(mut work) = record else { return None };
    work.remove("format");
    let run = work.remove("run")?;
    let undo = work.remove("undo")?.as_bool()?;
    let done = work.remove("done")?;
    let (runbook, steps) = match (format, undo) {
        (9, false) => ("recovery", RECOVERY),
        (9, true) => ("recovery", UNDO_RECOVERY),
        _ => flatten_format_8(&mut work, undo)?,
    };
    let step = step_at(steps, &done)?;
    Some(json!({
        "format": 10, "runbook": runbook, "run": run, "key": null, "undo": undo, "step": step,
        "work": work,
    }))
}

/// Gathers all values in one object. Returns the runbook and its steps.
fn flatten_format_8(
    values: &mut Map<String, Value>,
    undo: bool,
) -> Option<(&'static str, &'static str)> {
    let Value::Object(work) = values.remove("work")? else { return None };
    values.extend(work);
    let Some(turned_at) = values.get_mut("turned_at") else { return Some(("restore", RESTORE)) };
    *turned_at = step_at(MOVE, turned_at)?.into();
    let steps = match values.get("way")?.as_str()? {
        _ if !undo => MOVE,
        "Early" => UNDO_EARLY,
        "Own" => UNDO_OWN,
        "Refill" => UNDO_REFILL,
        _ => return None,
    };
    Some(("move", steps))
}

fn step_at(steps: &'static str, done: &Value) -> Option<&'static str> {
    steps.split(' ').nth(done.as_u64()?.try_into().ok()?)
}
