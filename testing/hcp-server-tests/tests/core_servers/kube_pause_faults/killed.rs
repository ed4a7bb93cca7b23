//! A pause whose process is killed after any of its writes, and run again.

use hcp_core::pause::{pause, unpause};
use hcp_testkit::{KubeEnv, killed_after_write};
use kube::Client;

use super::{fresh, written};
use crate::pause_fixtures::{now, owner, request, target};

async fn pause_all(client: Client) {
    pause(&client, &target(), &request(), now).await.unwrap();
}

async fn unpause_all(client: Client) {
    unpause(&client, &target(), &owner()).await.unwrap();
}

pub(super) async fn a_killed_pause_converges_when_it_runs_again(env: &KubeEnv) {
    let operator = fresh(env).await;
    let before = written(&operator).await;
    pause_all(env.client()).await;
    let paused = written(&operator).await;
    unpause_all(env.client()).await;
    let mut kills = 0;
    while killed_after_write(&env.client(), kills + 1, pause_all).await.is_none() {
        kills += 1;
        unpause_all(env.client()).await;
        assert_eq!(written(&operator).await, before, "undone after write {kills}");
        assert!(killed_after_write(&env.client(), kills, pause_all).await.is_none());
        pause_all(env.client()).await;
        assert_eq!(written(&operator).await, paused, "run again after write {kills}");
        unpause_all(env.client()).await;
    }
    assert_eq!(kills, 3, "a hosted cluster and two pools");
}

pub(super) async fn a_killed_unpause_converges_when_it_runs_again(env: &KubeEnv) {
    let operator = fresh(env).await;
    let before = written(&operator).await;
    let mut kills = 0;
    loop {
        pause_all(env.client()).await;
        let ended = killed_after_write(&env.client(), kills + 1, unpause_all).await;
        unpause_all(env.client()).await;
        assert_eq!(written(&operator).await, before, "after write {}", kills + 1);
        if ended.is_some() {
            break;
        }
        kills += 1;
    }
    assert_eq!(kills, 3, "a hosted cluster and two pools");
}
