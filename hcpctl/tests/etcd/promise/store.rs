//! [`Store`]: the bucket or the directory of a seed, with its faults and its copies.

use std::collections::{BTreeMap, HashMap};
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::rc::Rc;
use std::time::Duration;
use std::{fs, io};

use hcp_testkit::{Harm, KubeFault, S3Server};
use serde_json::{Value, json};

use super::plan::{Plan, StoreFault};
use super::{bed, now};

/// The files of a store at one moment, by their relative paths.
pub(super) type Files = BTreeMap<PathBuf, Rc<[u8]>>;

pub(super) struct Store {
    place: Place,
    /// The judge finds the files here, also while the service cannot.
    root: PathBuf,
    /// The cluster's folder is moved here.
    away: PathBuf,
    name: &'static str,
    limit: Duration,
    /// The present fault, and its beginning.
    fault: Option<(StoreFault, Duration)>,
    /// The contents that were read, by path, inode, size and time of change.
    contents: HashMap<(PathBuf, [u64; 2], i64), Rc<[u8]>>,
}

enum Place {
    Bucket(Box<S3Server>),
    Directory(Mounts),
}

/// A shell that holds a private mount namespace, in which the service runs.
struct Mounts(Child);

impl Store {
    pub(super) async fn start(plan: &Plan, directory: &Path) -> Self {
        let (place, root) = if plan.is_bucket {
            let server = S3Server::start().await.unwrap();
            let root = server.bucket();
            (Place::Bucket(Box::new(server)), root)
        } else {
            let mut mounts = Mounts::new(directory);
            mounts.run(
                "mkdir volume store; mount -t tmpfs -o size=128m volume volume
                 mkdir volume/files volume/empty; mount --bind volume/files store",
            );
            let root = format!("/proc/{}/cwd/volume/files", mounts.0.id());
            (Place::Directory(mounts), root.into())
        };
        Self {
            place,
            away: root.with_file_name(".away"),
            root,
            name: bed::name(plan.service),
            limit: plan.limit(),
            fault: None,
            contents: HashMap::new(),
        }
    }

    /// Returns the key `store` of the configuration of `serve`.
    pub(super) fn config(&self) -> Value {
        let Place::Bucket(server) = &self.place else { return json!({ "url": "store" }) };
        json!({ "url": "s3://backups", "region": "us-east-1", "endpoint": server.config().endpoint })
    }

    pub(super) fn flags(&self) -> String {
        let Place::Bucket(server) = &self.place else { return "--store store".to_owned() };
        let endpoint = server.config().endpoint.as_ref().unwrap();
        format!("--store s3://backups --region us-east-1 --endpoint {endpoint}")
    }

