//! A rollout that can end safely does end, and evicts no pod twice from one node.

use std::sync::atomic::Ordering;

use hcp_etcd::diagnosis::MemberPlace;
use hcp_etcd::{ClientOptions, Diagnosis};
use hcp_nodepool::kube::{Gate, GateError};
use hcp_testkit::EtcdCluster;

use super::*;

#[tokio::test]
async fn seeded_rollouts_end_and_evict_no_more_than_they_must() -> Result {
    const APPS: [App; 5] = [Runner, Etcd, Monitor, Visitor, Web];
    let server = SERVER.share().await?;
    let healthy = Box::pin(healthy_etcd()).await?;
    let mut findings = Vec::new();
    for seed in 0..hcp_testkit::repeats(6, 40) {
        let mut random = fastrand::Rng::with_seed(seed);
        let apps: Vec<_> = APPS.into_iter().filter(|_| random.bool()).chain([Broker]).collect();
        let dies = random.bool().then(|| random.usize(..3));
        let mut world = World::new(&server.client, &format!("ends{seed}"), 3, &apps).await?;
        world.dies = dies;
        world.hazards.outage_at = Some(random.usize(..3));
        world.mount_disk().await?;
        let mut rollout = world.rollout().with_dead_node_timeout(Duration::ZERO);
        if apps.contains(&Etcd) {
            rollout = rollout.with_gate(etcd_gate(world.pods.clone(), healthy.clone()));
        }
        rollout = rollout.with_gate(alert_gate(&world));
        let plan = world.roll(&mut rollout, 90).await?;
        let World { evictions, updated, hazards, .. } = &world;
        findings.extend(hazards.unsafe_updates.iter().map(|what| format!("seed {seed}: {what}")));
        let distinct: BTreeSet<_> = evictions.iter().collect();
        if !plan.finished || updated.len() != 3 || distinct.len() < evictions.len() {
            findings.push(format!("seed {seed}, {apps:?}, dies {dies:?}: updated {updated:?}, evicted {evictions:?}\n{plan}"));
        }
        rollout.call_off().await?;
    }
    assert!(findings.is_empty(), "{}", findings.join("\n"));
    Ok(())
}

/// Returns the diagnosis of three real members, which have the names of the simulated pods.
async fn healthy_etcd() -> Result<Diagnosis> {
    let cluster = EtcdCluster::builder().plaintext().start().await?;
    let urls: Vec<_> =
        (0..3).map(|member| cluster.declared(member).client_url.to_string()).collect();
    let healthy = eventually("a healthy etcd", Duration::from_secs(120), async || {
        let client = hcp_etcd::Client::discover(&urls, ClientOptions::default()).await.ok()?;
        Some(client.diagnose().await).filter(|diagnosis| diagnosis.quorum.healthy == 3)
    });
    Ok(Box::pin(healthy).await?)
}

/// Returns the node of each ready pod.
async fn ready_pods(pods: &Api<Pod>) -> BTreeMap<String, String> {
    let pods = pods.list(&ListParams::default()).await.expect("the pods").into_iter();
    let ready = pods.filter(|pod| {
        let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
        conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
    });
    ready.filter_map(|pod| Some((pod.name_any(), pod.spec?.node_name?))).collect()
}

fn etcd_gate(pods: Api<Pod>, healthy: Diagnosis) -> Gate {
    Gate::from_fn("etcd", async move |node| {
        let ready = ready_pods(&pods).await;
        let mut diagnosis = healthy;
        for member in &mut diagnosis.members {
            if !ready.contains_key(member.name.as_str()) {
                member.seat.as_mut().expect("a voter").healthy = false;
                diagnosis.quorum.healthy -= 1;
            }
        }
        let verdict = diagnosis.can_lose_members(|member| match ready.get(&member.name) {
            Some(name) if *name == node.name_any() => MemberPlace::Here,
            Some(_) => MemberPlace::Elsewhere,
            None => MemberPlace::Unknown,
        });
        verdict.map_err(|why| why.to_string())
    })
}

/// Without `Monitor`, the server runs outside the cluster.
fn alert_gate(world: &World) -> Gate {
    let pods = world.pods.clone();
    let is_outside = !world.apps.contains(&Monitor);
    let has_outage = Arc::clone(&world.hazards.has_outage);
    Gate::from_check("alerts", async move |_, _| {
        let runs = is_outside || ready_pods(&pods).await.contains_key("monitor-0");
        let answers = runs && !has_outage.load(Ordering::SeqCst);
        answers.then_some(()).ok_or_else(|| GateError::Unreachable("no connection".to_owned()))
    })
    .with_server_pods(|pod| pod.name_any() == "monitor-0")
}
