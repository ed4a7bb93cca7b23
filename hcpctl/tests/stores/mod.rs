//! Stores with a damaged file. No command takes an older backup in silence, and the others stay usable.

#[cfg(target_os = "linux")]
mod buckets;
mod commands;
#[cfg(target_os = "linux")]
mod damage;
#[cfg(target_os = "linux")]
mod kills;
mod presence;
mod recorded;
#[cfg(target_os = "linux")]
mod soak;
#[cfg(target_os = "linux")]
mod weed;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{ends, hcpctl, json};

const SNAPSHOT: &str = "hcp-etcd/tests/data/small.db";
const IDENTITY: &str = "--identity-file hcp-runbooks/tests/data/released/bundle/test-identity.txt";
const SIGNING: &str = "--signing-key-file hcp-etcd/tests/data/released/store-signed/test.key";
const TRUSTED: &str = "--trusted-keys-file hcp-etcd/tests/data/released/store-signed/test.pub";

/// A store with three backups, the oldest first.
struct Store {
    directory: TempDir,
    ids: Vec<String>,
}

impl Store {
    /// The manifests are those of taken backups, whose names have their times.
    fn new() -> Self {
        let mut store = Self::empty();
        for _ in 0..3 {
            let (id, manifest) = store.import(SNAPSHOT);
            edit(&store.file(&id, false), |json| {
                json["time"] = manifest["imported"]["at"].clone();
                json["imported"] = Value::Null;
            });
            store.ids.push(id);
        }
        store
    }

    fn empty() -> Self {
        Self { directory: tempfile::tempdir().unwrap(), ids: Vec::new() }
    }

    fn import(&self, file: &str) -> (String, Value) {
        let manifest = json(&mut self.backup(&format!("import a/b {file}")), 0);
        (manifest["file"].as_str().unwrap().split(".db").next().unwrap().to_owned(), manifest)
    }

    /// Returns the flag with the public key of [`IDENTITY`].
    fn recipients(&self) -> String {
        let file = self.directory.path().join("recipients.txt");
        fs::write(&file, public_key()).unwrap();
        format!("--recipients-file {}", file.display())
    }

    fn files(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.directory.path().join("a/b")).unwrap();
        let mut files: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
        files.sort();
        files
    }

    fn backup(&self, line: &str) -> Command {
        let mut command = hcpctl(&format!("backup {line}"));
        command.env("HCP_STORE", self.directory.path());
        command
    }

    fn file(&self, id: &str, is_snapshot: bool) -> PathBuf {
        let name = if is_snapshot { format!("{id}.db") } else { format!("{}.json", stem(id)) };
        self.directory.path().join("a/b").join(name)
    }
}

fn snapshot(path: &str) -> Vec<u8> {
    fs::read(Path::new("..").join(path)).unwrap()
}

pub(crate) fn public_key() -> String {
    let file = Path::new("..").join(IDENTITY.split(' ').nth(1).unwrap());
    let shown = format!("{:?}", hcp::etcd::backup::Identities::read(file).unwrap());
    shown.split(['[', ']']).nth(1).unwrap().to_owned()
}

/// Returns the flag that each hint of a refusal adds.
fn hinted_flags(refusal: &str) -> Vec<&str> {
    let hints = refusal.lines().filter(|line| line.starts_with("  hint: "));
    hints.map(|hint| hint.split(", add ").nth(1).unwrap().split(' ').next().unwrap()).collect()
}

fn stem(id: &str) -> &str {
    id.split('-').next().unwrap()
}

fn edit(manifest: &Path, change: impl FnOnce(&mut Value)) {
    let mut json = serde_json::from_slice(&fs::read(manifest).unwrap()).unwrap();
    change(&mut json);
    fs::write(manifest, json.to_string()).unwrap();
}

fn cut(file: &Path) {
    fs::write(file, &fs::read(file).unwrap()[..100]).unwrap();
}

#[test]
fn a_flaw_is_named_and_spoils_no_other_backup() {
    type Damage = fn(&Path);
    let rows: [(bool, Damage, &str); 5] = [
        (true, cut, "missing or truncated"),
        (true, |file| fs::remove_file(file).unwrap(), "missing or truncated"),
        (false, cut, "is not a valid manifest"),
        (false, |file| fs::write(file, "").unwrap(), "is not a valid manifest"),
        (false, |file| edit(file, |json| json["format"] = json!(99)), "has format 99"),
    ];
    for (is_snapshot, damage, words) in rows {
        for (index, is_newest) in [(0, false), (2, true)] {
            let store = Store::new();
            let (bad, good) = (&store.ids[index], &store.ids[1]);
            damage(&store.file(bad, is_snapshot));

            let (list, warning) = ends(&mut store.backup("list a/b"), 1);
            assert!(
                list.contains(good) && warning.contains(stem(bad)) && warning.contains(words),
                "{warning}"
            );
            ends(&mut store.backup(&format!("get a/b --backup {good}")), 0);
            assert!(
                ends(&mut store.backup(&format!("get a/b --backup {bad}")), 3).1.contains(words)
            );
            let (_, notes) = ends(&mut store.backup("get a/b"), if is_newest { 3 } else { 0 });
            assert_eq!(
                notes.contains("in doubt") && notes.contains("--backup ID"),
                is_newest,
                "{notes}"
            );
            if is_newest {
                assert!(ends(&mut store.backup("drill a/b"), 3).1.contains("in doubt"));
            }
        }
    }
}

