//! The places of labels in their text, and a fast way to find a label by its name.

use std::ops::Range;

/// The places of labels, each with a mark of its name that makes searches fast.
#[derive(Debug, Default)]
pub(super) struct Table {
    spans: Vec<Span>,
    marks: Vec<u16>,
}

/// The place of a label's name and value in the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    name: usize,
    name_len: usize,
    value: usize,
    value_len: usize,
}

/// The mark of a removed label. No name has this mark, because no UTF-8 text ends with the byte 0xff.
const REMOVED: u16 = 0xff00;

/// Returns the mark of a name: its last byte, and its length or 255 if it is longer.
fn mark(name: &[u8]) -> u16 {
    let last = name.last().copied().unwrap_or(0);
    u16::from_be_bytes([last, u8::try_from(name.len()).unwrap_or(u8::MAX)])
}

impl Span {
    pub(super) const fn new(name: &Range<usize>, value: &Range<usize>) -> Self {
        Self {
            name: name.start,
            name_len: name.end - name.start,
            value: value.start,
            value_len: value.end - value.start,
        }
    }

    pub(super) const fn set_value(&mut self, value: &Range<usize>) {
        (self.value, self.value_len) = (value.start, value.end - value.start);
    }

    /// Returns the place of the value.
    pub(crate) const fn value(self) -> Range<usize> {
        self.value..self.value + self.value_len
    }

    /// Returns the place of the name.
    pub(crate) const fn name(self) -> Range<usize> {
        self.name..self.name + self.name_len
    }
}

impl Table {
    pub(super) fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// Returns the places for changes. The names must stay the same, because the marks depend on them.
    pub(super) fn spans_mut(&mut self) -> &mut [Span] {
        &mut self.spans
    }

    pub(super) fn clear(&mut self) {
        self.spans.clear();
        self.marks.clear();
    }

    #[inline]
    pub(super) fn push(&mut self, name: &str, span: Span) {
        self.spans.push(span);
        self.marks.push(mark(name.as_bytes()));
    }

    /// Replaces all labels. The places of their names are counted from `base` in the text, where `names` stands.
    #[inline]
    pub(super) fn replace(
        &mut self,
        (base, names): (usize, &[u8]),
        labels: impl Iterator<Item = (Range<usize>, Range<usize>)> + Clone,
    ) {
        self.clear();
        // Without a filter, the vectors check their capacity only once.
        self.marks.extend(labels.clone().map(|(name, _)| mark(&names[name])));
        let mut has_empty = false;
        self.spans.extend(labels.map(|(name, value)| {
            has_empty |= value.is_empty();
            Span::new(&(base + name.start..base + name.end), &value)
        }));
        if has_empty {
            let mut spans = self.spans.iter();
            self.marks.retain(|_| spans.next().is_some_and(|span| span.value_len > 0));
            self.spans.retain(|span| span.value_len > 0);
        }
    }

    pub(super) fn insert(&mut self, at: usize, name: &str, span: Span) {
        self.spans.insert(at, span);
        self.marks.insert(at, mark(name.as_bytes()));
    }

    pub(super) fn remove(&mut self, at: usize) {
        self.spans.remove(at);
        self.marks.remove(at);
    }

    /// Marks a label as removed. It keeps its place, but [`Self::find`] does not find it any more.
    pub(super) fn strike(&mut self, at: usize) {
        self.marks[at] = REMOVED;
    }

    pub(super) fn is_live(&self, at: usize) -> bool {
        self.marks[at] != REMOVED
    }

    /// Returns the labels that are not marked as removed.
    pub(super) fn live(&self) -> impl Iterator<Item = Span> {
        let live = |(span, mark): (&Span, &u16)| (*mark != REMOVED).then_some(*span);
        self.spans.iter().zip(&self.marks).filter_map(live)
    }

    /// Returns the indices of the labels whose names have at least `least` bytes, without removed labels. All names of 255 bytes or
    /// more count as equally long.
    pub(super) fn of_length(&self, least: usize) -> impl Iterator<Item = usize> {
        let least = u16::try_from(least).unwrap_or(255).min(255);
        let long = move |(at, mark): (usize, &u16)| {
            (*mark & 0xff >= least && *mark != REMOVED).then_some(at)
        };
        self.marks.iter().enumerate().filter_map(long)
    }

