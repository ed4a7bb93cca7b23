//! Writes Prometheus' protobuf for tests. It shares no code with the library.

pub(crate) const COUNTER: u64 = 0;
pub(crate) const HISTOGRAM: u64 = 4;

fn varint(number: u64) -> Vec<u8> {
    let low = number.to_le_bytes()[0];
    if number < 128 { vec![low] } else { [vec![low | 128], varint(number >> 7)].concat() }
}

pub(crate) fn number(field: u64, value: u64) -> Vec<u8> {
    [varint(field * 8), varint(value)].concat()
}

pub(crate) fn double(field: u64, value: f64) -> Vec<u8> {
    [varint(field * 8 + 1), value.to_le_bytes().to_vec()].concat()
}

pub(crate) fn delimited(parts: &[Vec<u8>]) -> Vec<u8> {
    [varint(parts.concat().len() as u64), parts.concat()].concat()
}

pub(crate) fn message(field: u64, parts: &[Vec<u8>]) -> Vec<u8> {
    [varint(field * 8 + 2), delimited(parts)].concat()
}

pub(crate) fn family(name: &str, kind: u64, metrics: &[Vec<u8>]) -> Vec<u8> {
    delimited(&[message(1, &[name.into()]), number(3, kind), metrics.concat()])
}

/// Writes labels that are given as `a=1 b=2`.
pub(crate) fn labels(pairs: &str) -> Vec<u8> {
    let pairs = pairs.split(' ').filter_map(|pair| pair.split_once('='));
    pairs
        .flat_map(|(name, value)| {
            message(1, &[message(1, &[name.into()]), message(2, &[value.into()])])
        })
        .collect()
}

pub(crate) fn counter(pairs: &str) -> Vec<u8> {
    message(4, &[labels(pairs), message(3, &[double(1, 1.0)])])
}

/// Writes a histogram of three observations. `native` is the time of the exemplar of its native form, in seconds.
pub(crate) fn histogram(pairs: &str, bounds: &[f64], native: Option<u64>) -> Vec<u8> {
    let mut fields = vec![number(1, 3), double(2, 1.25)];
    if let Some(time) = native {
        let (span, deltas) =
            (message(12, &[number(1, 3), number(2, 2)]), message(13, &[vec![2, 2]]));
        let exemplar =
            message(16, &[labels("trace=日本"), double(2, 0.4), message(3, &[number(1, time)])]);
        fields.extend([number(5, 0), double(6, 1e-9), span, deltas, exemplar]);
    }
    fields.extend(bounds.iter().map(|bound| message(3, &[number(1, 3), double(2, *bound)])));
    message(4, &[labels(pairs), message(7, &fields)])
}

/// Writes an untyped family with one sample.
pub(crate) fn untyped(name: &str, pairs: &str, value: f64) -> Vec<u8> {
    family(name, 3, &[message(4, &[labels(pairs), message(5, &[double(1, value)])])])
}
