//! [`Folders`]: sorts the files of an input by their dump, so that two dumps are never mixed.

use std::collections::BTreeMap;
use std::io::{self, Read};

use super::contents::{Contents, is_record};
use super::layout::{folder_of, has_objects, is_loose};
use crate::incidents::words::{name_of, some_of};

const ALL_BYTES: usize = 1 << 30;

/// The names on the way to a folder.
type Path = Vec<String>;

#[derive(Default)]
pub(super) struct Folders {
    dumps: BTreeMap<Path, Contents>,
    /// The folder that has all files so far, and the files that lie directly in that folder.
    top: Option<(Path, Contents)>,
    bytes: usize,
}

impl Folders {
    pub(super) fn add(&mut self, name: &str, file: &mut dyn Read) -> io::Result<()> {
        let parts: Vec<_> = name.split('/').collect();
        if !(is_record(&parts) || is_loose(&parts) || has_objects(&parts)) {
            return Ok(());
        }
        let folder: Path = folder_of(&parts).iter().map(ToString::to_string).collect();
        let (top, loose) = self.top.get_or_insert_with(|| (folder.clone(), Contents::default()));
        if !folder.starts_with(top) {
            top.truncate(shared_length(top, &folder));
            *loose = Contents::default();
        }
        if is_record(&parts) || !is_loose(&parts) {
            self.bytes += self.dumps.entry(folder).or_default().add(name, file);
        } else if folder == *top {
            self.bytes += loose.add(name, file);
        }
        if self.bytes > ALL_BYTES {
            return Err(io::Error::other("it has more than 1 GiB of objects; dump one cluster"));
        }
        Ok(())
    }

    /// Returns the newest dump of each cluster.
    pub(super) fn into_contents(mut self) -> Contents {
        let (top, loose) = self.top.take().unwrap_or_default();
        // Below the top of its archive, a must-gather has loose files that are no objects.
        if top.is_empty() || self.dumps.values().all(|dump| dump.clusters().is_empty()) {
            self.dumps.entry(top).or_default().merge(loose);
        }
        self.attach_insides();
        let mut all = Contents::default();
        while let Some((older, newer)) = self.two_of_one_cluster() {
            let length = shared_length(&older, &newer) + 1;
            let is_older = |(path, _): &(Path, Contents)| {
                *path == older || older.get(..length).is_some_and(|top| path.starts_with(top))
            };
            let (removed, kept): (BTreeMap<_, _>, _) = self.dumps.into_iter().partition(is_older);
            self.dumps = kept;
            let mut lost: Vec<_> = removed.values().flat_map(Contents::clusters).collect();
            lost.retain(|id| self.dumps.values().all(|dump| !dump.clusters().contains(id)));
            let text = format!("./{} is an older dump, and was left out", older.join("/"));
            if lost.is_empty() {
                all.notes.push(text);
            } else {
                let lost =
                    some_of(lost.iter().map(|(namespace, name)| format!("{namespace}/{name}")));
                all.unreadable.push(format!("{text}; give that folder alone to judge {lost}"));
            }
        }
        for dump in self.dumps.into_values() {
            all.merge(dump);
        }
        all
    }

    /// Moves each folder `hostedcluster-NAME` into the dump that has this folder.
    fn attach_insides(&mut self) {
        for path in self.dumps.keys().rev().cloned().collect::<Vec<_>>() {
            let Some((last, parent)) = path.split_last() else { continue };
            let Some(name) = last.strip_prefix("hostedcluster-") else { continue };
            // People also give this name to a whole dump.
            let is_inside = self.dumps.get(parent).is_some_and(|dump| {
                dump.management.all("HostedCluster").any(|cluster| name_of(cluster) == name)
                    || self.dumps[&path].clusters().is_empty()
            });
            if is_inside && let Some(inside) = self.dumps.remove(&path) {
                self.dumps.entry(parent.to_vec()).or_default().merge_inside(name, inside);
            }
        }
    }

    /// Returns the older and the newer one of two dumps that have the same cluster.
    fn two_of_one_cluster(&self) -> Option<(Path, Path)> {
        let mut first_of = BTreeMap::new();
        for (path, dump) in &self.dumps {
            for cluster in dump.clusters() {
                let (other_path, other) = *first_of.entry(cluster).or_insert((path, dump));
                // A must-gather has a time of its own, and a folder for each of its images.
                let above = self.dumps.get(&path[..shared_length(path, other_path)]);
                let is_one_collection = above.is_some_and(|above| {
                    above.clusters().is_empty() && above.has_collected([dump, other])
                });
                if other_path != path && !is_one_collection {
                    let (own, other_path) = (path.clone(), other_path.clone());
                    let is_older = dump.age_key() < other.age_key();
                    return Some(if is_older { (own, other_path) } else { (other_path, own) });
                }
            }
        }
        None
    }
}

fn shared_length(one: &Path, other: &Path) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}
