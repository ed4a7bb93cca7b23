//! [`Folders`]: sorts the files of an input by their dump, so that two dumps are never mixed.

use std::collections::BTreeMap;
use std::io::{self, Read};

use super::contents::{Contents, FILE_BYTES, is_record};
use super::layout::{
    archive_stem, begins_objects, folder_of, has_objects, is_loose, may_have_objects,
};
use super::walk::at;
use crate::incidents::words::some_of;
use crate::status::places::Origin;

const ALL_BYTES: usize = 1 << 30;

/// The names on the way to a folder.
type Path = Vec<String>;

#[derive(Default)]
pub(super) struct Folders {
    dumps: BTreeMap<Path, Contents>,
    /// The files outside the layout of a dump whose text shows that they have objects.
    saved: BTreeMap<Path, Contents>,
    /// The folder and the name of each inner archive.
    archives: Vec<(Path, String)>,
    /// The folder that has all files so far, and the other YAML and JSON files directly in that folder.
    top: Option<(Path, Contents)>,
    bytes: usize,
}

impl Folders {
    pub(super) fn add(
        &mut self,
        name: &str,
        origin: Origin,
        file: &mut dyn Read,
    ) -> io::Result<()> {
        let parts: Vec<_> = name.split('/').collect();
        let folder: Path = folder_of(&parts).iter().map(ToString::to_string).collect();
        if archive_stem(name).is_some() {
            self.archives.push((folder, name.to_owned()));
            return Ok(());
        }
        let mut head = Vec::new();
        let is_saved = may_have_objects(&parts)
            && !is_record(&parts)
            && finds_objects(file, &mut head).map_err(at(name))?;
        let file = &mut head.as_slice().chain(file);
        if !(is_saved || is_record(&parts) || is_loose(&parts) || has_objects(&parts)) {
            return Ok(());
        }
        let (top, loose) = self.top.get_or_insert_with(|| (folder.clone(), Contents::default()));
        if !folder.starts_with(top) {
            top.truncate(shared_length(top, &folder));
            *loose = Contents::default();
        }
        if is_saved {
            self.bytes += self.saved.entry(folder).or_default().add(name, origin, file);
        } else if is_record(&parts) || !is_loose(&parts) {
            self.bytes += self.dumps.entry(folder).or_default().add(name, origin, file);
        } else if folder == *top {
            self.bytes += loose.add(name, origin, file);
        }
        if self.bytes > ALL_BYTES {
            return Err(io::Error::other(
                "its objects exceed the limit of 1 GiB; give a dump of a \
                single cluster, such as one from the command `dump`",
            ));
        }
        Ok(())
    }

    /// Returns the newest dump of each cluster.
    pub(super) fn into_contents(mut self) -> Contents {
        let (top, loose) = self.top.take().unwrap_or_default();
        // Below the top of its archive, a must-gather has loose files that contain no Kubernetes objects.
        let has_own_files =
            top.is_empty() || self.dumps.values().all(|dump| dump.clusters().is_empty());
        let all = self.place_other_files();
        if has_own_files {
            self.dumps.entry(top).or_default().merge(loose);
        }
        self.attach_insides();
        self.add_newest_to(all)
    }

    /// Joins the contents of several inputs, which have these names.
    pub(super) fn join(inputs: Vec<(String, Contents)>) -> Contents {
        let mut all = Contents::default();
        for (name, input) in inputs.iter().filter(|_| inputs.len() > 1) {
            if input.management.objects().next().is_none() && input.unreadable.is_empty() {
                all.unreadable.push(format!("{name}: it has no Kubernetes objects"));
            }
        }
        let dumps = inputs.into_iter().map(|(name, input)| (vec![name], input)).collect();
        Self { dumps, ..Self::default() }.add_newest_to(all)
    }

