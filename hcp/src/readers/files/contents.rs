//! [`Contents`]: the objects of a dump that a status needs.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};

use hcp_core::jiff::{SignedDuration, Timestamp};

use super::etcd;
use super::layout::{is_needed_request, may_have_objects};
use super::side::Side;
use crate::completeness::{self, Completeness};
use crate::incidents::words::some_of;
use crate::status::StatusNotice;
use crate::status::places::Origin;

pub(super) const FILE_BYTES: u64 = 128 << 20;

/// The longest time that one dump takes. A folder that was used before has older times, too.
const COLLECTION: SignedDuration = SignedDuration::from_hours(1);
#[derive(Default)]
pub(super) struct Contents {
    pub(super) management: Side,
    /// The insides of hosted clusters, by their names.
    pub(super) hosted: BTreeMap<String, Side>,
    /// The diagnoses of etcd, by the namespace of the control plane.
    pub(super) etcd: BTreeMap<String, etcd::Saved>,
    /// A line for each file that cannot be read, and each list that the dump could not collect.
    pub(super) unreadable: Vec<String>,
    /// The needed lists that the dump was not permitted to read.
    forbidden: Vec<String>,
    /// Lines about the files that were left out for a good reason.
    pub(super) notes: Vec<String>,
    /// `true` for a dump of this crate, which has each list whole unless it says otherwise.
    pub(super) is_own: bool,
    times: Vec<Timestamp>,
    has_oversized_file: bool,
}

/// Returns `true` for a file that a dump has besides its objects.
pub(super) fn is_record(parts: &[&str]) -> bool {
    let names = ["timestamp", "index.html", etcd::FILE, completeness::FILE];
    parts.last().is_some_and(|last| names.contains(last))
}

impl Contents {
    /// Returns the size of the file.
    pub(super) fn add(&mut self, name: &str, origin: Origin, file: &mut dyn Read) -> usize {
        let last = name.rsplit('/').next().unwrap_or_default();
        let mut bytes = Vec::new();
        let read = file.take(FILE_BYTES).read_to_end(&mut bytes);
        let size = bytes.len();
        self.is_own |= ["index.html", completeness::FILE].contains(&last);
        self.has_oversized_file |= size as u64 == FILE_BYTES;
        let shown = match (name, &origin) {
            ("", Origin::File(path) | Origin::Gzip(path)) => path.display().to_string(),
            ("", _) => "the file".to_owned(),
            _ => name.to_owned(),
        };
        let problem = match (read, last) {
            (Err(error), _) => Some(error.to_string()),
            (Ok(0), _) => Some("it is empty, or a link".to_owned()),
            (Ok(size), _) if size as u64 == FILE_BYTES => {
                Some("it exceeds 128 MiB; split the file, for example by namespace".to_owned())
            }
            (_, "timestamp" | "index.html") => {
                self.times.extend(String::from_utf8_lossy(&bytes).lines().filter_map(written_time));
                None
            }
            (_, etcd::FILE) => etcd::Saved::parse(&bytes)
                .map(|saved| self.etcd.insert(saved.namespace.clone(), saved))
                .err(),
            (_, completeness::FILE) => self.add_failures(&bytes).err(),
            _ => {
                let mut objects = Side::default();
                let read = objects.add(last, origin, bytes);
                if may_have_objects(&name.split('/').collect::<Vec<_>>()) {
                    self.note_other_pods(&objects, &shown);
                }
                self.management.merge(objects);
                read.err()
            }
        };
        self.unreadable.extend(problem.map(|problem| format!("{shown}: {problem}")));
        size
    }

    /// A second list of pods may be newer or only filtered, so no pod of the first list can be dropped.
    fn note_other_pods(&mut self, new: &Side, file: &str) {
        let namespaces: BTreeSet<_> = new.keys("Pod").map(|(namespace, _)| namespace).collect();
        let mixed = namespaces.into_iter().filter(|namespace| {
            let [known, new] = [&self.management, new].map(|side| {
                side.named_within("Pod", namespace).map(|(name, _)| name).collect::<Vec<_>>()
            });
            known.len().min(new.len()) > 1 && known != new
        });
        let mixed = some_of(mixed);
        self.notes.extend((!mixed.is_empty()).then(|| format!(
            "{file} and another file list different pods in {mixed}, so a reported pod may be gone; \
             it is unknown which list is newer, so give only the one that you saved last"
        )));
    }

    pub(super) fn merge(&mut self, mut other: Self) {
        self.management.merge(other.management);
        self.hosted.append(&mut other.hosted);
        self.etcd.append(&mut other.etcd);
        self.unreadable.append(&mut other.unreadable);
        self.forbidden.append(&mut other.forbidden);
        self.times.append(&mut other.times);
        self.is_own |= other.is_own;
        self.notes.append(&mut other.notes);
        self.has_oversized_file |= other.has_oversized_file;
    }

    /// Adds the files of the hosted cluster with this name.
    pub(super) fn merge_inside(&mut self, name: &str, mut inside: Self) {
        self.hosted.insert(name.to_owned(), std::mem::take(&mut inside.management));
        self.merge(inside);
    }

