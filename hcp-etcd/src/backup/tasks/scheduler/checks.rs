//! [`ChangeChecks`]: compares etcd with its newest backup, between the scheduled backups.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::Semaphore;
use tokio::sync::watch::Receiver;
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::change::EtcdState;
use crate::backup::formats::settings::Settings;
use crate::backup::history::census::{KeyCount, is_mass_deletion};
use crate::backup::tasks::allowance::Allowance;
use crate::backup::tasks::continuous::PERIODS;
use crate::backup::{Backup, Recording};
use crate::clock::{Clock as _, SystemClock};
use crate::grpc::Client;
use crate::recovery::ApiError;
use crate::topology::MemberName;

/// A count delays the writes of a member, so a larger etcd is not counted in each period.
const KEYS_PER_PERIOD: u64 = 20_000;
/// The longest period for which idle connections stay open.
const KEEPS_CONNECTIONS: Duration = Duration::from_secs(60);

type Throttle = Box<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>;

pub(super) struct ChangeChecks {
    pub(super) period: Duration,
    pub(super) throttle: Option<Throttle>,
    /// A recorder with a problem cannot reach etcd or the store, or is taking a backup itself.
    pub(super) recording: Option<Receiver<Recording>>,
    allowance: Allowance,
    /// The number of checks that do not count the keys before the next one does.
    until_count: u64,
    /// The highest count since the last sharp fall.
    peak: KeyCount,
    /// The number of checks in a row that could not read all that they needed.
    incomplete: u32,
}

impl ChangeChecks {
    pub(super) fn new() -> Self {
        Self {
            period: Duration::from_secs(5),
            throttle: None,
            recording: None,
            allowance: Allowance::default(),
            until_count: 0,
            peak: KeyCount { revision: 0, keys: 0 },
            incomplete: 0,
        }
    }

    /// Waits until etcd has a change that this backup lacks, and another backup is allowed.
    pub(super) async fn until_change(
        &mut self,
        mut client: Client,
        newest: Backup,
        permits: &Semaphore,
    ) -> EtcdState {
        loop {
            sleep(self.period).await;
            if self.recording.as_ref().is_some_and(|state| state.borrow().problem.is_some())
                || !self.allowance.allows(self.period * PERIODS, Instant::now())
            {
                continue;
            }
            let _permit = permits.acquire().await;
            if let Some(turn) = &self.throttle {
                turn().await;
            }
            let is_rare = self.period > KEEPS_CONNECTIONS;
            let reading = Box::pin(self.read(&client, &newest));
            let state = if is_rare { client.briefly(reading).await } else { reading.await };
            match state {
                Some(state) if state.change_since(&newest).is_some() => return state,
                Some(_) => {}
                // The members may have moved. The next backup reports an etcd that stays away.
                None => drop(Box::pin(client.follow()).await),
            }
        }
    }

    /// Counts an attempt at an extra backup.
    pub(super) fn spend(&mut self) {
        self.allowance.spend(self.period * PERIODS, Instant::now());
    }

    /// Returns `None` if no member serves.
    async fn read(&mut self, client: &Client, newest: &Backup) -> Option<EtcdState> {
        let at = SystemClock.now();
        let members = client.prompt_members().await;
        let serving = members.iter().filter_map(|member| {
            let revision = member.read.as_ref().ok()?.position?.revision;
            Some((member, member.status.as_ref().ok()?.cluster_id, revision))
        });
        // A minority with other data must not cause one backup after the other.
        let (member, cluster_id, revision) = serving.max_by_key(|(member, id, _)| {
            (*id == newest.cluster_id, member.name == newest.member)
        })?;
        let auth = client.auth_state(&member.name).await;
        let mut unread = auth.revision.is_none().then(|| {
            "users or roles have changed (the member's client URL does not serve /metrics)"
                .to_owned()
        });
        let settings = Settings::of(member, auth);
        let mut state =
            EtcdState { at, cluster_id, revision, keys: None, keys_before_fall: 0, settings };
        if self.until_count > 0 {
            self.until_count -= 1;
        } else if revision > newest.revision
            && let Err(error) = self.count(client, &member.name, &mut state).await
        {
            unread = Some(format!("most keys were deleted: {error}"));
        }
        self.incomplete = if unread.is_some() { self.incomplete.saturating_add(1) } else { 0 };
        if let Some(what) = unread.filter(|_| self.incomplete == PERIODS) {
            warn!(target: "hcp_etcd::unchecked", cluster = newest.cluster, "a change that calls \
                for an extra backup may go unnoticed until the next scheduled backup, because {} \
                does not tell whether {what}", member.name);
        }
        Some(state)
    }

    async fn count(
        &mut self,
        client: &Client,
        member: &MemberName,
        state: &mut EtcdState,
    ) -> Result<(), ApiError> {
        let reader = client.keys(member, state.cluster_id).await?;
        let (keys, revision) = reader.total().await?;
        let has_fallen = is_mass_deletion(self.peak.keys, keys);
        if has_fallen {
            // After a compaction, only a backup can tell whether the keys had leases.
            let durable = reader.without_lease(self.peak.revision).await;
            state.keys_before_fall = durable.unwrap_or(self.peak.keys);
        }
        if has_fallen || keys >= self.peak.keys {
            self.peak = KeyCount { revision, keys };
        }
        state.keys = Some(keys);
        self.until_count = (keys / KEYS_PER_PERIOD).min(u64::from(PERIODS - 1));
        Ok(())
    }
}
