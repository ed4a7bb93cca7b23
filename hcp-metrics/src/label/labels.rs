//! Labels that own their text.

use std::fmt;
use std::ops::Range;

use super::quote::Quoted;
use super::table::{Span, Table};
use super::{LabelsView, NameScheme, is_same};

/// The labels of one series, sorted by the bytes of their names. The label `__name__` holds the metric name.
///
/// A label with an empty value is the same as no label, so it is never stored. The text of all labels is in one buffer, so that
/// [`Clone::clone_from`] and [`Labels::clear`] can reuse its memory.
///
/// Source: Prometheus, `model/labels`, `Builder`.
#[derive(Default)]
pub struct Labels {
    text: String,
    table: Table,
    /// `true` while labels can be out of order or marked as removed: from the first change by a rule until [`Self::settle`].
    unsettled: bool,
    /// The number of spans before the first change by a rule.
    base: usize,
}

/// The name of a label. [`Self::bytes`] avoids the check of character boundaries that [`Self::text`] makes.
#[derive(Clone, Debug)]
pub(crate) struct Name<'a> {
    text: &'a str,
    place: Range<usize>,
}

impl<'a> Name<'a> {
    pub(crate) fn bytes(&self) -> &'a [u8] {
        self.text.as_bytes().get(self.place.clone()).unwrap_or(&[])
    }

    pub(crate) fn text(&self) -> &'a str {
        self.text.get(self.place.clone()).unwrap_or("")
    }
}

/// Unused text is freed when it exceeds the text in use by more than this number of bytes.
const SLACK: usize = 4096;

impl Labels {
    /// Creates an empty set of labels.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the value of the label `name`.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.table.find(&self.text, name).map(|at| self.slice(self.spans()[at].value()))
    }

    /// Sets the label `name`, or removes it if `value` is empty. Setting labels in the order of their names is fastest.
    pub fn set(&mut self, name: &str, value: &str) {
        if value.is_empty() {
            return self.remove(name);
        }
        let at = match self.spans().last() {
            Some(&last) if self.slice(last.name()) >= name => self.position(name),
            _ => Err(self.len()),
        };
        match at {
            Ok(at) => {
                let value = self.append(value);
                self.table.spans_mut()[at].set_value(&value);
                self.reclaim();
            }
            Err(at) => {
                let span = Span::new(&self.append(name), &self.append(value));
                self.table.insert(at, name, span);
            }
        }
    }

    /// Removes the label `name`.
    pub fn remove(&mut self, name: &str) {
        if let Ok(at) = self.position(name) {
            self.table.remove(at);
            self.reclaim();
        }
    }

    /// Returns all labels, sorted by name.
    #[must_use]
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&str, &str)> {
        self.spans().iter().map(|span| (self.slice(span.name()), self.slice(span.value())))
    }

    /// Returns the number of labels.
    #[must_use]
    pub fn len(&self) -> usize {
        self.spans().len()
    }

    /// Returns `true` if the set is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.spans().is_empty()
    }

    /// Removes all labels but keeps the memory for reuse.
    pub fn clear(&mut self) {
        self.text.clear();
        self.table.clear();
        self.unsettled = false;
    }

    /// Replaces the labels with a copy of `view`.
    pub(crate) fn assign(&mut self, view: &LabelsView<'_>) {
        self.clear();
        for (name, value) in view.iter() {
            self.set(name, value);
        }
    }

    /// Replaces the labels with those of a sample, which can be in any order. If several labels have the same name, the first one counts,
    /// or none if one of them is empty; Prometheus does the same. Returns the remaining names that occurred more than once.
    pub(crate) fn read<N: AsRef<str>, V: AsRef<str>>(
        &mut self,
        pairs: impl Iterator<Item = (N, V)>,
    ) -> Vec<String> {
        self.clear();
        for (name, value) in pairs {
            let (name, value) = (self.append(name.as_ref()), self.append(value.as_ref()));
            self.table.push(&self.text[name.clone()], Span::new(&name, &value));
        }
        self.table.sort(&self.text);
        self.table.merge(&self.text)
    }

    /// Returns the bytes of memory that the text and the spans take.
    pub(crate) fn bytes(&self) -> usize {
        self.text.capacity() + size_of_val(self.spans())
    }

    fn spans(&self) -> &[Span] {
        self.table.spans()
    }

    /// Returns the index of the label `name`, or the index at which to insert it. The labels must be settled.
    fn position(&self, name: &str) -> Result<usize, usize> {
        self.spans().binary_search_by(|span| self.slice(span.name()).cmp(name))
    }

    fn append(&mut self, text: &str) -> Range<usize> {
        let start = self.text.len();
        self.text.push_str(text);
        start..self.text.len()
    }

    /// Copies the text in use into a new buffer if most of the old one is unused.
    fn reclaim(&mut self) {
        if self.text.len() <= SLACK {
            return;
        }
        let used: usize =
            self.spans().iter().map(|span| span.name().len() + span.value().len()).sum();
        if self.text.len() <= SLACK + 2 * used {
            return;
        }
        let mut text = String::with_capacity(used);
        for span in self.table.spans_mut() {
            let mut moved = |place| {
                let start = text.len();
                text.push_str(self.text.get(place).unwrap_or(""));
                start..text.len()
            };
            *span = Span::new(&moved(span.name()), &moved(span.value()));
        }
        self.text = text;
    }
}