    /// Returns the namespace and the name of each `HostedCluster`.
    pub(super) fn clusters(&self) -> Vec<&(String, String)> {
        self.management.keys("HostedCluster").collect()
    }

    /// Returns `true` if the files prove that the namespace of a cluster has no further node pools.
    pub(super) fn has_all_pools(&self, plane: &str) -> bool {
        let has = |kind| self.management.within(kind, plane).next().is_some();
        if self.is_own {
            let mut gaps = self.forbidden.iter().chain(&self.unreadable);
            !gaps.any(|gap| gap.contains("nodepools"))
        } else {
            // Other dumps have no file for a kind without objects.
            has("HostedControlPlane") && has("Deployment") && !has("MachineSet")
        }
    }

    /// Returns `true` if these dumps were taken during this one.
    pub(super) fn has_collected(&self, parts: [&Self; 2]) -> bool {
        self.start().is_some_and(|start| {
            let mut times = parts.into_iter().filter_map(Self::start);
            times.all(|time| time.duration_since(start).abs() < COLLECTION)
        })
    }

    /// Returns a key by which a newer dump is greater.
    pub(super) fn age_key(&self) -> (Timestamp, Option<u64>) {
        let versions = self.management.objects().filter_map(|object| object.version);
        (self.start().unwrap_or_else(|| self.newest_change()), versions.max())
    }

    pub(super) fn start(&self) -> Option<Timestamp> {
        let last = self.times.iter().max()?;
        self.times.iter().copied().filter(|time| last.duration_since(*time) < COLLECTION).min()
    }

    fn newest_change(&self) -> Timestamp {
        self.management.objects().filter_map(|object| object.changed).max().unwrap_or_default()
    }

    /// A list that was cut short looks whole, and may lack the very pod that fails.
    fn add_failures(&mut self, bytes: &[u8]) -> Result<(), String> {
        let found: Completeness =
            serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        if found.format != completeness::FORMAT {
            return Err("its format is unknown; update this program".to_owned());
        }
        let needed = found.failed.iter().filter(|(path, _)| is_needed_request(path));
        self.unreadable.extend(needed.map(|(path, why)| format!("{path}: {why}")));
        self.forbidden.extend(found.forbidden.into_iter().filter(|path| is_needed_request(path)));
        if found.finished { Ok(()) } else { Err("the dump was interrupted".to_owned()) }
    }

    /// Names the forbidden lists. In the files, each of them looks like a kind without objects.
    pub(super) fn forbidden(&self) -> Option<StatusNotice> {
        let text = format!(
            "not checked, because the dump had no permission: {}",
            some_of(&self.forbidden)
        );
        (!self.forbidden.is_empty()).then(|| StatusNotice::new("dump", &text))
    }

    /// Returns the time of the observation, whether it is known, and a notice about both.
    pub(super) fn time(
        &self,
        given: Option<Timestamp>,
        saved: Timestamp,
    ) -> io::Result<(Timestamp, bool, StatusNotice)> {
        let kinds = ["HostedCluster", "ClusterOperator", "Node", "NodePool"];
        if kinds.iter().all(|kind| self.management.all(kind).next().is_none()) {
            if self.has_oversized_file {
                return Err(io::Error::other(some_of(&self.unreadable)));
            }
            let first =
                self.unreadable.first().map(|line| format!(" ({line})")).unwrap_or_default();
            return Err(io::Error::other(format!(
                "it has no readable cluster{first}; give a dump, a must-gather, or the output of `kubectl get hostedclusters,nodepools -A -o yaml`, and unpack any inner archive"
            )));
        }
        let known = given.or_else(|| self.start());
        if known.is_none() && self.newest_change() == Timestamp::default() {
            let text = "no object in the files has a timestamp, so they look like manifests; use `hcpctl \
                 check` for manifests";
            return Ok((saved, false, StatusNotice::new("dump", text)));
        }
        let (time, how) = if let Some(time) = known {
            (
                time,
                if given.is_some() {
                    "the time that you have given"
                } else {
                    "when the dump was taken"
                },
            )
        } else {
            let newest = self.newest_change();
            // The newest change is often the fault itself, and must outlast its grace time.
            let later = newest.checked_add(SignedDuration::from_mins(16)).unwrap_or(newest);
            if (newest..later).contains(&saved) {
                (
                    saved,
                    "because the files do not say when they were collected; this is the input's \
                     modification time, or the current time if the input is a folder or a pipe",
                )
            } else {
                (
                    later,
                    "16 minutes after the newest change to any object, because the files do not \
                     say when they were collected; so even a fault that had only just begun is \
                     reported, though it may have been brief",
                )
            }
        };
        Ok((
            time,
            known.is_some(),
            StatusNotice::new(
                "dump",
                &format!("ages and timeouts are computed as of {time:.0}, {how}"),
            ),
        ))
    }
}

/// Reads Go's `2026-10-29 11:40:00.1 +0100 CET m=+0.15`, or the summary of our `index.html`.
fn written_time(line: &str) -> Option<Timestamp> {
    if let Some(summary) = line.strip_prefix("<p>") {
        return summary.split(',').next()?.parse().ok();
    }
    let mut words = line.split(' ');
    format!("{}T{}{}", words.next()?, words.next()?, words.next()?).parse().ok()
}
