//! Labels of a series, and the rules for names and values that differ between versions of Prometheus.

mod labels;
mod quote;
mod table;

pub use self::labels::Labels;

pub(crate) use self::labels::Name;
pub(crate) use self::quote::{Quoted, class, contains};
pub(crate) use self::table::Span;

/// The name of the label that holds a series' metric name.
pub(crate) const METRIC_NAME: &str = "__name__";

const METRIC_BYTES: &[u8; 8] = b"__name__";

/// Compares two names. For the usual lengths, this is faster than a call of `memcmp`.
#[inline(always)]
#[expect(clippy::inline_always, reason = "a call would cost more than the comparison")]
pub(crate) fn is_same(one: &[u8], other: &[u8]) -> bool {
    #[inline(always)]
    fn has_same_ends<const N: usize>(one: &[u8], other: &[u8]) -> bool {
        one.last_chunk::<N>() == other.last_chunk() && one.first_chunk::<N>() == other.first_chunk()
    }
    match one.len() {
        length if length != other.len() => false,
        65.. => one == other,
        32.. => has_same_ends::<32>(one, other),
        16.. => has_same_ends::<16>(one, other),
        8.. => has_same_ends::<8>(one, other),
        4.. => has_same_ends::<4>(one, other),
        2.. => has_same_ends::<2>(one, other),
        _ => one.first() == other.first(),
    }
}

/// The rules for valid names of metrics and labels.
///
/// Source: Prometheus, `common/model` (`LegacyValidation`, `UTF8Validation`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum NameScheme {
    /// Names that match `[a-zA-Z_][a-zA-Z0-9_]*`. Metric names can also contain `:`. This is the rule of Prometheus 2.
    Legacy,
    /// Any text that is not empty. The default of Prometheus 3.
    #[default]
    Utf8,
}

impl NameScheme {
    /// Returns `true` if `name` is a valid label name.
    #[must_use]
    pub(crate) fn allows_label(self, name: &str) -> bool {
        self.allows(name, false)
    }

    /// Returns `true` if `name` is a valid metric name.
    #[must_use]
    pub(crate) fn allows_metric(self, name: &str) -> bool {
        self.allows(name, true)
    }

    fn allows(self, name: &str, colon: bool) -> bool {
        let legacy = |(at, byte): (usize, u8)| {
            byte.is_ascii_alphabetic()
                || byte == b'_'
                || (colon && byte == b':')
                || (at > 0 && byte.is_ascii_digit())
        };
        match self {
            _ if name.is_empty() => false,
            Self::Utf8 => true,
            Self::Legacy => name.bytes().enumerate().all(legacy),
        }
    }
}

/// The form in which rules see the values of `le` and `quantile`.
///
/// The parser of Prometheus 3 rewrites `le="3"` to `le="3.0"` before any rule runs; Prometheus 2 and VictoriaMetrics do not. A rule
/// such as `…_bucket;(1|2|3)` therefore drops a bucket in one of them and keeps it in the other. This setting selects the behaviour for
/// rules. The output has the selected form only if a rename removes the `TYPE` line of the series.
///
/// Source: Prometheus, `model/textparse`, `normalizeFloatsInLabelValues`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum LabelCompat {
    /// The values as the target wrote them, as in Prometheus 2 and VictoriaMetrics. Protobuf has numbers, which every Prometheus writes as `1.0`.
    Raw,
    /// The values as Prometheus 3 rewrites them. This is the default.
    #[default]
    Prometheus3,
}

/// The labels of one series, borrowed from [`Labels`] or from a slice of pairs in any order.
#[derive(Clone, Copy, Debug)]
pub struct LabelsView<'a>(Source<'a>);

#[derive(Clone, Copy, Debug)]
enum Source<'a> {
    Pairs(&'a [(&'a str, &'a str)]),
    Labels(&'a Labels),
}

impl<'a> LabelsView<'a> {
    /// Returns the metric name, or "" if there is none.
    #[inline]
    pub(crate) fn metric_name(&self) -> &'a str {
        match self.0 {
            // This compares the eight bytes as one number, which is faster than a comparison of texts.
            Source::Pairs(pairs) => pairs
                .iter()
                .find(|(name, _)| {
                    name.as_bytes().first_chunk() == Some(METRIC_BYTES)
                        && name.len() == METRIC_BYTES.len()
                })
                .map_or("", |(_, value)| *value),
            Source::Labels(labels) => labels.get(METRIC_NAME).unwrap_or(""),
        }
    }

    /// Returns the value of the first label called `name`, or "" if there is none.
    #[must_use]
    #[inline]
    pub fn get(&self, name: &str) -> &'a str {
        match self.0 {
            Source::Pairs(pairs) => {
                pairs.iter().find(|(n, _)| *n == name).map_or("", |(_, value)| *value)
            }
            Source::Labels(labels) => labels.get(name).unwrap_or(""),
        }
    }

    /// Returns `true` if no label has a value.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.iter().all(|(_, value)| value.is_empty())
    }

    /// Returns all labels.
    pub fn iter(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let (pairs, labels) = match self.0 {
            Source::Pairs(pairs) => (Some(pairs.iter().copied()), None),
            Source::Labels(labels) => (None, Some(labels.iter())),
        };
        pairs.into_iter().flatten().chain(labels.into_iter().flatten())
    }
}

impl<'a> From<&'a [(&'a str, &'a str)]> for LabelsView<'a> {
    fn from(pairs: &'a [(&'a str, &'a str)]) -> Self {
        Self(Source::Pairs(pairs))
    }
}

impl<'a> From<&'a Labels> for LabelsView<'a> {
    fn from(labels: &'a Labels) -> Self {
        Self(Source::Labels(labels))
    }
}
