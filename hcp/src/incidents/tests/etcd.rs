use std::collections::BTreeMap;

use serde_json::json;

use crate::NextAction::{ExpandClaim, MaintainEtcd, MeasureEtcd};
use crate::incidents::Reason::{EtcdFilling, EtcdNearlyFull};
use crate::incidents::placement::{self, Nodes};
use crate::incidents::space::{self, MemberSpace};

#[test]
fn a_member_is_reported_before_its_quota_or_its_claim_is_full() {
    // The size, the part in use and the claim in MB, and the members. The quota is 8,000 MB.
    for (size, in_use, claim, members, expected) in [
        (5_900, 5_900, 20_000, 3, None),
        (6_000, 5_900, 20_000, 3, Some((EtcdFilling, MeasureEtcd, "75 % of its quota"))),
        (7_520, 7_000, 20_000, 3, Some((EtcdNearlyFull, MeasureEtcd, "would free 520 MB"))),
        (7_520, 2_000, 20_000, 3, Some((EtcdNearlyFull, MaintainEtcd, "94 % of its quota"))),
        (7_520, 2_000, 20_000, 1, Some((EtcdNearlyFull, MeasureEtcd, "would free 5520 MB"))),
        (
            7_520,
            2_000,
            8_000,
            3,
            Some((EtcdNearlyFull, ExpandClaim, "no room for the temporary copy")),
        ),
        (5_700, 5_700, 8_000, 3, Some((EtcdFilling, MeasureEtcd, "76 % of the claim data-etcd-0"))),
        (1_500, 1_500, 2_000, 3, Some((EtcdNearlyFull, ExpandClaim, "94 % of the claim"))),
        (100, 100, 1_000, 3, None),
    ] {
        let member = |number: u64| {
            let bytes = |megabytes: u64| megabytes * 1_000_000 / (number + 1);
            let mut member = MemberSpace::new(format!("etcd-{number}"), bytes(size), bytes(in_use));
            member.quota = Some(8_000_000_000);
            member.capacity = Some(claim * 1_000_000);
            member
        };
        let found = space::judge("a", &(0..members).rev().map(member).collect::<Vec<_>>());
        assert_eq!(
            found.as_ref().map(|found| (found.reason, found.next_action)),
            expected.map(|(reason, action, _)| (reason, action)),
            "{size} {in_use} {claim}"
        );
        if let Some((found, (_, action, words))) = found.zip(expected) {
            assert!(found.message.contains(words), "{}", found.message);
            assert_eq!(found.object.kind == "PersistentVolumeClaim", action == ExpandClaim);
        }
    }
}

#[test]
fn members_must_not_share_a_node_or_a_zone_if_there_is_a_choice() {
    // The node of each member, and the zone of each node from `a` on. A dash is "none".
    for (members, zones, expected) in [
        ("abc", Some("xyz"), None),
        ("aab", Some("xyz"), Some("etcd-0, etcd-1 are on the node a")),
        ("aab", None, Some("on the node a")),
        ("abd", Some("xyzy"), Some("etcd-1, etcd-2 are in the zone y")),
        ("abc", Some("xxy"), None),
        ("abc", Some("---"), None),
        ("aaa", Some("x"), None),
        ("a--", Some("xyz"), None),
        ("a", Some("xyz"), None),
    ] {
        let name = |letter: char| (letter != '-').then(|| letter.to_string());
        let seats = members
            .chars()
            .enumerate()
            .map(|(number, node)| (format!("etcd-{number}"), name(node)));
        let nodes = zones.map(|zones| {
            let nodes = ('a'..).zip(zones.chars()).map(|(node, zone)| {
                let labels = name(zone).map(|zone| json!({ "topology.kubernetes.io/zone": zone }));
                serde_json::from_value(json!({ "name": node, "labels": labels })).unwrap()
            });
            nodes.collect::<Nodes>()
        });
        let found = placement::judge(&seats.collect::<BTreeMap<_, _>>(), nodes.as_ref());
        assert_eq!(found.is_some(), expected.is_some(), "{members} {zones:?}");
        assert!(found.zip(expected).is_none_or(|(found, words)| found.message.contains(words)));
    }
}
