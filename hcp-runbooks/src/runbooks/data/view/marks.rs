//! Decides which annotations, labels and status fields a copy gets. `marks.tsv` is the table.

use std::sync::LazyLock;

use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde::Serialize;

/// The domains of the operators. Keys in other domains belong to people and their tools.
const DOMAINS: [&str; 2] = ["hypershift.openshift.io", "x-k8s.io"];

static TABLE: LazyLock<Vec<Row>> = LazyLock::new(|| {
    let lines = include_str!("marks.tsv").lines();
    lines.filter(|line| !line.starts_with('#')).filter_map(Row::parse).collect()
});

struct Row {
    objects: &'static str,
    part: &'static str,
    key: &'static str,
    is_kept: bool,
    /// The reason, if the plan must print it.
    remark: Option<&'static str>,
}

/// A mark that the plan must name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct Remark {
    pub(crate) kind: String,
    pub(crate) part: &'static str,
    pub(crate) key: String,
    pub(crate) is_kept: bool,
    /// `None` if the table lacks the key.
    pub(crate) reason: Option<&'static str>,
}

impl Row {
    fn parse(line: &'static str) -> Option<Self> {
        let cells: Vec<_> = line.split('\t').collect();
        let [objects, part, key, decision, reason] = cells.try_into().ok()?;
        let (is_kept, remark) = match decision {
            "keep" => (true, None),
            "keep-and-say" => (true, Some(reason)),
            "drop" => (false, None),
            "drop-and-say" => (false, Some(reason)),
            _ => return None,
        };
        Some(Self { objects, part, key, is_kept, remark })
    }
}

/// The operators pass annotations and labels on to other kinds, so only a status depends on `kind`.
fn row_of(kind: &str, part: &str, key: &str) -> Option<&'static Row> {
    TABLE.iter().find(|row| {
        let has_key =
            row.key.strip_suffix('*').map_or(row.key == key, |start| key.starts_with(start));
        has_key && row.part == part && (part != "status" || row.objects == kind)
    })
}

/// Removes the annotations and labels that must not reach another management cluster.
pub(super) fn drop_stale(object: &mut DynamicObject) {
    let is_kept = |part, key: &str| row_of("", part, key).is_none_or(|row| row.is_kept);
    object.annotations_mut().retain(|key, _| is_kept("annotation", key));
    if let Some(labels) = &mut object.metadata.labels {
        labels.retain(|key, _| is_kept("label", key));
    }
}

/// Returns `true` if the operator reads this field of a pool's status back.
pub(crate) fn is_carried(field: &str) -> bool {
    row_of("NodePool", "status", field).is_some_and(|row| row.is_kept)
}

/// Returns the marks of an object that the table lacks, or that a person must know about.
pub(super) fn remarks(kind: &str, object: &DynamicObject) -> Vec<Remark> {
    let annotations = object.annotations().keys().map(|key| ("annotation", key));
    let labels = object.labels().keys().map(|key| ("label", key));
    let marks = annotations.chain(labels).filter(|(_, key)| {
        let domain = key.split_once('/').map_or("", |(domain, _)| domain);
        DOMAINS.iter().any(|known| domain.ends_with(known))
    });
    // Cluster API and its providers derive every status again, as for `clusterctl move`.
    let is_root = matches!(kind, "HostedCluster" | "NodePool");
    let status = object.data["status"].as_object().filter(|_| is_root);
    let fields = status.into_iter().flatten().map(|(field, _)| ("status", field));
    let remark = |(part, key): (&'static str, &String)| {
        let (is_kept, reason) = match row_of(kind, part, key) {
            Some(row) => (row.is_kept, Some(row.remark?)),
            None => (part != "status", None),
        };
        Some(Remark { kind: kind.to_owned(), part, key: key.clone(), is_kept, reason })
    };
    marks.chain(fields).filter_map(remark).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn each_line_of_the_table_is_understood() {
        let lines = include_str!("marks.tsv").lines().filter(|line| !line.starts_with('#'));
        assert_eq!(TABLE.len(), lines.count());
    }

    #[test]
    fn the_table_knows_all_that_real_operators_have_written() {
        let recorded = crate::recorded::recorded();
        let mut count = 0;
        for object in recorded.values().filter(|found| found["kind"].is_string()) {
            let kind = object["kind"].as_str().unwrap();
            if matches!(kind, "HostedCluster" | "NodePool") {
                assert_eq!(remarks(kind, &from_value(object.clone()).unwrap()), []);
                count += 1;
            }
        }
        assert!(count > 1);
    }

    #[test]
    fn a_copy_loses_what_describes_the_old_place_and_the_plan_names_what_is_unknown() {
        let mut cluster: DynamicObject = from_value(json!({
            "metadata": {
                "annotations": {
                    "hypershift.openshift.io/HasBeenAvailable": "true",
                    "hypershift.openshift.io/management-platform": "AWS",
                    "hypershift.openshift.io/restored-from-backup": "",
                    "hypershift.openshift.io/new": "", "example.com/own": "",
                    "resource-request-override.hypershift.openshift.io/etcd.etcd": "cpu=1",
                },
                "labels": { "hypershift.openshift.io/hosted-cluster-size": "small" },
            },
            "status": { "version": {}, "newer": 1 },
        }))
        .unwrap();
        let named = remarks("HostedCluster", &cluster).into_iter();
        let named: Vec<_> = named.map(|mark| format!("{} {}", mark.key, mark.is_kept)).collect();
        let restored = "hypershift.openshift.io/restored-from-backup false";
        assert_eq!(named, ["hypershift.openshift.io/new true", restored, "newer false"]);
        drop_stale(&mut cluster);
        assert_eq!((cluster.annotations().len(), cluster.labels().len()), (3, 0));
    }
}
