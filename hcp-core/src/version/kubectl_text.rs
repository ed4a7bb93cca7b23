//! The text of `kubectl version`, `kubectl get nodes` and `kubectl cluster-info dump`.

use serde_json::{Value, json};

use super::role::NODE_ROLE;

/// The beginnings of lines that a terminal or a ticket has around the versions.
const NOISE: [&str; 7] = [
    "$ ",
    "```",
    "Kustomize Version:",
    "WARNING:",
    "Warning:",
    "Flag --short ",
    "Cluster info dumped to ",
];
/// The position of `VERSION` among the columns of `kubectl get nodes`.
const VERSION_COLUMN: usize = 4;

/// A text, divided into kubectl's own lines and the rest.
#[derive(Default)]
pub(super) struct KubectlText {
    /// The number of each line with a version, and the object that `-o json` has for that line.
    pub(super) objects: Vec<(usize, Value)>,
    /// The first line of each table of other objects, and of a log that does not end.
    pub(super) unread: Vec<usize>,
    /// The YAML or JSON. kubectl's lines are empty here, so that errors have the right line.
    pub(super) rest: String,
    table: Option<Table>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Table {
    Nodes { version_column: usize },
    Other,
}

impl KubectlText {
    pub(super) fn read(text: &str) -> Self {
        let mut read = Self::default();
        let lines = text.lines().flat_map(|line| line.split('\r'));
        let lines = lines.map(|line| line.trim_start_matches('\u{feff}'));
        // A pasted text may be indented as a whole. Deeper lines are values inside an object.
        let first = lines.clone().find(|line| !line.trim().is_empty()).unwrap_or_default();
        let margin = &first[..first.len() - first.trim_start().len()];
        let mut open_log: Option<(usize, String)> = None;
        for (number, whole) in (1..).zip(lines) {
            let line = whole.strip_prefix(margin).unwrap_or(whole).trim_end();
            if let Some((_, end)) = &open_log {
                // The last line of a log may lack its line break.
                if line.ends_with(end) {
                    open_log = None;
                }
            } else if let Some(container) = line.strip_prefix("==== START logs for ") {
                open_log = Some((number, format!("==== END logs for {container}")));
            } else if !read.take(number, line) {
                read.rest.push_str(whole);
            }
            read.rest.push('\n');
        }
        read.unread.extend(open_log.map(|(number, _)| number));
        read
    }

    /// Returns `true` if the line is one of kubectl's own.
    fn take(&mut self, number: usize, line: &str) -> bool {
        if line.is_empty() || (self.table.is_none() && line.starts_with([' ', '\t'])) {
            return false;
        }
        let table = self.table.take();
        NOISE.iter().any(|start| line.starts_with(start))
            || self.take_version(number, line)
            || is_command(line)
            || self.take_row(number, line, table)
    }

    fn take_version(&mut self, number: usize, line: &str) -> bool {
        let Some((side, value)) = line.split_once(" Version:") else { return false };
        let key = match side {
            "Client" => "clientVersion",
            "Server" => "serverVersion",
            // `oc version` prints this line below a `Server Version` with the release of OpenShift.
            "Kubernetes" => {
                self.objects.pop_if(|(above, object)| {
                    *above + 1 == number && object.get("serverVersion").is_some()
                });
                "serverVersion"
            }
            _ => return false,
        };
        // Before 1.28, kubectl printed a struct of Go.
        let quoted = value.split_once("GitVersion:\"").and_then(|(_, rest)| rest.split_once('"'));
        let version = quoted.map_or(value, |(version, _)| version).trim();
        let version = version.trim_start_matches("openshift-clients-");
        self.objects.push((number, json!({ key: { "gitVersion": version } })));
        true
    }

    fn take_row(&mut self, number: usize, line: &str, table: Option<Table>) -> bool {
        let cells: Vec<_> = line.split_whitespace().collect();
        let Some(&first) = cells.first() else { return false };
        if ["NAME", "NAMESPACE"].contains(&first) {
            let column = cells.iter().position(|cell| *cell == "VERSION");
            let column = column.filter(|_| cells.contains(&"ROLES"));
            self.unread.extend(column.is_none().then_some(number));
            self.table =
                Some(column.map_or(Table::Other, |version_column| Table::Nodes { version_column }));
            return true;
        }
        let name = first.strip_prefix("node/").unwrap_or(first);
        let has_status = cells.get(1).is_some_and(|cell| is_node_status(cell));
        let has_version = cells.iter().any(|cell| cell.starts_with("v1."));
        // People mask the names of their nodes.
        let is_masked = has_status && has_version && !first.ends_with(':');
        // A row may be cut off within its status.
        let is_sentence = cells.len() > 2 && !has_status && !has_version;
        let column = match table {
            _ if !is_name(name) && !is_masked => return false,
            Some(Table::Other) => None,
            Some(Table::Nodes { version_column }) if !is_sentence => Some(version_column),
            None if cells.len() >= VERSION_COLUMN && has_status => Some(VERSION_COLUMN),
            _ => return false,
        };
        self.table = table;
        if let Some(column) = column {
            let status = json!({ "nodeInfo": { "kubeletVersion": cells.get(column) } });
            // `AGE` stands between the roles and the version.
            let roles = column.checked_sub(2).and_then(|column| cells.get(column));
            let roles = roles.into_iter().flat_map(|roles| roles.split(','));
            let labels: Value = roles.map(|role| (format!("{NODE_ROLE}{role}"), "")).collect();
            let metadata = json!({ "name": name, "labels": labels });
            let node = json!({ "kind": "Node", "metadata": metadata, "status": status });
            self.objects.push((number, node));
        }
        true
    }
}

/// Returns `true` for a prompt with `user@host`, and for a call of kubectl or oc behind any prompt.
fn is_command(line: &str) -> bool {
    let is_call =
        |text: &str| ["kubectl ", "oc "].iter().any(|name| text.trim_start().starts_with(name));
    // Such a line is an object or a node, whatever else it contains.
    if line.starts_with('{')
        || line.starts_with("[{")
        || line.contains(": ")
        || line.split_whitespace().nth(1).is_some_and(is_node_status)
    {
        return false;
    }
    let parts = line.split_once(['$', '#', '%', '>', '❯', '➤']);
    is_call(line) || parts.is_some_and(|(prompt, command)| prompt.contains('@') || is_call(command))
}

fn is_name(cell: &str) -> bool {
    cell.starts_with(char::is_alphanumeric)
        && cell.chars().all(|letter| letter.is_alphanumeric() || "-._/".contains(letter))
}

fn is_node_status(cell: &str) -> bool {
    matches!(cell.split(',').next(), Some("Ready" | "NotReady" | "Unknown"))
}
