//! The scripts that receive and check a database below `$WORK`. Pure.
//!
//! Each script has a folder of its own, and one rename makes the checked data visible.

use std::io;
use std::path::Path;

use sha2::{Digest as _, Sha256};
use tokio::io::AsyncReadExt as _;

use super::sender::Encoding;
use crate::snapshot::Sha256Digest;

/// The shell functions that the scripts and their prologues use.
pub(in crate::kube) const FUNCTIONS: &str = r#"fail() { echo "$1" >&2; exit 1; }
has_size() { set -- "$2" $(ls -ln "$1"); [ "$1" -eq "$6" ] || fail "the transfer is incomplete: only $6 of $1 bytes have arrived in the pod"; }"#;

/// The transfer of a file from one byte on.
#[derive(Debug)]
pub(in crate::kube) struct FileTransfer {
    size: u64,
    from: u64,
    encoding: Encoding,
    /// The digest of the whole file, unless the encoding checks each byte.
    sha256: Option<Sha256Digest>,
}

impl FileTransfer {
    pub(in crate::kube) async fn of(
        path: &Path,
        from: u64,
        encoding: Encoding,
    ) -> io::Result<Self> {
        let mut file = tokio::fs::File::open(path).await?;
        let size = file.metadata().await?.len();
        let mut sha256 = None;
        if !encoding.checks_whole_file(from) {
            let mut digest = Sha256::new();
            let mut piece = Vec::new();
            while (&mut file).take(1 << 20).read_to_end(&mut piece).await? > 0 {
                digest.update(&piece);
                piece.clear();
            }
            sha256 = Some(<[u8; 32]>::from(digest.finalize()).into());
        }
        Ok(Self { size, from, encoding, sha256 })
    }

    /// Returns the script for `$WORK/data/member`. Its input is the small files, and then the database.
    pub(super) fn of_directory(&self, files: &[(String, Vec<u8>)]) -> String {
        let mut lines = vec![self.beginning(), "mkdir member member/snap member/wal".to_owned()];
        // These files have checksums of their own, which etcd checks.
        for (path, bytes) in files {
            let length = bytes.len();
            lines.push(format!(
                "dd bs=1 count={length} of=member/{path} 2>/dev/null; has_size member/{path} {length}"
            ));
        }
        lines.push(self.decoding());
        // Without `runAsUser`, the images of a helper and of etcd may have different users.
        lines.push(
            r#"mv db member/snap/db
if [ -d "$DATA/member/snap" ] && ! [ -O "$DATA/member/snap" ] && [ -O / ]; then
    set -- $(ls -dln "$DATA/member/snap")
    chown -R "$3:$4" member
fi
mv "$WORK/part.$$" "$WORK/data""#
                .to_owned(),
        );
        lines.join("\n")
    }

    /// Returns the script for `$WORK/snapshot.db`, which `etcdutl` will copy.
    pub(in crate::kube) fn of_snapshot(&self) -> String {
        format!("{}\n{}\nmv db \"$WORK/snapshot.db\"", self.beginning(), self.decoding())
    }

    /// Makes the folder of this script. A resumed transfer takes over the file of the last script.
    fn beginning(&self) -> String {
        let take_over = if self.from > 0 { r#"mv "$WORK"/part.*/db "$WORK/new.$$""# } else { ":" };
        format!(
            r#"umask 077
mkdir "$WORK/new.$$"
{take_over}
rm -rf "$WORK"/part.*
mv "$WORK/new.$$" "$WORK/part.$$"
cd "$WORK/part.$$""#
        )
    }

    /// Returns the commands that write and check the file `db`. Each byte has its place, so the
    /// script of a killed process does no harm if it still writes.
    fn decoding(&self) -> String {
        let Self { size, from, encoding, sha256 } = self;
        let decoder = encoding.decoder(size - from);
        let mut lines = vec![if *from == 0 {
            format!("{decoder} >db")
        } else {
            // The first `dd` only seeks. Descriptor 4 keeps the old output open, because containerd
            // ends the input when the output closes.
            let seek = format!("dd seek={from} count=0 oflag=seek_bytes conv=notrunc status=none");
            format!("{{ {seek}; {decoder}; }} 4>&1 1<>db")
        }];
        lines.push(format!("has_size db {size}"));
        if let Some(sha256) = sha256 {
            lines.push(format!(
                r#"set -- $(sha256sum db)
[ "$1" = {sha256} ] || {{ rm db; fail "the data that the pod received are damaged, or the image of the pod lacks sha256sum: expected sha256 {sha256}"; }}"#
            ));
        }
        lines.join("\n")
    }
}

#[cfg(test)]
#[cfg(all(target_os = "linux", feature = "gzip"))]
mod tests {
    use std::fs::{self, File};
    use std::process::Command;

    use super::*;

    /// Returns the content of `result` after the script.
    fn run(work: &Path, script: &str, input: &[u8], result: &str) -> Option<Vec<u8>> {
        let file = work.join("input");
        fs::write(&file, input).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-ec", &format!("{FUNCTIONS}\n{script}")]).stdin(File::open(file).unwrap());
        let ended = shell.env("WORK", work).env("DATA", work).output().unwrap();
        let content = fs::read(work.join(result)).ok();
        assert_eq!(ended.status.success(), content.is_some(), "{ended:?}");
        content
    }

    async fn transfer_of_abc(from: u64, encoding: Encoding) -> FileTransfer {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "abc").unwrap();
        FileTransfer::of(file.path(), from, encoding).await.unwrap()
    }

    fn encoded(encoding: Encoding, pieces: &[&str]) -> Vec<u8> {
        pieces
            .iter()
            .flat_map(|piece| encoding.encode(piece.as_bytes().to_vec()).unwrap())
            .collect()
    }

    #[tokio::test]
    async fn only_whole_and_undamaged_data_become_visible() {
        for (encoding, first_byte) in [(Encoding::Gzip, 14), (Encoding::Plain, 0)] {
            let whole = encoded(encoding, &["ab", "c", ""]);
            let mut damaged = whole.clone();
            damaged[first_byte] ^= 1;
            let transfer = transfer_of_abc(0, encoding).await;
            let directory = transfer.of_directory(&[("wal/0.wal".to_owned(), b"log".to_vec())]);
            for (input, is_good) in
                [(whole, true), (encoded(encoding, &["ab"]), false), (damaged, false)]
            {
                let expected = is_good.then(|| b"abc".to_vec());
                let work = tempfile::tempdir().unwrap();
                let work = work.path();
                assert_eq!(run(work, &transfer.of_snapshot(), &input, "snapshot.db"), expected);
                let input = [b"log", &input[..]].concat();
                assert_eq!(run(work, &directory, &input, "data/member/snap/db"), expected);
            }
        }
    }

    #[tokio::test]
    async fn a_resumed_transfer_checks_the_first_part_too() {
        for encoding in [Encoding::Gzip, Encoding::Plain] {
            for (first, is_good) in [("ab", true), ("aX", false)] {
                let work = tempfile::tempdir().unwrap();
                let send = async |from, pieces| {
                    let script = transfer_of_abc(from, encoding).await.of_directory(&[]);
                    run(work.path(), &script, &encoded(encoding, pieces), "data/member/snap/db")
                };
                let broken = [first];
                assert_eq!(send(0, &broken).await, None);
                assert_eq!(send(2, &["c", ""]).await, is_good.then(|| b"abc".to_vec()));
            }
        }
    }
}
