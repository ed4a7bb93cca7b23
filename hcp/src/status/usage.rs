//! [`EtcdUsage`]: the kinds and namespaces that fill an etcd.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::etcd_key;

/// The number of kinds, and of namespaces, that are kept.
const LARGEST: usize = 10;

/// The current keys and values of an etcd. Its database also has their older revisions.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdUsage {
    /// The sum of all.
    pub total: Share,
    /// The ten largest resources, such as `secrets`, the largest first.
    pub kinds: Vec<(String, Share)>,
    /// The ten largest resources in one namespace, such as `secrets in shop`, the largest first.
    pub namespaces: Vec<(String, Share)>,
}

/// An amount of objects.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// Their number.
    pub objects: u64,
    /// The size of their keys and values.
    pub bytes: u64,
}

/// The sums so far, by resource and namespace.
#[derive(Default)]
pub(crate) struct Tally(BTreeMap<(String, Option<String>), Share>);

impl Tally {
    pub(crate) fn add(&mut self, key: &[u8], value_bytes: usize) {
        let place = match str::from_utf8(key).ok().and_then(|key| etcd_key::parts(None, key)) {
            Some((resource, namespace, _)) => (resource, namespace.map(str::to_owned)),
            None => ("(keys of no object)".to_owned(), None),
        };
        let bytes = (key.len() + value_bytes).try_into().unwrap_or(u64::MAX);
        self.0.entry(place).or_default().add(Share { objects: 1, bytes });
    }

    pub(crate) fn finish(self) -> EtcdUsage {
        let mut total = Share::default();
        let mut kinds = BTreeMap::<_, Share>::new();
        let mut namespaces = Vec::new();
        for ((resource, namespace), share) in self.0 {
            total.add(share);
            namespaces.extend(namespace.map(|name| (format!("{resource} in {name}"), share)));
            kinds.entry(resource).or_default().add(share);
        }
        EtcdUsage {
            total,
            kinds: largest(kinds.into_iter().collect()),
            namespaces: largest(namespaces),
        }
    }
}

impl Share {
    const fn add(&mut self, other: Self) {
        self.objects += other.objects;
        self.bytes += other.bytes;
    }
}

fn largest(mut shares: Vec<(String, Share)>) -> Vec<(String, Share)> {
    shares.sort_by_key(|(_, share)| Reverse(share.bytes));
    shares.truncate(LARGEST);
    shares
}