#[test]
fn a_clock_that_is_behind_chooses_no_older_backup() {
    let store = Store::new();
    edit(&store.file(&store.ids[2], false), |json| json["time"] = json!("2999-01-01T00:00:00Z"));
    assert!(ends(&mut store.backup("get a/b"), 3).1.contains("from the future"));
    ends(&mut store.backup(&format!("get a/b --backup {}", store.ids[2])), 0);
}

#[test]
fn imports_without_a_time_are_listed_with_the_last_one_first() {
    let store = Store::empty();
    let imported: Vec<_> = (0..8).map(|_| store.import(SNAPSHOT).1).collect();
    assert!(
        json(&mut store.backup("list a/b"), 0).as_array().unwrap().iter().eq(imported.iter().rev())
    );
}

#[test]
fn imports_without_a_time_are_listed_by_revision_after_the_newest_backup() {
    let set_revision = |store: &Store, id: &str, revision: u64| {
        edit(&store.file(id, false), |json| json["revision"] = json!(revision));
    };
    let dated = Store::new();
    for (id, revision) in dated.ids.iter().zip([100, 200, 300]) {
        set_revision(&dated, id, revision);
    }
    let rows: [(Store, &[u64]); 2] =
        [(Store::empty(), &[400, 150, 50]), (dated, &[300, 400, 200, 150, 100, 50])];
    for (store, expected) in rows {
        for revision in [150, 400, 50] {
            set_revision(&store, &store.import(SNAPSHOT).0, revision);
        }
        let list = json(&mut store.backup("list a/b"), 0);
        let revisions = list.as_array().unwrap().iter().map(|backup| backup["revision"].as_u64());
        assert_eq!(revisions.flatten().collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_check_that_has_nothing_to_check_fails() {
    let store = Store::empty();
    let mut database = fs::read(Path::new("..").join(SNAPSHOT)).unwrap();
    database.truncate(database.len() - 32);
    while let Some(at) = database.windows(10).position(|bytes| bytes == b"/registry/") {
        database[at + 1] = b'x';
    }
    let file = store.directory.path().join("other.db");
    fs::write(&file, database).unwrap();
    let [older, newest] = [(); 2].map(|()| store.import(file.to_str().unwrap()).0);
    for line in ["get a/b".to_owned(), format!("diff a/b --from {older}")] {
        assert!(ends(&mut store.backup(&line), 3).1.contains("no object below"));
    }
    assert!(ends(&mut store.backup(&format!("diff a/b --from {newest}")), 2).1.contains("--to ID"));
}

#[test]
fn a_key_in_the_place_of_its_file_is_not_repeated() {
    let store = Store::empty();
    store.import(SNAPSHOT);
    for key in ["made-up-key-of-thirty-two-bytes!", "bWFkZS11cC1rZXktb2YtdGhpcnR5LXR3by1ieXRlcyE="]
    {
        let (_, error) = ends(store.backup("get a/b --key-file").arg(key), 3);
        assert!(error.contains("looks like a key") && !error.contains(key), "{error}");
    }
    assert!(ends(&mut store.backup("get a/b --key-file missing.txt"), 3).1.contains("missing.txt"));
}

#[test]
fn a_store_that_requires_encryption_refuses_a_command_without_its_settings() {
    let store = Store::empty();
    let import = |flags: &str| store.backup(format!("import a/b {SNAPSHOT} {flags}").trim_end());
    ends(&mut import(&format!("--require-encryption {}", store.recipients())), 0);
    let files = store.files();
    for flags in ["", "--unencrypted", &format!("--plain-snapshots {}", store.recipients())] {
        let refusal = ends(&mut import(flags), 1).1;
        assert!(refusal.contains("requires encryption"), "{refusal}");
        assert_eq!(hinted_flags(&refusal), ["--recipients-file"]);
    }
    assert_eq!(store.files(), files);
    fs::remove_file(store.directory.path().join("hcp.require-encryption")).unwrap();
    ends(&mut import("--unencrypted"), 0);
}
