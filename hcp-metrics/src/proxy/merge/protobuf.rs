//! Merges expositions in protobuf that the filter has written.

use hashbrown::HashMap;

use super::{Budget, CHUNK, Family, Merged, Place};
use crate::exposition::protobuf::metric::fields;
use crate::exposition::protobuf::schema::{
    COUNTER_VALUE, FAMILY_HELP, FAMILY_METRIC, FAMILY_NAME, FAMILY_TYPE, METRIC_COUNTER,
    METRIC_LABEL, put_label,
};
use crate::exposition::protobuf::wire::{
    Value, put_bytes, put_delimited, put_double, put_message, put_number, put_varint,
    take_delimited,
};
use crate::proxy::deadline::Deadline;
use crate::proxy::error::ScrapeError;

/// About the bytes that a family and a metric take in the index.
const FAMILY_BYTES: usize = 400;
const METRIC_BYTES: usize = 80;

#[derive(Default)]
struct Index<'a> {
    families: Vec<Family>,
    /// The index of the family for each name and type.
    by_header: HashMap<(&'a [u8], u64), usize>,
    /// The first type of each name.
    kinds: HashMap<&'a [u8], u64>,
    /// The input that owns each metric, by family and labels.
    owners: HashMap<(usize, &'a [u8]), usize>,
    conflicts: u64,
    duplicates: u64,
}

/// Merges families with the same name and type. The first help text, and the first of two metrics with the same labels, is used.
pub(in crate::proxy) async fn merge(
    inputs: Vec<Vec<u8>>,
    budget: &Budget,
    deadline: Deadline,
) -> Result<Merged, ScrapeError> {
    let mut index = Index::default();
    for (input, bytes) in inputs.iter().enumerate() {
        let mut rest = bytes.as_slice();
        while let Ok(family) = take_delimited(&mut rest) {
            let (number, is_new) = index.family(family);
            budget.take(if is_new { FAMILY_BYTES } else { 0 })?;
            let mut end = bytes.len() - rest.len() - family.len();
            for field in fields(family) {
                let place = Place { input, start: end, end: end + field.raw.len() };
                let is_kept = match (field.number, field.value) {
                    (FAMILY_METRIC, Value::Bytes(metric)) => {
                        budget.take(METRIC_BYTES)?;
                        index.claim(number, metric, input)
                    }
                    _ => is_new,
                };
                if is_kept {
                    index.families[number].push(place);
                }
                if place.start / CHUNK != place.end / CHUNK {
                    deadline.check().await?;
                }
                end = place.end;
            }
        }
    }
    let (mut families, conflicts, duplicates) =
        (std::mem::take(&mut index.families), index.conflicts, index.duplicates);
    drop(index);
    // The new lengths of the families become one more input.
    let mut lengths = Vec::new();
    for Family { samples: places, .. } in &mut families {
        let start = lengths.len();
        put_varint(places.iter().map(|place| (place.end - place.start) as u64).sum(), &mut lengths);
        places.insert(0, Place { input: inputs.len(), start, end: lengths.len() });
    }
    let inputs = inputs.into_iter().chain([lengths]).map(Into::into).collect();
    Ok(Merged { inputs, families, has_eof: false, conflicts, duplicates })
}

impl<'a> Index<'a> {
    /// Returns the index of the family, and `true` if it is new.
    fn family(&mut self, family: &'a [u8]) -> (usize, bool) {
        let (mut name, mut kind) = (&family[..0], 0);
        for field in fields(family).take_while(|field| field.number != FAMILY_METRIC) {
            match (field.number, field.value) {
                (FAMILY_NAME, Value::Bytes(bytes)) => name = bytes,
                (FAMILY_TYPE, Value::Varint(number)) => kind = number,
                _ => {}
            }
        }
        self.conflicts += u64::from(*self.kinds.entry(name).or_insert(kind) != kind);
        let next = self.families.len();
        let number = *self.by_header.entry((name, kind)).or_insert(next);
        self.families.resize_with(self.by_header.len(), Family::default);
        (number, number == next)
    }

    /// Returns `false` if an earlier input has a metric with the same bytes up to the end of its labels.
    fn claim(&mut self, family: usize, metric: &'a [u8], input: usize) -> bool {
        let (mut at, mut end) = (0, 0);
        for field in fields(metric) {
            at += field.raw.len();
            if field.number == METRIC_LABEL {
                end = at;
            }
        }
        let is_owner = *self.owners.entry((family, &metric[..end])).or_insert(input) == input;
        self.duplicates += u64::from(!is_owner);
        is_owner
    }
}

/// Returns an exposition with one family of counters.
pub(in crate::proxy) fn counters<'a>(
    name: &str,
    help: &str,
    metrics: impl Iterator<Item = ([(&'a str, &'a str); 2], u64)>,
) -> Vec<u8> {
    let (mut family, mut exposition) = (Vec::new(), Vec::new());
    put_bytes(FAMILY_NAME, name.as_bytes(), &mut family);
    put_bytes(FAMILY_HELP, help.as_bytes(), &mut family);
    put_number(FAMILY_TYPE, 0, &mut family);
    for (labels, count) in metrics {
        #[expect(clippy::cast_precision_loss, reason = "far below 2⁵²")]
        let count = count as f64;
        put_message(FAMILY_METRIC, &mut family, |out| {
            for (name, value) in labels {
                put_label(name, value, out);
            }
            put_message(METRIC_COUNTER, out, |out| put_double(COUNTER_VALUE, count, out));
        });
    }
    put_delimited(&family, &mut exposition);
    exposition
}
