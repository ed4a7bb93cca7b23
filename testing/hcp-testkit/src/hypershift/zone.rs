//! The DNS zone that the real external DNS writes.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use serde_json::Value;

use super::objects::Tenant;

#[derive(Debug, Default)]
pub(super) struct Zone {
    /// The targets of each name and type.
    pub(super) records: BTreeMap<[String; 2], Value>,
    /// The number of requests that have listed the records.
    pub(super) reads: usize,
}

impl Zone {
    /// Applies all changes, or none if one of them does not fit the present records.
    pub(super) fn change(&mut self, changes: &Value) -> bool {
        let listed = |list: &str| changes[list].as_array().into_iter().flatten();
        let key = |record: &Value| {
            ["dnsName", "recordType"]
                .map(|field| record[field].as_str().unwrap_or_default().to_owned())
        };
        let mut records = self.records.clone();
        for old in listed("delete").chain(listed("updateOld")) {
            if records.remove(&key(old)).as_ref() != Some(&old["targets"]) {
                return false;
            }
        }
        for new in listed("create").chain(listed("updateNew")) {
            if records.insert(key(new), new["targets"].clone()).is_some() {
                return false;
            }
        }
        self.records = records;
        true
    }

    /// Returns the side at whose router the name of the API points.
    pub(super) fn side(&self) -> Option<Ipv4Addr> {
        let targets = self.records.get(&["apiserver-prod.lab.test", "CNAME"].map(str::to_owned))?;
        let mut sides = (0..2).map(|number| Tenant::PROD.api_address(number));
        sides.find(|side| targets[0] == router_name(*side))
    }
}

/// Returns the host name of the load balancer of a side's router.
pub(super) fn router_name(side: Ipv4Addr) -> String {
    format!("router-{}.lab.test", side.octets()[3])
}
