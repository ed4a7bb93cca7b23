//! [`Store`]: the directory or the bucket of a day, and a reader of its files.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::Command;

use jiff::Timestamp;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::requests::SECRET;
use crate::S3Server;
use crate::days::{
    Inventory, SPARE_HOST, Settings, StoreAction, StoredBackup, StoredSegment, WorldResult,
};

/// The number of attempts to read the store while no file comes or goes.
const ATTEMPTS: usize = 100;

#[derive(Debug)]
pub(super) struct Store {
    files: PathBuf,
    server: Option<S3Server>,
    is_encrypted: bool,
}

/// The fields of a manifest that state facts. The judge reads none of the product's conclusions.
#[derive(Deserialize)]
struct Manifest {
    file: String,
    time: Timestamp,
    revision: u64,
    member: String,
    imported: Option<IgnoredAny>,
    #[serde(default)]
    source: serde_json::Value,
}

impl Store {
    pub(super) async fn new(directory: &Path, settings: Settings) -> WorldResult<Self> {
        let server = if settings.is_s3 { Some(S3Server::start().await?) } else { None };
        let files = server.as_ref().map_or_else(|| directory.join("store"), S3Server::bucket);
        fs::create_dir_all(&files)?;
        Ok(Self { files, server, is_encrypted: settings.is_encrypted })
    }

    /// Adds the flags and the variables that name this store.
    pub(super) fn add_to(&self, command: &mut Command) {
        let Some(server) = &self.server else {
            command.arg("--store").arg(&self.files);
            return;
        };
        command
            .args(["--store=s3://backups", "--region=us-east-1", "--endpoint"])
            .args(&server.config().endpoint)
            .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
            .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET)
            .env("AWS_EC2_METADATA_DISABLED", "true")
            .env("AWS_CA_BUNDLE", server.ca());
        if !self.is_encrypted {
            command.env("HCP_UNENCRYPTED", "1");
        }
    }

    pub(super) fn act(&self, action: StoreAction) -> WorldResult {
        let away = self.files.with_extension("unmounted");
        match action {
            StoreAction::Unmount => {
                fs::rename(&self.files, away)?;
                fs::create_dir_all(&self.files)?;
            }
            StoreAction::Mount => {
                fs::remove_dir_all(&self.files)?;
                fs::rename(away, &self.files)?;
            }
            StoreAction::DeleteNewestSegment => {
                let time_of = |path: &PathBuf| {
                    Some(segment(path.file_name()?.to_str()?.strip_suffix(".segments")?)?.time)
                };
                let mut files = files_below(&self.files)?;
                files.retain(|path| time_of(path).is_some());
                // A backup may have got the last write before the recorder.
                files.into_iter().max_by_key(time_of).map(fs::remove_file).transpose()?;
            }
        }
        Ok(())
    }

    /// `voters` is the checksum of the present voters.
    pub(super) fn inventory(&self, voters: u32) -> WorldResult<Inventory> {
        for _ in 0..ATTEMPTS {
            let files = files_below(&self.files)?;
            let inventory = self.read(&files, voters);
            if files == files_below(&self.files)? {
                return inventory;
            }
        }
        Err("the files of the store keep changing".into())
    }

    fn read(&self, files: &[PathBuf], voters: u32) -> WorldResult<Inventory> {
        let mut inventory = Inventory::default();
        for path in files {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            // A snapshot, a segment or the temporary file of either.
            let may_be_plain = !self.is_encrypted
                && (name.contains(".db") || name.contains(".segments") || name.starts_with('.'));
            if !may_be_plain && shows_secret(path)? {
                inventory.leaks.push(name.to_string());
            }
            if let Some(stem) = name.strip_suffix(".segments") {
                inventory
                    .segments
                    .push(segment(stem).ok_or_else(|| format!("{name} is no segment"))?);
            } else if path.extension().is_some_and(|extension| extension == "json") {
                let manifest: Manifest = serde_json::from_slice(&fs::read(path)?)
                    .map_err(|error| format!("{name}: {error}"))?;
                let has_snapshot = files.contains(&path.with_file_name(&manifest.file));
                let settings = &manifest.source["settings"];
                // This revision begins at 1, and only a new user raises it during a day.
                let users = settings["auth"]["revision"].as_u64().and_then(|it| it.checked_sub(1));
                inventory.backups.extend(has_snapshot.then(|| StoredBackup {
                    id: manifest.file.split(".db").next().unwrap_or_default().to_owned(),
                    time: manifest.imported.is_none().then_some(manifest.time),
                    revision: manifest.revision,
                    users: users.and_then(|users| users.try_into().ok()),
                    has_present_voters: settings["members"] == voters,
                    is_of_spare_host: manifest.member == format!("m{SPARE_HOST}"),
                }));
            }
        }
        Ok(inventory)
    }
}

/// No day compresses its backups, so plain data are visible.
fn shows_secret(path: &Path) -> io::Result<bool> {
    match fs::read(path) {
        // A temporary file can be gone, and come again with the same name.
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        bytes => Ok(String::from_utf8_lossy(&bytes?).contains(SECRET)),
    }
}

/// Parses `FIRST-LAST-TIME`.
fn segment(stem: &str) -> Option<StoredSegment> {
    let mut parts = stem.split('-');
    let first = parts.next()?.parse().ok()?;
    let last = parts.next()?.parse().ok()?;
    Some(StoredSegment { time: parts.next()?.parse().ok()?, first, last })
}

fn files_below(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut files = Vec::new();
    for entry in entries {
        let path = entry?.path();
        files.extend(if path.is_dir() { files_below(&path)? } else { vec![path] });
    }
    files.sort();
    Ok(files)
}
