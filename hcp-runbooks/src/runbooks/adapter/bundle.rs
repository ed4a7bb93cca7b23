//! [`Bundle`]: an encrypted copy of the objects of a hosted cluster.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use hcp_etcd::backup::Backup;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::runbooks::data::error::RunbookError;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::ObjectId;

/// The place and the public key for an encrypted copy of a cluster's objects. See [`MoveCluster::with_bundle`](crate::runbooks::MoveCluster::with_bundle).
///
/// **Deprecated:** a move takes whole backups if its store has recipients, and only those can be recovered from.
///
/// A backup of etcd is useless without the certificates and encryption keys of its cluster. A bundle has them, and the `HostedCluster`, its
/// node pools and its machines. The program [age](https://age-encryption.org) encrypts the objects before they reach the disk.
///
/// Each bundle is a directory with the name of its backup. `manifest.json` names the backup and the objects. It is written last, so a
/// directory without it is incomplete. The objects are a `List`, without owners and finalizers. Only node pools have a status. The cluster, its pools and its
/// machines are paused. If the source is lost, create the missing ones in their namespaces on the destination, and
/// follow `docs/RESCUE.md`. Use the newest bundle. `kubectl` reports `AlreadyExists` for the
/// objects that the move has copied.
///
/// ```sh
/// age --decrypt --identity key.txt objects.json.age | kubectl create -f -
/// ```
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Bundle {
    pub(crate) directory: PathBuf,
    recipient: String,
    program: PathBuf,
}

impl Bundle {
    /// Writes bundles below `directory`. `recipient` is a public key, such as `age1…` or `ssh-ed25519 …`.
    ///
    /// # Errors
    /// [`RunbookError::Refused`] if `recipient` does not begin like a public key.
    #[deprecated(
        since = "0.1.1",
        note = "give the store recipients: a move then takes whole backups, which a recovery reads"
    )]
    pub fn new(directory: impl Into<PathBuf>, recipient: &str) -> Result<Self, RunbookError> {
        let recipient = recipient.trim().to_owned();
        if !(recipient.starts_with("age1") || recipient.starts_with("ssh-"))
            || recipient.contains('\n')
        {
            return Err(RunbookError::Refused(
                "the recipient of a bundle (an encrypted export of the cluster) is not a public key; `age-keygen -y` prints one"
                    .to_owned(),
            ));
        }
        Ok(Self { directory: directory.into(), recipient, program: "age".into() })
    }

    /// Sets the path of `age`, if the program is not on `PATH`.
    #[must_use]
    pub fn with_program(mut self, program: impl Into<PathBuf>) -> Self {
        self.program = program.into();
        self
    }

    /// Writes the bundle that belongs to a backup. The `objects` are copies that another cluster can create.
    pub(crate) async fn write(
        &self,
        backup: &Backup,
        objects: Vec<(&ObjectId, DynamicObject)>,
    ) -> Result<(), Refusal> {
        let mut names = Vec::new();
        let mut items = Vec::new();
        for (id, mut object) in objects {
            object.metadata.namespace = Some(id.collection.namespace.clone());
            names.push(format!("{id:#}"));
            let mut item = json!(object);
            // The items of a list from the API server may lack their type.
            item["apiVersion"] = id.collection.resource.api_version.as_str().into();
            item["kind"] = id.kind().into();
            items.push(item);
        }
        let list = json!({ "apiVersion": "v1", "kind": "List", "items": items });
        let manifest = json!({ "backup": backup, "objects": names });
        let place = self.directory.join(&backup.cluster).join(backup.file.trim_end_matches(".db"));
        let this = self.clone();
        let written =
            tokio::task::spawn_blocking(move || this.store(&place, &list, &manifest)).await;
        written.unwrap_or_else(|panic| Err(panic.into())).map_err(|error| Refusal::BundleFailed {
            directory: self.directory.display().to_string(),
            program: self.program.display().to_string(),
            error: error.to_string(),
        })
    }

    fn store(&self, place: &Path, list: &Value, manifest: &Value) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(place)?;
        let create = |name| {
            OpenOptions::new().write(true).create_new(true).mode(0o600).open(place.join(name))
        };
        let encrypted = create("objects.json.age")?;
        let mut age = Command::new(&self.program)
            .args(["--recipient", &self.recipient])
            .stdin(Stdio::piped())
            .stdout(encrypted.try_clone()?)
            .stderr(Stdio::piped())
            .spawn()?;
        let sent = age.stdin.take().map(|mut input| input.write_all(list.to_string().as_bytes()));
        let ended = age.wait_with_output()?;
        if !ended.status.success() {
            let said = String::from_utf8_lossy(&ended.stderr);
            return Err(io::Error::other(format!(
                "{} ({})",
                said.lines().next().unwrap_or_default(),
                ended.status
            )));
        }
        sent.transpose()?;
        encrypted.sync_all()?;
        let mut file = create("manifest.new")?;
        file.write_all(format!("{manifest:#}\n").as_bytes())?;
        file.sync_all()?;
        fs::rename(place.join("manifest.new"), place.join("manifest.json"))?;
        File::open(place)?.sync_all()
    }
}
