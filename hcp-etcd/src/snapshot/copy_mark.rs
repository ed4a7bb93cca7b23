//! The mark of a copy, which is a second etcd that a restore has made beside the original.
//!
//! Each writer of a data directory, also `etcdutl`, can choose the first revision and the token from
//! which etcd derives the ids of the members. Each later snapshot has that revision and those ids.
//! A copy's revision ends in 999, which another restore may hit by chance. Its token follows from
//! that revision, so a member's id, with its 64 bits, is the proof.

#[cfg(feature = "backup")]
use super::SnapshotMember;
#[cfg(feature = "backup")]
use super::new_cluster::member_id;

/// A revision that each of our restores exceeds, and no etcd reaches by writes.
#[cfg(feature = "backup")]
pub(crate) const FIRST_REVISION_BY_TIME: u64 = 1_000_000_000_000;
/// The last three digits of the revision at which a copy starts. Our other restores start at an even revision.
const ENDING: u64 = 999;
/// The number of tokens for one revision. They keep copies of different data apart, and a reader tries all.
const VARIANTS: u32 = 4096;

/// Returns the first revision of a copy. It is rounded down, so that any later restore has a higher one.
pub(super) const fn revision_of_copy(raised: u64) -> u64 {
    raised - raised % 1000 - (1000 - ENDING)
}

/// Returns the token of a copy's cluster. `of_restore` is the token that any other cluster would get.
pub(crate) fn token_of_copy(revision: u64, of_restore: &str) -> String {
    token(revision, crc32c::crc32c(of_restore.as_bytes()) % VARIANTS)
}

/// Tells a copy by its first revision alone. That is enough only if this crate has chosen the revision.
#[cfg(feature = "backup")]
pub(crate) const fn is_revision_of_copy(revision: u64) -> bool {
    revision % 1000 == ENDING && revision > FIRST_REVISION_BY_TIME
}

/// Returns `true` if an etcd that has started at this revision has a member of a copy.
#[cfg(feature = "backup")]
pub(crate) fn is_marked_as_copy(revision: u64, members: &[SnapshotMember]) -> bool {
    let is_made_with = |token: String| {
        members.iter().any(|member| member.id == member_id(&member.peer_urls.concat(), &token))
    };
    is_revision_of_copy(revision)
        && (0..VARIANTS).map(|variant| token(revision, variant)).any(is_made_with)
}

fn token(revision: u64, variant: u32) -> String {
    format!("hcp-copy-2-{revision}-{variant}")
}

#[cfg(all(test, feature = "backup"))]
mod tests {
    use super::*;

    #[test]
    fn the_frozen_member_proves_a_copy_only_with_its_revision_and_its_id() {
        let frozen = include_str!("../../tests/data/released/copy-mark-2");
        let [revision, id, url] = frozen.split_whitespace().collect::<Vec<_>>()[..] else {
            panic!("{frozen}")
        };
        let (revision, id) = (revision.parse().unwrap(), u64::from_str_radix(id, 16).unwrap());
        let member = |id| SnapshotMember {
            id,
            name: "m0".to_owned(),
            peer_urls: vec![url.to_owned()],
            client_urls: Vec::new(),
            is_learner: false,
        };
        assert!(is_marked_as_copy(revision, &[member(1), member(id)]));
        assert!(!is_marked_as_copy(revision, &[member(member_id(url, "etcd-cluster"))]));
        assert!(!is_marked_as_copy(revision + 1_000_000_000, &[member(id)]));
    }
}
