//! The values that a label can have, and what the regex of a rule says about all of them.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::lint::language::{Language, Search, search};
use crate::relabel::Step;

/// The most states of a regex that are followed from one source label to the next.
const MAX_STATES: usize = 5_000;

/// A set of values. The empty value stands for a missing label.
#[derive(Clone, Debug, Default)]
pub(super) struct Values {
    pub(super) listed: Vec<String>,
    /// Further values are in all of these languages. An empty list allows only listed values.
    pub(super) in_all: Vec<Rc<Language>>,
    /// They are in none of these.
    pub(super) in_none: Vec<Rc<Language>>,
}

/// Values for the source labels of a rule, in their order.
pub(super) type Sources = Vec<String>;

/// An example of each answer that a regex can give.
#[derive(Debug, Default)]
pub(super) struct Answers {
    pub(super) matching: Option<Sources>,
    pub(super) other: Option<Sources>,
}

impl Values {
    pub(super) fn one(value: &str) -> Self {
        Self { listed: vec![value.to_owned()], ..Self::default() }
    }

    /// Returns the value if there is exactly one.
    pub(super) fn only(&self) -> Option<&str> {
        match &*self.listed {
            [value] if self.in_all.is_empty() => Some(value),
            _ => None,
        }
    }

    /// Returns `true` if there is certainly no value.
    pub(super) fn is_empty(&self) -> bool {
        self.listed.is_empty() && self.search(None) == Search::Nothing
    }

    /// Returns a value, if possible one in the language `preferred`.
    pub(super) fn example(&self, preferred: Option<&Language>) -> String {
        let found = || match self.search(preferred) {
            Search::Found(text) => String::from_utf8(text).ok(),
            Search::Nothing | Search::Unknown => None,
        };
        self.listed
            .first()
            .filter(|value| !value.is_empty())
            .cloned()
            .or_else(found)
            .unwrap_or_default()
    }

    fn search(&self, also: Option<&Language>) -> Search {
        if self.in_all.is_empty() {
            return Search::Nothing;
        }
        let mut in_all = borrowed(&self.in_all);
        in_all.extend(also);
        search(&in_all, &borrowed(&self.in_none))
    }
}

fn borrowed(languages: &[Rc<Language>]) -> Vec<&Language> {
    languages.iter().map(Rc::as_ref).collect()
}

/// Tries the regex of a rule on all combinations of values. Returns `None` if that takes too long.
pub(super) fn answers<'l>(
    step: &Step,
    sources: &[Values],
    language: impl FnOnce() -> Option<&'l Language>,
) -> Option<Answers> {
    let mut answers = Answers::default();
    let mut add = |is_match: bool, example: Sources| {
        if is_match { &mut answers.matching } else { &mut answers.other }.get_or_insert(example);
    };
    if let Some(values) = sources.iter().map(Values::only).collect::<Option<Vec<_>>>() {
        let is_match = step.pattern.is_match(&values.join(&step.separator));
        add(is_match, values.into_iter().map(str::to_owned).collect());
        return Some(answers);
    }
    let language = language()?;
    // Values that lead to the same state are the same to the rest of the regex.
    let mut states = BTreeMap::from([(language.start(), Sources::new())]);
    for (index, values) in sources.iter().enumerate() {
        let separator = if index == 0 { "" } else { &step.separator };
        let mut next = BTreeMap::new();
        for (state, before) in states {
            let state = language.after(state, separator.as_bytes());
            let listed = values.listed.iter();
            let mut ends: Vec<_> = listed
                .map(|value| (language.after(state, value.as_bytes()), value.clone()))
                .collect();
            if !values.in_all.is_empty() {
                let in_all = borrowed(&values.in_all);
                ends.extend(language.texts_after(state, &in_all, &borrowed(&values.in_none))?);
            }
            for (end, value) in ends {
                next.entry(end).or_insert_with(|| [before.clone(), vec![value]].concat());
            }
            if next.len() > MAX_STATES {
                return None;
            }
        }
        states = next;
    }
    let mut ends = Vec::from_iter(states);
    ends.sort_by_key(|(_, example)| example.iter().map(String::len).sum::<usize>());
    for (state, example) in ends {
        add(language.accepts(state), example);
    }
    Some(answers)
}
