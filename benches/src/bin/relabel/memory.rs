//! The memory that a filter allocates.

use std::hint::black_box;

use hcp_benches::{Row, Workload};
use hcp_metrics::exposition::{Filter, FilterOptions};
use stats_alloc::Region;

use crate::ours::{CHUNK, rewriting};
use crate::{ALLOCATOR, Failure};

/// The goal for the peak memory: 1 MiB.
const GOAL_KIB: f64 = 1024.0;

/// Returns the number of allocations in a call. Growing an allocation counts, too.
pub(crate) fn allocations(call: impl FnOnce() -> Result<(), Failure>) -> Result<usize, Failure> {
    let region = Region::new(ALLOCATOR);
    call()?;
    let change = region.change();
    Ok(change.allocations + change.reallocations)
}

pub(crate) fn rows() -> Result<Vec<Row>, Failure> {
    let workload = Workload::kube_apiserver()?;
    let once = peak_kib(&workload, 1)?;
    let name = "peak extra memory, kube-apiserver payload";
    Ok(vec![
        Row::within(name, "KiB", once, GOAL_KIB),
        Row::plain("the same, 10 payloads in one stream", "KiB", peak_kib(&workload, 10)?),
        Row::within(
            "the same, with labeldrop and replace",
            "KiB",
            peak_kib(&rewriting(&workload), 1)?,
            GOAL_KIB,
        ),
    ])
}

/// Returns an upper bound for the memory of a filter and its output while it reads `times` payloads. For each chunk,
/// the bound is the memory at its start plus everything that is allocated while it is read.
pub(crate) fn peak_kib(workload: &Workload, times: usize) -> Result<f64, Failure> {
    let rules = workload.compile()?;
    let region = Region::new(ALLOCATOR);
    let mut filter = Filter::new(rules, FilterOptions::default());
    let mut out = Vec::new();
    let mut peak = 0;
    for chunk in std::iter::repeat_n(&workload.payload, times).flat_map(|text| text.chunks(CHUNK)) {
        let before = region.change();
        out.clear();
        filter.push(chunk, &mut out)?;
        black_box(&out);
        let live = before.bytes_allocated.saturating_sub(before.bytes_deallocated);
        peak = peak.max(live + region.change().bytes_allocated - before.bytes_allocated);
    }
    filter.finish(&mut out)?;
    #[expect(clippy::cast_precision_loss, reason = "far below 2⁵²")]
    let peak = peak as f64;
    Ok(peak / 1024.0)
}