    fn add_newest_to(mut self, mut all: Contents) -> Contents {
        while let Some((older, newer)) = self.two_of_one_cluster() {
            let length = shared_length(&older, &newer) + 1;
            let is_certain =
                [&older, &newer].iter().all(|path| self.dumps[*path].start().is_some());
            let is_older = |(path, _): &(Path, Contents)| {
                *path == older || older.get(..length).is_some_and(|top| path.starts_with(top))
            };
            let (removed, kept): (BTreeMap<_, _>, _) = self.dumps.into_iter().partition(is_older);
            self.dumps = kept;
            let mut lost: Vec<_> = removed.values().flat_map(Contents::clusters).collect();
            lost.retain(|id| self.dumps.values().all(|dump| !dump.clusters().contains(id)));
            let text = format!("{} is an older dump, and was left out", shown(&older));
            if !is_certain {
                all.unreadable.push(format!(
                    "{} was left out, because it has the same cluster as \
                    {}, and may be older or newer; give only the newer folder",
                    shown(&older),
                    shown(&newer)
                ));
            } else if lost.is_empty() {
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

    /// Makes a dump of each folder with saved objects. Returns the names of the files that are left out.
    ///
    /// The extras and archives within a dump are not judged. An archive beside the dumps may be newer.
    fn place_other_files(&mut self) -> Contents {
        let dumps =
            self.dumps.iter().filter(|(_, dump)| dump.management.objects().next().is_some());
        let dumps: Vec<Path> = dumps.map(|(path, _)| path.clone()).collect();
        let is_within_dump = |folder: &Path| dumps.iter().any(|dump| folder.starts_with(dump));
        let (mut named, mut extras) = (Contents::default(), Vec::new());
        for (folder, saved) in std::mem::take(&mut self.saved) {
            if is_within_dump(&folder) && !dumps.contains(&folder) && saved.clusters().is_empty() {
                extras.push(folder.join("/"));
            } else {
                self.dumps.entry(folder).or_default().merge(saved);
            }
        }
        for (folder, name) in std::mem::take(&mut self.archives) {
            let stem: Path =
                archive_stem(&name).unwrap_or_default().split('/').map(str::to_owned).collect();
            if is_within_dump(&folder) || self.dumps.keys().any(|path| path.starts_with(&stem)) {
                extras.push(name);
            } else {
                named.unreadable.push(format!(
                    "{name}: an inner archive (one inside the given folder or archive) is not \
                    opened; to read it, give {name} itself as the input"
                ));
            }
        }
        if !extras.is_empty() {
            named.notes.push(format!(
                "these archives and folders were left out, because they look like copies or \
                 extras of a dump that was read: {}; to read one, give it alone as the input",
                some_of(&extras)
            ));
        }
        named
    }

    /// Moves each folder `hostedcluster-NAME` into the dump that has this folder.
    fn attach_insides(&mut self) {
        for path in self.dumps.keys().rev().cloned().collect::<Vec<_>>() {
            let Some((last, parent)) = path.split_last() else { continue };
            let Some(name) = last.strip_prefix("hostedcluster-") else { continue };
            // People also give this name to a whole dump.
            let is_inside = self.dumps.get(parent).is_some_and(|dump| {
                dump.management.keys("HostedCluster").any(|(_, cluster)| cluster == name)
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

/// Reads into `head` until a Kubernetes object begins. Returns `false` if the file has no object.
fn finds_objects(file: &mut dyn Read, head: &mut Vec<u8>) -> io::Result<bool> {
    let mut file = file.take(FILE_BYTES);
    while (&mut file).take(512 + 3 * head.len() as u64).read_to_end(head)? > 0 {
        if begins_objects(head) {
            return Ok(true);
        }
    }
    // The reader of objects names a file that exceeds the limit.
    Ok(file.limit() == 0)
}

fn shared_length(one: &Path, other: &Path) -> usize {
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}

fn shown(path: &Path) -> String {
    std::path::Path::new("./").join(path.join("/")).display().to_string()
}
