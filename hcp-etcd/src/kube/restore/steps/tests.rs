//! Reads the pods of a restore that 0.1.3 has begun.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;

use crate::kube::restore::helper::{self, Helper};
use crate::kube::restore::view::{HOLD, is_held};

#[test]
fn a_helper_and_a_held_member_are_recognized() {
    let frozen = include_str!("../../../../tests/data/released/restore-pods.json");
    let [helper, member]: [Pod; 2] = serde_json::from_str(frozen).unwrap();
    let token =
        "2027-01-02T14:49:42.998Z-3d3e2c3e26a6bb38d93701d7cbac3e31da698387b20c954bc2bb942277b5cde8";
    assert_eq!(helper.name_any(), helper::name_of(&member.name_any()));
    assert_eq!(helper.labels()[HOLD], "kv");
    assert_eq!(Helper::of(&helper, token), Helper::Ready);
    assert_eq!(Helper::of(&helper, "another"), Helper::Outdated);
    assert!(is_held(&member) && !is_held(&helper));
}
