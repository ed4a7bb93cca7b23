//! The scripts that receive and check the data in a helper pod, and the encoding of their input. Pure.
//!
//! The input has no end, so each script counts its bytes. One rename makes the checked data visible.

use std::io;

/// The room for the write-ahead logs of the new and of the running member, in bytes.
const LOGS: u64 = 256_000_000;

/// Prints `gzip` if the image has the tools for that encoding.
pub(super) const PROBE: &str =
    "{ echo gzip | gzip | dd bs=99 count=1 iflag=fullblock | gzip -dc; } 2>/dev/null || true";

#[derive(Debug, Clone)]
pub(super) enum Encoding {
    /// Each piece has a checksum, and follows a line with its length. An empty line ends the pieces.
    #[cfg(feature = "compression")]
    Gzip,
    /// This needs only `head -c`, which is slow in busybox.
    Plain { sha256: String },
}

impl Encoding {
    /// Encodes the next piece, or the end.
    #[cfg_attr(
        not(feature = "compression"),
        expect(clippy::unnecessary_wraps, reason = "only gzip can fail")
    )]
    pub(super) fn encode(&self, piece: Option<Vec<u8>>) -> io::Result<Vec<u8>> {
        match self {
            Self::Plain { .. } => Ok(piece.unwrap_or_default()),
            #[cfg(feature = "compression")]
            Self::Gzip => {
                let Some(piece) = piece else { return Ok(b"\n".to_vec()) };
                // Level 1 has fixed Huffman codes, which are longer, and slower to decode.
                let mut encoder =
                    flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::new(2));
                io::Write::write_all(&mut encoder, &piece)?;
                let packed = encoder.finish()?;
                Ok([format!("{}\n", packed.len()).into_bytes(), packed].concat())
            }
        }
    }

    /// Returns the commands that write and check the file `db`.
    fn decoding(&self, size: u64) -> String {
        match self {
            Self::Plain { sha256 } => format!(
                r#"head -c {size} >db
set -- $(sha256sum db)
[ "$1" = {sha256} ] || fail "the data are damaged, or the helper image lacks sha256sum""#
            ),
            #[cfg(feature = "compression")]
            Self::Gzip => format!(
                r#"while read -r length && [ -n "$length" ]; do dd bs="$length" count=1 iflag=fullblock 2>/dev/null; done | gzip -dc >db
has_size db {size}"#
            ),
        }
    }
}

/// Returns the script for `$WORK/data/member`. Its input is the small files, and then the database.
pub(super) fn of_directory(files: &[(String, Vec<u8>)], size: u64, encoding: &Encoding) -> String {
    let mut lines = vec![beginning(size), "mkdir member member/snap member/wal".to_owned()];
    // These files have checksums of their own, which etcd checks.
    for (path, bytes) in files {
        let length = bytes.len();
        lines.push(format!(
            "dd bs=1 count={length} of=member/{path} 2>/dev/null; has_size member/{path} {length}"
        ));
    }
    lines.push(encoding.decoding(size));
    // Without `runAsUser`, the images of the helper and of etcd may have different users.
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
pub(super) fn of_snapshot(size: u64, encoding: &Encoding) -> String {
    format!("{}\n{}\nmv db \"$WORK/snapshot.db\"", beginning(2 * size), encoding.decoding(size))
}

/// The data must not fill the volume of a member that serves.
fn beginning(room: u64) -> String {
    let needed = (room + LOGS) >> 10;
    format!(
        r#"fail() {{ echo "$1" >&2; exit 1; }}
has_size() {{ set -- "$2" $(ls -ln "$1"); [ "$1" -eq "$6" ] || fail "only $6 of $1 bytes have arrived"; }}
until [ -e /dev/shm/ready ]; do sleep 1; done
umask 077
rm -rf "$WORK"/part.*
set -- $(df -Pk "$WORK" | tail -n 1)
[ "$4" -ge {needed} ] || fail "the volume has $4 KiB free, and needs {needed}; expand it, or delete old data"
mkdir "$WORK/part.$$"
cd "$WORK/part.$$""#
    )
}

#[cfg(test)]
#[cfg(all(target_os = "linux", feature = "compression"))]
mod tests {
    use std::fs::{self, File};
    use std::process::Command;

    use super::*;

    /// Returns the content of `result` after the script.
    fn run(script: &str, input: &[u8], result: &str) -> Option<Vec<u8>> {
        let work = tempfile::tempdir().unwrap();
        let file = work.path().join("input");
        fs::write(&file, input).unwrap();
        let mut shell = Command::new("sh");
        shell
            .args(["-ec", &script.replace("/dev/shm/ready", "/")])
            .stdin(File::open(file).unwrap());
        let ended = shell.env("WORK", work.path()).env("DATA", work.path()).output().unwrap();
        let content = fs::read(work.path().join(result)).ok();
        assert_eq!(ended.status.success(), content.is_some(), "{ended:?}");
        content
    }

    #[test]
    fn only_whole_and_undamaged_data_become_visible() {
        let sha256 = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad".to_owned();
        for (encoding, first_byte) in [(Encoding::Gzip, 14), (Encoding::Plain { sha256 }, 0)] {
            let pieces = [Some(b"ab".to_vec()), Some(b"c".to_vec()), None]
                .map(|piece| encoding.encode(piece).unwrap());
            let mut damaged = pieces.concat();
            damaged[first_byte] ^= 1;
            let directory =
                of_directory(&[("wal/0.wal".to_owned(), b"log".to_vec())], 3, &encoding);
            for (input, is_good) in
                [(pieces.concat(), true), (pieces[0].clone(), false), (damaged, false)]
            {
                let expected = is_good.then(|| b"abc".to_vec());
                assert_eq!(run(&of_snapshot(3, &encoding), &input, "snapshot.db"), expected);
                assert_eq!(
                    run(&directory, &[b"log", &input[..]].concat(), "data/member/snap/db"),
                    expected
                );
            }
        }
    }
}