    /// Returns the index of the label `name`.
    pub(super) fn find(&self, text: &str, name: &str) -> Option<usize> {
        let (wanted, text) = (mark(name.as_bytes()), text.as_bytes());
        // This loop has no early exit, so that it becomes one comparison of vectors.
        let has_mark = |marks: &[u16; 8]| {
            marks.iter().fold(0, |any, mark| any | u8::from(*mark == wanted)) != 0
        };
        let blocks = self.marks.as_chunks().0.iter();
        let start = 8 * blocks.take_while(|marks| !has_mark(marks)).count();
        let marked = (start..).zip(&self.marks[start..]).filter(|(_, mark)| **mark == wanted);
        marked
            .map(|(at, _)| at)
            .find(|at| text.get(self.spans[*at].name()) == Some(name.as_bytes()))
    }

    /// Deletes the labels that are marked as removed. The marks are wrong until [`Self::sort`] is called.
    pub(super) fn forget_struck(&mut self) {
        let mut marks = self.marks.iter();
        self.spans.retain(|_| marks.next() != Some(&REMOVED));
    }

    /// Sorts the labels by name. Labels with the same name stay in their order.
    pub(super) fn sort(&mut self, text: &str) {
        let name = |span: &Span| text.as_bytes().get(span.name()).unwrap_or(&[]);
        self.spans.sort_by(|one, other| compare(name(one), name(other)));
        self.marks.clear();
        self.marks.extend(self.spans.iter().map(|span| mark(name(span))));
    }

    /// Keeps the first label of each name, or none if a label of that name is empty. Returns the kept names that
    /// occurred more than once. The labels must be sorted.
    pub(super) fn merge(&mut self, text: &str) -> Vec<String> {
        let (mut to, mut at, mut again) = (0, 0, Vec::new());
        while let Some(&first) = self.spans.get(at) {
            let name = text.get(first.name());
            let alike = self.spans[at..].iter().take_while(|span| text.get(span.name()) == name);
            let (count, is_empty) = alike.fold((0, false), |(count, is_empty), span| {
                (count + 1, is_empty || span.value_len == 0)
            });
            if !is_empty {
                (self.spans[to], self.marks[to]) = (first, self.marks[at]);
                to += 1;
                again.extend(name.filter(|_| count > 1).map(str::to_owned));
            }
            at += count;
        }
        self.spans.truncate(to);
        self.marks.truncate(to);
        again
    }
}

#[cfg(test)]
thread_local! {
    /// The number of names that this thread has compared to sort labels.
    pub(super) static COMPARED: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

fn compare(one: &[u8], other: &[u8]) -> std::cmp::Ordering {
    #[cfg(test)]
    COMPARED.set(COMPARED.get() + 1);
    one.cmp(other)
}

impl Clone for Table {
    fn clone(&self) -> Self {
        Self { spans: self.spans.clone(), marks: self.marks.clone() }
    }

    fn clone_from(&mut self, source: &Self) {
        self.spans.clone_from(&source.spans);
        self.marks.clone_from(&source.marks);
    }
}

#[cfg(test)]
mod tests {
    use super::{Span, Table};

    #[test]
    fn every_name_is_found_and_no_other() {
        let (mut table, mut text) = (Table::default(), String::new());
        let names: Vec<_> = (0..70).map(|n| format!("{}{}", "x".repeat(n * 5), n % 7)).collect();
        for name in &names {
            let place = text.len()..text.len() + name.len();
            text.push_str(name);
            table.push(name, Span::new(&place, &place));
        }
        for (at, name) in names.iter().enumerate() {
            assert_eq!(table.find(&text, name), Some(at));
            assert_eq!(table.find(&text, &format!("{name}x")), None);
        }
        table.strike(20);
        assert_eq!(table.find(&text, &names[20]), None);
        assert_eq!((table.live().count(), table.of_length(0).count()), (69, 69));
        assert_eq!(table.of_length(300).next(), Some(51));
        table.forget_struck();
        table.sort(&text);
        assert_eq!(table.live().count(), 69);
        let last = table.find(&text, &names[69]).map(|at| table.spans()[at].name());
        assert_eq!(last.map(|place| &text[place]), Some(&*names[69]));
    }
}
