//! Generated days of a `StatefulSet`: a restore is killed, troubles come, and a person types only the
//! printed commands. A restore must refuse before any stop, or end with the right data.

use std::time::Duration;

use hcp_testkit::{RealNodes, eventually};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use sha2::{Digest as _, Sha256};
use tokio::time::{sleep, timeout};

use crate::PATIENCE;
use crate::chart::Chart;
use crate::restore::{KAMAJI, SET, VCLUSTER, restricted_user};
use crate::user::{User, shell};

const PHASES: [&str; 4] = ["prepare", "stop", "swap", "start"];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Trouble {
    Cordon,
    DeadNode,
    DeletedClaim,
    AllClaimsDeleted,
    BrokenTemplate,
    HarmlessTemplate,
}

#[derive(Debug)]
struct Day {
    is_ordered: bool,
    /// The user has only the role of the manual, and cannot read nodes.
    is_restricted: bool,
    /// The phase in which a first restore is killed, before the trouble.
    kill: Option<&'static str>,
    trouble: Trouble,
    member: usize,
}

impl Day {
    fn of(seed: &str) -> Self {
        let dice = Sha256::digest(seed);
        let roll = |index: usize, sides| usize::from(dice[index]) % sides;
        let troubles = [
            Trouble::Cordon,
            Trouble::DeadNode,
            Trouble::DeletedClaim,
            Trouble::AllClaimsDeleted,
            Trouble::BrokenTemplate,
            Trouble::HarmlessTemplate,
        ];
        Self {
            is_ordered: roll(0, 2) == 0,
            is_restricted: roll(1, 3) == 0,
            kill: PHASES.get(roll(2, 5)).copied(),
            trouble: troubles[roll(3, troubles.len())],
            member: roll(4, 3),
        }
    }

    /// Returns the set, the user, and the node of the chosen member.
    async fn play(self) -> Option<(Chart, User, String)> {
        let chart = Chart::install(if self.is_ordered { KAMAJI } else { VCLUSTER }, false).await?;
        println!("{self:?}");
        let user = User::new();
        let mut restore = back_up(&chart, &user).await;
        if self.is_restricted {
            let kubeconfig = restricted_user(&chart, user.0.path()).await;
            restore = format!("{restore} --kubeconfig {}", kubeconfig.display());
        }
        for node in chart.nodes.nodes() {
            chart.nodes.add_volume(&node.name, &format!("spare-{}", node.name)).await.unwrap();
        }
        let member = chart.members[self.member];
        let node = chart.field(&format!("pod/{member}"), ".spec.nodeName").await;
        if let Some(phase) = self.kill {
            kill_in(phase, &chart, &user, &restore).await;
        }
        self.trouble.strike(&chart, member, &node).await;
        let printed = user.follow(&restore);
        let (absent, serving): (Vec<&str>, Vec<_>) = chart
            .members
            .iter()
            .partition(|name| printed.contains(&format!("etcd has to serve without {name}")));
        assert!(
            absent.is_empty() || absent == [member] && self.may_lose_the_member(),
            "{absent:?}"
        );
        assert_restored(&chart, &serving).await;
        assert!(!chart.field("pods", "..finalizers").await.contains("etcd.hcp"));
        assert_eq!(chart.field("configmap/hcp-restore-kv", ".data").await, "");
        Some((chart, user, node))
    }

    fn may_lose_the_member(&self) -> bool {
        match self.trouble {
            Trouble::DeadNode => true,
            Trouble::Cordon => self.kill.is_some_and(|phase| phase != "prepare"),
            Trouble::DeletedClaim => self.kill == Some("start"),
            _ => false,
        }
    }
}

impl Trouble {
    async fn strike(self, chart: &Chart, member: &str, node: &str) {
        let command = match self {
            Self::Cordon => &format!("cordon {node}"),
            Self::DeadNode => return chart.nodes.power_off(node).await.unwrap(),
            Self::DeletedClaim => &format!("delete pvc data-{member} --wait=false"),
            Self::AllClaimsDeleted => "delete pvc --all --wait=false",
            Self::BrokenTemplate => "set image sts/kv etcd=localhost/missing:1",
            Self::HarmlessTemplate => "set env sts/kv UNUSED=1",
        };
        chart.kubectl(command).await;
    }
}

