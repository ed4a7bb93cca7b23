//! A database with changed bytes, under a digest that agrees: whatever is read, every answer is an answer.

use std::path::Path;
use std::{fs, process};

use hcp_etcd::snapshot::{compare, read, verify};
use hcp_etcd::internal::latest_revision;
use sha2::{Digest, Sha256};

const SOUND: &[u8] = include_bytes!("../../../hcp-etcd/tests/data/tree.db");

/// Four bytes for each change: the page, the offset in it, and the new byte.
pub(crate) fn check(data: &[u8]) {
    let mut content = SOUND[..SOUND.len() - 32].to_vec();
    for change in data.chunks_exact(4) {
        let at = usize::from(change[0]) * 4096 + usize::from(change[1] & 15) * 256;
        let length = content.len();
        content[(at + usize::from(change[2])) % length] = change[3];
    }
    // Both meta pages stay valid, so that what they say is read.
    for page in [0, 4096] {
        let sum = content[page + 16..page + 72].iter().fold(0xcbf2_9ce4_8422_2325_u64, |sum, byte| {
            (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
        });
        content[page + 72..page + 80].copy_from_slice(&sum.to_le_bytes());
    }
    content.extend(Sha256::digest(&content));
    let path = std::env::temp_dir().join(format!("hcp-fuzz-{}.db", process::id()));
    fs::write(&path, &content).expect("a writable directory for temporary files");

    let verified = verify(&path);
    let (keys, latest) = (read(&path, ""), latest_revision(&path));
    let _ = compare(&path, Path::new("."));
    fs::remove_file(&path).expect("our own file");
    if let Ok(verified) = verified {
        assert_eq!(keys.expect("what is verified can be read").len() as u64, verified.keys);
        assert_eq!(latest.expect("what is verified can be read"), verified.revision);
    }
}
