//! Checks a snapshot of etcd, and lists, prints or compares the objects in it.
//!
//! ```text
//! cargo run -p hcp-examples --example snapshot_inspect -- backup.db --get deployment/web -n shop --for-apply
//! ```
//!
//! Without a file, the example takes a snapshot of its own etcd.

use std::error::Error;
use std::io::{self, Write as _, stdout};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{ArgGroup, Parser};
use hcp::objects::{Keys, ObjectId, Objects, ObjectsError, Selector, Unreadable};
use hcp_etcd::Client;
use hcp_etcd::snapshot::{Index, verify};
use hcp_testkit::EtcdCluster;
use serde_json::json;

type Result<T = (), E = Box<dyn Error>> = std::result::Result<T, E>;

const SAMPLE: &str = "/registry/example.com/databases/prod/orders";

/// Checks a snapshot of etcd, and lists, prints or compares the objects in it.
#[derive(Parser)]
#[command(group(ArgGroup::new("query").args(["list", "get", "diff"]).requires("file")))]
struct Args {
    /// The snapshot; without it, sample data are used
    file: Option<PathBuf>,
    /// Print the values whose keys begin with this, such as /registry/configmaps/default/
    #[arg(conflicts_with_all = ["query", "namespace", "for_apply"])]
    prefix: Option<String>,
    /// List the objects
    #[arg(long)]
    list: bool,
    /// Print one object as YAML
    #[arg(long, value_name = "RESOURCE/NAME")]
    get: Option<String>,
    /// List the changes up to a newer snapshot
    #[arg(long, value_name = "FILE")]
    diff: Option<PathBuf>,
    /// Look only in this namespace
    #[arg(long, short, requires = "query")]
    namespace: Option<String>,
    /// Print the form that `kubectl apply` accepts
    #[arg(long, requires = "get", conflicts_with_all = ["list", "diff"])]
    for_apply: bool,
    /// An aescbc key, its Secret, or an encryption configuration; can be repeated
    #[arg(long, value_name = "FILE", requires = "file")]
    key_file: Vec<PathBuf>,
    /// Print the values of Secrets
    #[arg(long, requires = "file")]
    show_secrets: bool,
}

#[tokio::main]
async fn main() -> ExitCode {
    let Err(error) = run(&Args::parse()).await else { return ExitCode::SUCCESS };
    if error.downcast_ref().map(io::Error::kind) == Some(io::ErrorKind::BrokenPipe) {
        return ExitCode::SUCCESS;
    }
    eprintln!(
        "error: {error}{}",
        error.source().map(|cause| format!(": {cause}")).unwrap_or_default()
    );
    if let Some(ObjectsError::Snapshot(error)) = error.downcast_ref() {
        eprintln!("{}", error.remedy());
    }
    ExitCode::FAILURE
}

async fn run(args: &Args) -> Result {
    let Some(file) = &args.file else {
        eprintln!("No file given: this is SAMPLE DATA from a temporary etcd. See --help.");
        let cluster = EtcdCluster::builder().members(1).start().await?;
        let file = take_snapshot(&cluster).await?;
        print_summary(&file)?;
        return print_values(args, &file, SAMPLE);
    };
    let open = |file| configure(Objects::open(file)?, args);
    let mut selector = Selector::all();
    selector.namespace.clone_from(&args.namespace);
    if let Some(object) = &args.get {
        let (resource, name) = object.split_once('/').ok_or("--get needs RESOURCE/NAME")?;
        selector.resource = Some(resource.to_owned());
        let object = open(file)?.get(&selector.named(name))?;
        let object = if args.for_apply { object.for_apply()? } else { object };
        // In a pipe, nobody sees the comments of the YAML.
        for note in &object.notes {
            eprintln!("note: {note}");
        }
        write!(stdout(), "{}", object.to_yaml()?)?;
    } else if let Some(newer) = &args.diff {
        for difference in open(file)?.diff(&open(newer)?, &selector)? {
            writeln!(stdout(), "{difference}")?;
        }
    } else if args.list {
        for entry in open(file)?.list(&selector)? {
            writeln!(stdout(), "{}", entry.id)?;
        }
    } else {
        print_summary(file)?;
        if let Some(prefix) = &args.prefix {
            print_values(args, file, prefix)?;
        }
    }
    Ok(())
}

