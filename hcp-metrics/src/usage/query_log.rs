//! The file in which Prometheus logs each query that it runs (`query_log_file`).

use std::collections::BTreeSet;
use std::io::BufRead;

use hcp_core::input::Place;
use serde_json::Value;

use super::error::UsageError;
use super::obstacle::Obstacle;
use super::passed_over::{PassReason, PassedOver};
use super::promql;
use super::query::{Query, Usage, User, UserKind};

/// The number of characters of a query that serve as its name.
const NAME_LENGTH: usize = 80;

impl Usage {
    /// Adds the new queries in a query log of Prometheus. Places will use `name`. By default, no log is read.
    ///
    /// The log may be that of a container, with other lines between its entries. An entry that is
    /// cut off counts as [not understood](Self::not_understood).
    ///
    /// # Errors
    ///
    /// An error if the log cannot be read, or has no query.
    pub fn with_query_log(mut self, name: &str, log: impl BufRead) -> Result<Self, UsageError> {
        let mut known: BTreeSet<_> = self.queries.iter().map(|query| query.text.clone()).collect();
        let mut place = Place::default();
        place.file = name.into();
        let mut has_query = false;
        let mut first_other = None;
        for line in log.split(b'\n') {
            let line = line
                .map_err(|cause| UsageError::UnreadableLog(name.to_owned(), cause.to_string()))?;
            place.line += 1;
            let user = |text: &str| User {
                kind: UserKind::Logged,
                name: text.chars().take(NAME_LENGTH).collect(),
                place: place.clone(),
            };
            match Line::read(line.trim_ascii()) {
                Line::Query(text) => {
                    has_query = true;
                    if known.insert(text.clone()) {
                        self.queries.push(Query::new(user(&text), &text, promql::parse(&text)));
                    }
                }
                Line::Damaged => {
                    let cause = "the line is not complete JSON; remove it, or copy the log again";
                    let obstacle = Obstacle::Syntax(cause.to_owned());
                    self.queries.push(Query::new(user("?"), "", Err(obstacle)));
                }
                Line::Other if first_other.is_none() => first_other = Some(place.clone()),
                Line::Other | Line::Empty => {}
            }
        }
        if !has_query {
            return Err(UsageError::EmptyLog(name.to_owned()));
        }
        let reason = PassReason::OtherLines;
        self.passed_over.extend(first_other.map(|place| PassedOver { place, reason }));
        Ok(self)
    }
}

enum Line {
    Query(String),
    Damaged,
    Other,
    Empty,
}

impl Line {
    fn read(line: &[u8]) -> Self {
        // `kubectl logs` can put a time or the name of a pod in front.
        let start = memchr::memchr(b'{', line).unwrap_or_default();
        let entry = serde_json::from_slice::<Value>(&line[start..]);
        let query = entry.as_ref().ok().and_then(|entry| entry.pointer("/params/query")?.as_str());
        let looks_like_entry = memchr::memmem::find(line, b"\"query\":").is_some();
        match query {
            Some(query) => Self::Query(query.to_owned()),
            None if looks_like_entry || (line.starts_with(b"{") && entry.is_err()) => Self::Damaged,
            None if line.is_empty() => Self::Empty,
            None => Self::Other,
        }
    }
}
