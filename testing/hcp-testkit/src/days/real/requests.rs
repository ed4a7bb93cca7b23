//! The requests to etcd. Each request can be repeated after a lost answer, and then takes effect only once.

use std::ops::Range;

use etcd_client::{
    Client, CompactionOptions, Compare, CompareOp, DeleteOptions, GetOptions, Member,
    MemberAddOptions, PutOptions, Txn, TxnOp,
};

use crate::days::{BIRTH_KEY, Contents, Key, LEASED_KEYS, WorldResult};

/// The beginning of each value, and of the name of each key of the application.
pub(super) const SECRET: &str = "confidential/";
const BIRTH_NAME: &str = "compact_rev_key";
const LEASE_SECONDS: i64 = 3600;

fn text(number: usize) -> String {
    format!("{SECRET}{number:05}")
}

fn name(key: Key) -> String {
    if key == BIRTH_KEY { BIRTH_NAME.to_owned() } else { text(key) }
}

fn number(text: &str) -> WorldResult<usize> {
    if text == BIRTH_NAME { Ok(BIRTH_KEY) } else { Ok(text.trim_start_matches(SECRET).parse()?) }
}

pub(super) async fn read(etcd: &mut Client) -> WorldResult<Contents> {
    let found = etcd.get("", Some(GetOptions::new().with_all_keys())).await?;
    let data =
        found.kvs().iter().map(|pair| Ok((number(pair.key_str()?)?, number(pair.value_str()?)?)));
    let users = etcd.user_list().await?;
    Ok(Contents {
        revision: found.header().ok_or("the answer has no header")?.revision().try_into()?,
        data: data.collect::<WorldResult<_>>()?,
        users: users.users().iter().map(|user| number(user)).collect::<WorldResult<_>>()?,
    })
}

pub(super) async fn put(etcd: &mut Client, keys: &Range<Key>, value: usize) -> WorldResult {
    let mut options = PutOptions::new();
    if LEASED_KEYS.contains(&keys.start) {
        options = options.with_lease(etcd.lease_grant(LEASE_SECONDS, None).await?.id());
    }
    let is_done = Compare::value(name(keys.start), CompareOp::Equal, text(value));
    let puts = keys.clone().map(|key| TxnOp::put(name(key), text(value), Some(options.clone())));
    etcd.txn(Txn::new().when([is_done]).or_else(puts.collect::<Vec<_>>())).await?;
    Ok(())
}

pub(super) async fn delete(etcd: &mut Client, keys: &Range<Key>) -> WorldResult {
    etcd.delete(name(keys.start), Some(DeleteOptions::new().with_range(name(keys.end)))).await?;
    Ok(())
}

pub(super) async fn compact(etcd: &mut Client, revision: u64) -> WorldResult {
    let options = CompactionOptions::new().with_physical();
    tolerate("has been compacted", etcd.compact(revision.try_into()?, Some(options)).await)
}

pub(super) async fn add_user(etcd: &mut Client, user: usize) -> WorldResult {
    tolerate("already exists", etcd.user_add(text(user), "password", None).await)
}

pub(super) async fn add_learner(etcd: &mut Client, peer_url: &str) -> WorldResult {
    if member_at(etcd, peer_url).await?.is_none() {
        etcd.member_add([peer_url], Some(MemberAddOptions::new().with_is_learner())).await?;
    }
    Ok(())
}

pub(super) async fn promote(etcd: &mut Client, peer_url: &str) -> WorldResult {
    if let Some(learner) = member_at(etcd, peer_url).await?.filter(Member::is_learner) {
        etcd.member_promote(learner.id()).await?;
    }
    Ok(())
}

pub(super) async fn remove_member(etcd: &mut Client, peer_url: &str) -> WorldResult {
    if let Some(member) = member_at(etcd, peer_url).await? {
        etcd.member_remove(member.id()).await?;
    }
    Ok(())
}

async fn member_at(etcd: &mut Client, peer_url: &str) -> WorldResult<Option<Member>> {
    let list = etcd.member_list().await?;
    Ok(list.members().iter().find(|member| member.peer_urls() == [peer_url]).cloned())
}

/// Ignores the error with which etcd answers a repeated request.
fn tolerate<T>(words: &str, answer: Result<T, etcd_client::Error>) -> WorldResult {
    match answer {
        Err(error) if !error.to_string().contains(words) => Err(error.into()),
        _ => Ok(()),
    }
}