/// Methods for relabelling rules. Rules see the labels in the order of Prometheus' `Builder`: first the unchanged labels, sorted by
/// name, then the changed ones in the order in which they were first set.
impl Labels {
    /// Returns a part of the text, or "" if the range is invalid.
    pub(crate) fn slice(&self, range: Range<usize>) -> &str {
        self.text.get(range).unwrap_or("")
    }

    /// Sets a label for a rule, or removes it if `value` is empty. Call [`Self::settle`] after the last rule.
    pub(crate) fn put(&mut self, name: &str, value: &str) {
        let value = self.append(value);
        self.put_span(name, &value);
    }

    /// Does the same as [`Self::put`], for a value that is already in the text.
    pub(crate) fn put_span(&mut self, name: &str, value: &Range<usize>) {
        if value.is_empty() {
            return self.delete(name);
        }
        let found = self.table.find(&self.text, name);
        self.unsettle();
        let place = match found {
            Some(at) if at >= self.base => {
                self.table.spans_mut()[at].set_value(value);
                return;
            }
            Some(at) => {
                self.table.strike(at);
                self.spans()[at].name()
            }
            None => self.append(name),
        };
        self.table.push(name, Span::new(&place, value));
    }

    /// Removes a label for a rule.
    pub(crate) fn delete(&mut self, name: &str) {
        if let Some(at) = self.table.find(&self.text, name) {
            self.unsettle();
            self.table.strike(at);
        }
    }

    /// Removes all labels for whose names `bad` returns `true`, for a rule.
    pub(crate) fn drop_names(&mut self, mut bad: impl FnMut(&Name<'_>) -> bool) {
        for at in 0..self.spans().len() {
            if self.table.is_live(at) && bad(&self.name(at)) {
                self.unsettle();
                self.table.strike(at);
            }
        }
    }

    /// Returns `true` if `good` returns `true` for the name of a label. Names of fewer than `least` bytes can be skipped.
    pub(crate) fn any_name(&self, least: usize, mut good: impl FnMut(&Name<'_>) -> bool) -> bool {
        self.table.of_length(least).any(|at| good(&self.name(at)))
    }

    pub(crate) fn name(&self, at: usize) -> Name<'_> {
        Name { text: &self.text, place: self.spans()[at].name() }
    }

    /// Copies the places of all labels into `spans`, in the order in which rules see them. The places are valid until [`Self::settle`].
    pub(crate) fn snapshot(&self, spans: &mut Vec<Span>) {
        spans.clear();
        spans.extend(self.table.live());
    }

    /// Returns the place of the value of `name` in the text, or an empty range if there is no such label.
    pub(crate) fn locate(&self, name: &str) -> Range<usize> {
        self.table.find(&self.text, name).map_or(0..0, |at| self.spans()[at].value())
    }

    /// Deletes removed labels and sorts the others. Must be called after rules have changed labels.
    pub(crate) fn settle(&mut self) {
        if !self.unsettled {
            return;
        }
        self.unsettled = false;
        self.table.forget_struck();
        self.table.sort(&self.text);
        self.reclaim();
    }

    /// Fills `values` with the places of all values, and returns their text. The caller may only append to it.
    pub(crate) fn lend(&mut self, values: &mut Vec<Range<usize>>) -> &mut String {
        values.clear();
        values.extend(self.spans().iter().map(|span| span.value()));
        &mut self.text
    }

    /// Replaces all labels. Each new one is a place in `names` and a place in the lent text. They must be sorted by name.
    pub(crate) fn rebuild(
        &mut self,
        names: &str,
        labels: impl Iterator<Item = (Range<usize>, Range<usize>)> + Clone,
    ) {
        let base = self.append(names).start;
        self.table.replace((base, names.as_bytes()), labels);
        self.reclaim();
    }

    /// Returns `true` if the labels have exactly these names.
    pub(crate) fn has_names(&self, names: &[Box<[u8]>]) -> bool {
        let text = self.text.as_bytes();
        let mut pairs = self.spans().iter().zip(names);
        self.len() == names.len()
            && pairs.all(|(span, name)| text.get(span.name()).is_some_and(|own| is_same(own, name)))
    }

    fn unsettle(&mut self) {
        if !self.unsettled {
            self.unsettled = true;
            self.base = self.spans().len();
        }
    }
}

impl Clone for Labels {
    fn clone(&self) -> Self {
        let mut labels = Self::new();
        labels.clone_from(self);
        labels
    }

