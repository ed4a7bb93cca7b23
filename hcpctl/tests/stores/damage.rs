//! Damages any one file of a store in any way.

use std::fs;
use std::path::Path;

use fastrand::Rng;
use hcp_testkit::{EtcdAssets, repeats};

use super::{IDENTITY, SIGNING, SNAPSHOT, Store, TRUSTED, snapshot, stem};

const FILES: [&str; 3] = [SNAPSHOT, "hcp-etcd/tests/data/tree.db", SNAPSHOT];

/// Returns `false` if the file is as before.
fn damage(file: &Path, other: &Path, random: &mut Rng) -> bool {
    let before = fs::read(file).unwrap();
    let (mut bytes, at) = (before.clone(), random.usize(..before.len()));
    match random.u8(..8) {
        0 => return fs::remove_file(file).is_ok(),
        1 => bytes.clear(),
        2 => bytes.truncate(at),
        3 => bytes.extend([0; 512]),
        4 => bytes[at..].fill(0),
        5 => bytes = fs::read(other).unwrap(),
        _ => bytes[at] ^= 1 << random.u8(..8),
    }
    fs::write(file, &bytes).unwrap();
    bytes != before
}

#[test]
fn no_command_succeeds_on_data_that_it_has_not_read_and_the_others_restore() {
    let etcd = EtcdAssets::find().unwrap().etcd;
    let programs = format!("--programs {}", etcd.parent().unwrap().display());
    for seed in 0..repeats(16, 400) {
        let (mut random, store) = (Rng::with_seed(seed), Store::empty());
        let is_signed = seed % 2 == 0;
        let (signing, trusted) = if is_signed { (SIGNING, TRUSTED) } else { ("", "") };
        let encodings = [String::new(), "--compression".to_owned(), store.recipients()];
        let ids = [0, 1, 2].map(|index| {
            let (file, encoding) = (FILES[index], random.choice(&encodings).unwrap());
            let time = format!("--time 2026-01-01T0{index}:00:00Z");
            store.import(&format!("{file} {time} {signing} {encoding} --unencrypted")).0
        });
        let files = store.files();
        let (file, other) = (random.choice(&files).unwrap(), random.choice(&files).unwrap());
        if !damage(file, other, &mut random) {
            continue;
        }
        // After half an hour, a snapshot without its manifest is no upload in progress.
        for kept in store.files().iter().map(|kept| fs::File::open(kept).unwrap()) {
            kept.set_modified(std::time::UNIX_EPOCH).unwrap();
        }
        let run = |line: &str| {
            let output = store.backup(&format!("{line} {IDENTITY} {trusted}")).output().unwrap();
            assert_ne!(output.status.code(), Some(101), "seed {seed}: {line} has panicked");
            output.status.success().then_some(output.stdout)
        };
        let (name, kind) = (file.file_name().unwrap().to_str().unwrap(), file.extension().unwrap());
        // The comment of a signature, and a word in a manifest without one, can change unnoticed.
        let may_pass = kind == "minisig" || kind == "json" && !is_signed;
        for (index, id) in ids.iter().enumerate() {
            let (place, is_hit) =
                (format!("seed {seed}, {name}, {id}"), name.starts_with(stem(id)));
            let exported = run(&format!("export a/b - --backup {id}"));
            assert!(exported.iter().all(|bytes| *bytes == snapshot(FILES[index])), "{place}");
            assert!(exported.is_some() != is_hit || is_hit && may_pass, "{place}");
            let verified = run(&format!("verify a/b --backup {id}"));
            assert_eq!(verified.is_some(), exported.is_some(), "{place}");
            if exported.is_none() {
                assert_eq!(run(&format!("get a/b --backup {id}")), None, "{place}");
                assert_eq!(run(&format!("drill a/b --backup {id} {programs}")), None, "{place}");
                // A deleted manifest of an older backup looks like a backup that was pruned.
                let is_like_pruned = kind == "json" && !file.exists() && index < 2;
                assert_eq!(run("verify a/b").is_some(), is_like_pruned, "{place}");
            } else if !is_hit && seed % 8 == 0 {
                assert!(run(&format!("drill a/b --backup {id} {programs}")).is_some(), "{place}");
            }
            if index == 2 && !(may_pass && exported.is_some()) {
                assert!(run("export a/b -").is_none_or(|bytes| Some(bytes) == exported), "{place}");
            }
        }
    }
}
