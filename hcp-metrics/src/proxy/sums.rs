//! Gives each target with sums its memory, and keeps that memory across changes of the configuration.

use std::sync::Arc;

use super::config::{Endpoint, ProxyConfig, Target};
use crate::exposition::SumMemory;

impl ProxyConfig {
    /// Takes over the memories of `old` whose totals keep their meaning, and creates the others.
    pub(super) fn take_sum_memories(&mut self, old: &Self) {
        for (component, endpoint) in &mut self.endpoints {
            let Some(sums) = endpoint.sums.clone() else { continue };
            let old = old.endpoints.get(component).filter(|old| old.has_same_totals(endpoint));
            for target in &mut Arc::make_mut(endpoint).targets {
                let mut known = old.iter().flat_map(|old| &old.targets);
                let same = known.find(|known| known.has_same_series(target));
                let memory = same.and_then(|known| known.sum_memory.clone());
                target.sum_memory = memory.or_else(|| Some(SumMemory::new(sums.clone())));
            }
        }
    }
}

impl Endpoint {
    fn has_same_totals(&self, other: &Self) -> bool {
        self.sums == other.sums
            && self.rules.rules() == other.rules.rules()
            && self.honor_labels == other.honor_labels
            && self.compat == other.compat
    }
}

impl Target {
    fn has_same_series(&self, other: &Self) -> bool {
        self.url == other.url && self.labels == other.labels
    }
}