    /// Prepares a process that can reach this store.
    pub(super) fn command(&self, program: &Path) -> Command {
        match &self.place {
            Place::Bucket(server) => {
                let mut command = Command::new(program);
                command
                    .env_clear()
                    .env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID)
                    .env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET)
                    .env("AWS_EC2_METADATA_DISABLED", "true")
                    .env("AWS_CA_BUNDLE", server.ca())
                    .env("HCP_UNENCRYPTED", "1");
                command
            }
            Place::Directory(Mounts(shell)) => {
                let mut command = Command::new("nsenter");
                command.env_clear().arg(format!("--target={}", shell.id()));
                command.args(["--user", "--mount", "--wd", "--preserve-credentials"]).arg(program);
                command
            }
        }
    }

    pub(super) const fn is_harmed(&self) -> bool {
        self.fault.is_some()
    }

    pub(super) fn harm(&mut self, fault: StoreFault) {
        match (&mut self.place, fault) {
            (_, StoreFault::FolderMoved) => {
                fs::create_dir_all(self.away.join(self.name)).unwrap();
                fs::rename(self.root.join(self.name), self.away.join(self.name)).unwrap();
            }
            (Place::Bucket(server), _) => server.harm(move |call| {
                let (harm, spares_others) = match fault {
                    StoreFault::Slow(delay) => (Harm::Delay(delay), false),
                    StoreFault::SlowWrites(delay) => (Harm::Delay(delay), true),
                    StoreFault::Silent => (Harm::Hang, false),
                    StoreFault::Full => (Harm::S3(507, "XMinioStorageFull"), true),
                    StoreFault::Down => (Harm::Lost, false),
                    _ => (Harm::S3(404, "NoSuchBucket"), false),
                };
                (call.method == "PUT" || !spares_others).then_some(KubeFault::Before(harm))
            }),
            // A FUSE mount without a server blocks each call, as a hard NFS mount does.
            (Place::Directory(mounts), StoreFault::Silent) => mounts.run(
                "exec 9<>/dev/fuse
                 mount -i -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0 silent store",
            ),
            (Place::Directory(mounts), StoreFault::Full) => {
                mounts.run("cat /dev/zero >volume/filler 2>/dev/null || true");
            }
            (Place::Directory(mounts), _) => mounts.run("mount --bind volume/empty store"),
        }
        self.fault = Some((fault, now()));
    }

    pub(super) fn heal(&mut self) {
        match (&mut self.place, self.fault.take().unwrap().0) {
            (_, StoreFault::FolderMoved) => {
                fs::create_dir_all(self.root.join(self.name)).unwrap();
                put_back(&self.away.join(self.name), &self.root.join(self.name)).unwrap();
            }
            (Place::Bucket(server), _) => server.harm(|_| None),
            (Place::Directory(mounts), StoreFault::Full) => mounts.run("rm volume/filler"),
            (Place::Directory(mounts), _) => mounts.run(r#"umount -cil "$PWD/store"; exec 9>&-"#),
        }
    }

    /// Copies the files.
    ///
    /// No service can know at once that files are gone. So they count until the limit has passed.
    pub(super) fn copy(&mut self) -> Files {
        let mut roots = vec![self.root.clone()];
        let hidden = match (&self.place, self.fault) {
            (_, Some((StoreFault::FolderMoved, since))) => Some((self.away.clone(), since)),
            (Place::Directory(_), Some((StoreFault::Absent, since))) => {
                roots = vec![self.root.with_file_name("empty")];
                Some((self.root.clone(), since))
            }
            _ => None,
        };
        let hidden = hidden.filter(|(_, since)| now() < *since + self.limit);
        roots.splice(..0, hidden.map(|(root, _)| root));
        roots.iter().flat_map(|root| self.copy_of(root)).collect()
    }

    /// Reads a directory while no file comes or goes.
    fn copy_of(&mut self, root: &Path) -> Files {
        let attempt = |_| {
            let paths = files_below(root).ok()?;
            let read = |path: &PathBuf| {
                Some((path.strip_prefix(root).unwrap().to_owned(), self.read(path).ok()?))
            };
            let files = paths.iter().map(read).collect::<Option<Files>>()?;
            (paths == files_below(root).ok()?).then_some(files)
        };
        (0..1_000).find_map(attempt).expect("the files of the store keep changing")
    }

    fn read(&mut self, path: &Path) -> io::Result<Rc<[u8]>> {
        let facts = fs::metadata(path)?;
        let key = (path.to_owned(), [facts.ino(), facts.len()], facts.ctime_nsec());
        if !self.contents.contains_key(&key) {
            self.contents.insert(key.clone(), fs::read(path)?.into());
        }
        Ok(Rc::clone(&self.contents[&key]))
    }
}

impl Mounts {
    fn new(directory: &Path) -> Self {
        let mut shell = Command::new("unshare");
        shell.args(["--user", "--map-root-user", "--mount", "sh", "-e"]).current_dir(directory);
        Self(shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }

    fn run(&mut self, script: &str) {
        writeln!(self.0.stdin.as_mut().unwrap(), "{script}\necho done").unwrap();
        let mut answer = String::new();
        BufReader::new(self.0.stdout.as_mut().unwrap()).read_line(&mut answer).unwrap();
        assert_eq!(answer, "done\n", "{script}");
    }
}

impl Drop for Mounts {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Moves a tree into another one. Files that the service has written meanwhile stay.
fn put_back(from: &Path, to: &Path) -> io::Result<()> {
    if to.is_file() {
        return fs::remove_file(from);
    } else if fs::rename(from, to).is_ok() {
        return Ok(());
    }
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        put_back(&from.join(&name), &to.join(&name))?;
    }
    fs::remove_dir(from)
}

fn files_below(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        files.extend(if path.is_dir() { files_below(&path)? } else { vec![path] });
    }
    files.sort();
    Ok(files)
}
