//! The status page: what needs attention first, then every cluster.

use std::fmt;

use hcp_core::jiff::Timestamp;
use maud::html;

use super::problem::Problem;
use super::row::Row;
use crate::dump::redact;
use crate::html::{table, write_page};

/// The page. Its text form is HTML.
pub(super) struct Page {
    rows: Vec<Row>,
    /// The problems of the process itself.
    own: Vec<Problem>,
    is_complete: bool,
    now: Timestamp,
}

impl Page {
    pub(super) fn new(
        mut rows: Vec<Row>,
        own: Vec<Problem>,
        is_complete: bool,
        now: Timestamp,
    ) -> Self {
        rows.sort_by(|a, b| a.cluster.cmp(&b.cluster));
        Self { rows, own, is_complete, now }
    }

    /// Returns the number of problems of each cluster, and those of the process under an empty name.
    pub(super) fn counts(&self) -> impl Iterator<Item = (&str, usize)> {
        let clusters = self.rows.iter().map(|row| (&*row.cluster, row.problems.len()));
        clusters.chain([("", self.own.len())])
    }
}

impl fmt::Display for Page {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let now = Timestamp::from_second(self.now.as_second()).unwrap_or(self.now);
        let own = self.own.iter().map(|problem| ("this process", problem));
        let of_clusters = self
            .rows
            .iter()
            .flat_map(|row| row.problems.iter().map(|problem| (&*row.cluster, problem)));
        let problems: Vec<_> = own.chain(of_clusters).collect();
        let columns = ["Cluster", "Version", "Rollout", "Node pools", "etcd", "Newest backup"];
        let body = html! {
            p {
                (now)
                @if !self.is_complete { " " strong { "Not all clusters are read yet." } }
            }
            "\n"
            (table("Needs attention", &["Cluster", "What"], &problems, |(cluster, problem)| html! {
                td; (cluster)
                td style="white-space: pre-wrap"; (redact::text(&problem.to_string()))
            }))
            (table("All clusters", &columns, &self.rows, |row| html! {
                td; (row.cluster)
                td; (row.version)
                td; (row.rollout)
                td; (row.pools)
                td; (row.etcd)
                td; (row.backup)
            }))
        };
        write_page(f, "Hosted clusters", &body)
    }
}