/// Takes a backup that has the key `before`, but not `after`. Returns the command of its restore.
pub(crate) async fn back_up(chart: &Chart, user: &User) -> String {
    let mut etcd = chart.client("kv-0").await;
    // A small backup fits into the buffers of `pods/exec`, which hides faults of the transfer.
    for key in ["a", "b", "c"] {
        etcd.put(key, shell("head -c 750000 /dev/urandom | base64"), None).await.unwrap();
    }
    etcd.put("before", "", None).await.unwrap();
    let protect = user.start(&format!("etcd protect main {SET} --no-drills"));
    user.sees_in_the_store("recorded from").await;
    drop(protect);
    etcd.put("after", "", None).await.unwrap();
    format!("etcd restore main {SET} --yes --ignore-survivor --helper-image {}", RealNodes::BUSYBOX)
}

pub(crate) async fn assert_restored(chart: &Chart, members: &[&str]) {
    for member in members {
        for (key, expected) in [("before", 1), ("after", 0)] {
            // A rollout may restart the member.
            let read = async || chart.client(member).await.get(key, None).await.ok();
            let found = Box::pin(eventually(key, PATIENCE, read)).await.unwrap();
            assert_eq!(found.count(), expected, "{key} on {member}");
        }
    }
}

/// Starts a restore, and kills the process when its journal has reached the phase.
pub(crate) async fn kill_in(phase: &str, chart: &Chart, user: &User, restore: &str) {
    let _running = user.start(restore);
    let maps = Api::<ConfigMap>::namespaced(chart.nodes.client(), "db");
    let is_reached = |map: ConfigMap| {
        let journal = &map.data.unwrap()["journal.json"];
        PHASES
            .iter()
            .skip_while(|earlier| **earlier != phase)
            .any(|phase| journal.contains(&format!(r#""phase":"{phase}""#)))
    };
    let watching = async {
        while !maps.get_opt("hcp-restore-kv").await.unwrap().is_some_and(is_reached) {
            sleep(Duration::from_millis(30)).await;
        }
    };
    Box::pin(timeout(PATIENCE, watching)).await.unwrap();
    match phase {
        "prepare" => chart.wait_for("pod/hcp-restore-kv-0", ".kind", |kind| kind == "Pod").await,
        "stop" => {
            chart
                .wait_for("pod/kv-0", ".metadata.deletionTimestamp", |time| !time.is_empty())
                .await;
        }
        _ => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn the_day_of_a_seed() {
    let seed = std::env::var_os("HCP_DAYS_FIRST").unwrap_or_else(|| "1".into());
    Box::pin(Day::of(seed.to_str().unwrap()).play()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn claims_that_are_deleted_in_the_swap_give_no_empty_cluster() {
    let day = Day {
        is_ordered: true,
        is_restricted: true,
        kill: Some("swap"),
        trouble: Trouble::AllClaimsDeleted,
        member: 0,
    };
    Box::pin(day.play()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_member_whose_node_dies_in_the_stop_never_serves_its_old_data() {
    let day = Day {
        is_ordered: true,
        is_restricted: false,
        kill: Some("stop"),
        trouble: Trouble::DeadNode,
        member: 0,
    };
    let Some((chart, user, node)) = Box::pin(day.play()).await else { return };
    chart.nodes.power_on(&node).await.unwrap();
    shell(&format!(r#"kubectl patch node {node} -p '{{"spec":{{"taints":null}}}}'"#));
    chart
        .wait_for("pod/kv-0", ".status.phase}{.metadata.deletionTimestamp", |state| {
            state == "Running"
        })
        .await;
    assert!(!chart.serves("kv-0").await);
    user.follow(&format!(
        "etcd repair {SET} --yes --replace-after 10s --directory {}",
        chart.dir.path().display()
    ));
    assert_restored(&chart, chart.members).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_cordon_is_noticed_without_permission_to_read_nodes() {
    let day = Day {
        is_ordered: true,
        is_restricted: true,
        kill: None,
        trouble: Trouble::Cordon,
        member: 0,
    };
    Box::pin(day.play()).await;
}
