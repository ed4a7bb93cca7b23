//! [`Ledger`]: all acknowledged writes of the only writer, in their order.

use std::collections::BTreeMap;
use std::time::Duration;

use etcd_client::{Client, DeleteOptions, GetOptions, Txn, TxnOp};
use fastrand::Rng;

use super::now;

/// Each write also puts its number, counted from 1, into this key.
const NUMBER: &str = "/judge/number";
const SMALL: &str = "/judge/small/";
const RANGE: &str = "/judge/range/";
/// With this length, the deletion of 10,000 keys is larger than one fragment of a watch.
const RANGE_KEY_LENGTH: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Ledger {
    range_keys: u32,
    pub(super) writes: Vec<Acknowledged>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Acknowledged {
    pub(super) write: Write,
    pub(super) revision: i64,
    /// The answer had arrived at this time.
    pub(super) time: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Write {
    Put(u8),
    Delete(u8),
    DeleteRange,
}

/// The writer's keys in an etcd.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct State {
    /// The number of writes that have led to this state.
    pub(super) writes: usize,
    /// The value and the revision of each small key.
    small: BTreeMap<String, (String, i64)>,
    range_keys: i64,
}

impl Ledger {
    /// Fills the range that a seed deletes.
    pub(super) async fn begin(etcd: &mut Client, range_keys: u32) -> Self {
        let put = |number| TxnOp::put(format!("{RANGE}{number:0RANGE_KEY_LENGTH$}"), "x", None);
        for first in (0..range_keys).step_by(128) {
            let puts: Vec<_> = (first..range_keys.min(first + 128)).map(put).collect();
            etcd.txn(Txn::new().and_then(puts)).await.unwrap();
        }
        etcd.put(NUMBER, "0", None).await.unwrap();
        Self { range_keys, writes: Vec::new() }
    }

    pub(super) async fn write(&mut self, etcd: &mut Client, write: Write) {
        let number = (self.writes.len() + 1).to_string();
        let operation = match write {
            Write::Put(key) => TxnOp::put(small(key), number.clone(), None),
            Write::Delete(key) => TxnOp::delete(small(key), None),
            Write::DeleteRange => TxnOp::delete(RANGE, Some(DeleteOptions::new().with_prefix())),
        };
        let both = Txn::new().and_then([operation, TxnOp::put(NUMBER, number, None)]);
        let revision = etcd.txn(both).await.unwrap().header().unwrap().revision();
        self.writes.push(Acknowledged { write, revision, time: now() });
    }

    /// Returns the number of writes that were acknowledged before this time.
    pub(super) fn before(&self, time: Duration) -> usize {
        self.writes.partition_point(|write| write.time < time)
    }

    /// Returns the state after so many writes.
    pub(super) fn state(&self, writes: usize) -> State {
        let mut state =
            State { writes, small: BTreeMap::new(), range_keys: self.range_keys.into() };
        for (number, entry) in (1_usize..).zip(self.writes.iter().take(writes)) {
            match entry.write {
                Write::Put(key) => {
                    state.small.insert(small(key), (number.to_string(), entry.revision));
                }
                Write::Delete(key) => {
                    state.small.remove(&small(key));
                }
                Write::DeleteRange => state.range_keys = 0,
            }
        }
        state
    }
}

impl Write {
    pub(super) fn small(random: &mut Rng) -> Self {
        let key = random.u8(..100);
        if random.u8(..8) == 0 { Self::Delete(key) } else { Self::Put(key) }
    }
}

impl State {
    pub(super) async fn read(etcd: &mut Client) -> Result<Self, etcd_client::Error> {
        let prefix = || GetOptions::new().with_prefix();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let number = etcd.get(NUMBER, None).await?;
        let small = etcd.get(SMALL, Some(prefix())).await?;
        let small = small.kvs().iter();
        Ok(Self {
            writes: number.kvs().first().map_or(0, |pair| text(pair.value()).parse().unwrap()),
            small: small
                .map(|pair| (text(pair.key()), (text(pair.value()), pair.mod_revision())))
                .collect(),
            range_keys: etcd.get(RANGE, Some(prefix().with_count_only())).await?.count(),
        })
    }
}

fn small(key: u8) -> String {
    format!("{SMALL}{key}")
}