    /// Allocates memory only if `source` is larger than all labels that `self` has held before.
    fn clone_from(&mut self, source: &Self) {
        self.text.clone_from(&source.text);
        self.table.clone_from(&source.table);
        (self.base, self.unsettled) = (source.base, source.unsettled);
    }
}

impl PartialEq for Labels {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for Labels {}

impl fmt::Display for Labels {
    /// Writes the labels in Prometheus' notation: `{__name__="up", job="etcd"}`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (at, (name, value)) in self.iter().enumerate() {
            f.write_str(if at > 0 { ", " } else { "" })?;
            if NameScheme::Legacy.allows_label(name) {
                f.write_str(name)?;
            } else {
                Quoted(name).fmt(f)?;
            }
            write!(f, "={}", Quoted(value))?;
        }
        f.write_str("}")
    }
}

impl fmt::Debug for Labels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<N: AsRef<str>, V: AsRef<str>> FromIterator<(N, V)> for Labels {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(pairs: I) -> Self {
        let mut labels = Self::new();
        labels.extend(pairs);
        labels
    }
}

impl<N: AsRef<str>, V: AsRef<str>> Extend<(N, V)> for Labels {
    fn extend<I: IntoIterator<Item = (N, V)>>(&mut self, pairs: I) {
        for (name, value) in pairs {
            self.set(name.as_ref(), value.as_ref());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::table::COMPARED;
    use super::{Labels, SLACK};

    fn pairs(labels: &Labels) -> Vec<(&str, &str)> {
        labels.iter().collect()
    }

    #[test]
    fn labels_are_sorted_by_bytes_and_never_empty() {
        let labels: Labels = [("b", "1"), ("é", "2"), ("Z", "3"), ("c", ""), ("", "4"), ("b", "5")]
            .into_iter()
            .collect();
        assert_eq!(pairs(&labels), [("", "4"), ("Z", "3"), ("b", "5"), ("é", "2")]);
        assert_eq!((labels.get("b"), labels.get("c")), (Some("5"), None));
    }

    #[test]
    fn the_first_label_of_a_name_counts_unless_one_of_them_is_empty() {
        let mut labels = Labels::new();
        let pairs = [("b", "1"), ("a", "2"), ("b", "3"), ("c", "4"), ("c", ""), ("d", "")];
        assert_eq!(labels.read(pairs.into_iter()), ["b"]);
        assert_eq!(self::pairs(&labels), [("a", "2"), ("b", "1")]);
        assert_eq!(labels.read([("c", "4"), ("c", "")].into_iter()), [""; 0]);
        assert!(labels.is_empty());
    }

    /// A target once blocked its scraper for 30 seconds with a line like this.
    #[test]
    fn reading_many_labels_needs_few_comparisons() {
        let count = 116_000_u64;
        let name = |i: u64| format!("{:06x}x", i.wrapping_mul(0x9e37_79b1) % (1 << 24));
        let before = COMPARED.get();
        let mut labels = Labels::new();
        labels.read((0..count).map(|i| (name(i), "1")));
        assert!(labels.len() > 100_000);
        let compared = COMPARED.get() - before;
        assert!(compared < labels.len() * 20, "{compared}");
    }

    #[test]
    fn an_empty_value_removes() {
        let mut labels: Labels = [("a", "1"), ("b", "2")].into_iter().collect();
        labels.set("a", "");
        labels.remove("x");
        assert_eq!(pairs(&labels), [("b", "2")]);
        labels.clear();
        assert!(labels.is_empty());
    }

    #[test]
    fn unused_text_is_freed() {
        let mut labels: Labels = [("a", "1"), ("b", "2")].into_iter().collect();
        for n in 0..100 * SLACK {
            labels.set("a", &n.to_string());
        }
        assert!(labels.text.len() < 3 * SLACK);
        assert_eq!(pairs(&labels), [("a", &*(100 * SLACK - 1).to_string()), ("b", "2")]);
    }

    #[test]
    fn labels_that_rules_set_come_after_unchanged_ones() {
        let mut labels: Labels = [("a", "1"), ("b", "2"), ("c", "3")].into_iter().collect();
        for (name, value) in [("z", "4"), ("b", "5"), ("a", "6"), ("z", "7"), ("a", ""), ("a", "8")]
        {
            labels.put(name, value);
        }
        let mut spans = Vec::new();
        labels.snapshot(&mut spans);
        let seen: Vec<_> = spans
            .iter()
            .map(|span| (labels.slice(span.name()), labels.slice(span.value())))
            .collect();
        assert_eq!(seen, [("c", "3"), ("z", "7"), ("b", "5"), ("a", "8")]);
        labels.settle();
        assert_eq!(labels.to_string(), r#"{a="8", b="5", c="3", z="7"}"#);
    }

    #[test]
    fn labels_print_as_in_prometheus() {
        let labels: Labels = [("__name__", "a\"b"), ("x.y", "\\\n")].into_iter().collect();
        assert_eq!(labels.to_string(), r#"{__name__="a\"b", "x.y"="\\\n"}"#);
    }
}