fn configure(mut objects: Objects, args: &Args) -> Result<Objects> {
    for file in &args.key_file {
        objects = objects.with_keys(Keys::from_file(file)?);
    }
    Ok(objects.show_secrets(args.show_secrets))
}

fn print_summary(file: &Path) -> Result {
    let snapshot = verify(file).map_err(ObjectsError::from)?;
    let version = snapshot.cluster_version.as_deref().unwrap_or("unknown");
    writeln!(stdout(), "{} is good", file.display())?;
    writeln!(stdout(), "  SHA-256   {}", snapshot.sha256)?;
    writeln!(stdout(), "  revision  {}", snapshot.revision)?;
    writeln!(stdout(), "  keys      {}", snapshot.keys)?;
    writeln!(stdout(), "  size      {} bytes", snapshot.total_size)?;
    writeln!(stdout(), "  etcd      {version}\n")?;

    writeln!(stdout(), "{:>8} {:>12}  prefix", "keys", "bytes")?;
    for prefix in snapshot.prefixes.iter().take(10) {
        writeln!(stdout(), "{:8} {:12}  {}", prefix.keys, prefix.bytes, prefix.prefix)?;
    }
    for key in &snapshot.encryption_keys {
        writeln!(stdout(), "\nUseless without the {} key `{}`", key.provider, key.name)?;
    }
    Ok(())
}

/// Prints objects as YAML, and other values as they are stored.
fn print_values(args: &Args, file: &Path, prefix: &str) -> Result {
    let objects = configure(Objects::open_unverified(file)?, args)?;
    let index = Index::open(file, prefix)?;
    if index.entries().next().is_none() {
        eprintln!("\nNo key begins with {prefix:?}.");
    }
    for (key, entry) in index.entries() {
        let name = String::from_utf8_lossy(key);
        let text = match ObjectId::of_key(key).map(|id| objects.read(&id)) {
            Some(Ok(object)) => object.to_yaml()?,
            None
            | Some(Err(ObjectsError::Unreadable {
                reason: Unreadable::Malformed { .. }, ..
            })) => match entry.encryption() {
                Some(key) => format!("encrypted with the {} key `{}`", key.provider, key.name),
                None if name.contains("/secrets/") && !args.show_secrets => "(hidden)".to_owned(),
                None => String::from_utf8_lossy(&index.value(entry)?).into_owned(),
            },
            Some(Err(ObjectsError::Unreadable { reason, .. })) => reason.to_string(),
            Some(Err(error)) => return Err(error.into()),
        };
        writeln!(stdout(), "\n{name}\n{text}")?;
    }
    Ok(())
}

/// Writes some objects, and saves a snapshot. The last change is not in the snapshot.
async fn take_snapshot(cluster: &EtcdCluster) -> Result<PathBuf> {
    let database = |replicas: u32| {
        let metadata = json!({ "namespace": "prod", "name": "orders" });
        json!({ "apiVersion": "example.com/v1", "kind": "Database", "metadata": metadata, "spec": { "replicas": replicas } }).to_string()
    };
    let mut etcd = cluster.client(0).await?;
    for i in 0..100 {
        etcd.put(format!("/registry/pods/prod/web-{i}"), "k8s\0…".repeat(50), None).await?;
    }
    etcd.put("/registry/secrets/prod/token", "k8s:enc:aescbc:v1:2026-11:…", None).await?;
    etcd.put(SAMPLE, database(3), None).await?;

    let client = Client::new(cluster.topology().clone(), cluster.client_options()?)?;
    let path = cluster.dir().join("backup.db");
    let saved = client.save_snapshot(tokio::fs::File::create(&path).await?).await?;
    writeln!(stdout(), "{} bytes from {}", saved.size, saved.from)?;

    etcd.put(SAMPLE, database(0), None).await?;
    Ok(path)
}
