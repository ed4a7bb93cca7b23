//! The status for a terminal. Control characters in the texts of objects are escaped.

use std::fmt::{self, Formatter};

use hcp_core::Printable;

use super::{ClusterStatus, FleetStatus, ProblemStatus};
use crate::runtime::reason::Severity;
use crate::runtime::words::{backup_time, contents, or_dash, size};

/// The number of backups that are printed.
const BACKUPS: usize = 5;

impl fmt::Display for FleetStatus {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let counts =
            Severity::WORST_FIRST.map(|severity| format!("{} {severity}", self.count(severity)));
        let stale = if self.is_stale { "; the data are stale" } else { "" };
        writeln!(f, "hosted clusters: {}{stale}", counts.join(", "))?;
        let head = ["CLUSTER", "STATE", "VERSION", "ROLLOUT", "NODE POOLS", "ETCD", "BACKUP"];
        table(f, head, &self.clusters, |cluster| {
            let [version, rollout, pools, etcd, backup] = cluster.summaries();
            [
                cluster.cluster.clone(),
                cluster.severity.to_string(),
                version,
                rollout,
                pools,
                etcd,
                backup,
            ]
        })?;
        self.problems.iter().try_for_each(|problem| write!(f, "\n{problem}"))?;
        for ClusterStatus { cluster, problems, .. } in &self.clusters {
            problems.iter().try_for_each(|problem| write!(f, "\n{cluster}: {problem}"))?;
        }
        Ok(())
    }
}

impl fmt::Display for ClusterStatus {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}: {}", self.cluster, self.severity)?;
        for (name, text) in
            ["version", "rollout", "node pools", "etcd", "backup"].iter().zip(self.summaries())
        {
            writeln!(f, "  {name:<12}{}", Printable::new(&text))?;
        }
        for gap in &self.backup_gaps {
            writeln!(f, "  {:<12}{}", "not saved", Printable::new(&gap.to_string()))?;
        }
        let members = self.etcd.iter().flat_map(|etcd| &etcd.members);
        table(f, ["MEMBER", "STATE", "VERSION", "REVISION", "SIZE"], members, |member| {
            let state =
                format!("{}{}", member.state, if member.is_leader { ", leader" } else { "" });
            [
                member.name.clone(),
                state,
                or_dash(member.version.as_ref()),
                or_dash(member.revision),
                or_dash(member.size.map(size)),
            ]
        })?;
        table(
            f,
            ["NODE POOL", "VERSION", "ROLLOUT", "READY", "UP TO DATE"],
            &self.node_pools,
            |pool| {
                let ready = format!("{}/{}", pool.ready, pool.wanted);
                [
                    pool.name.clone(),
                    or_dash(pool.version.as_ref()),
                    pool.rollout.clone(),
                    ready,
                    or_dash(pool.updated),
                ]
            },
        )?;
        let backups = self.backups.iter().flat_map(|backups| &backups.list).take(BACKUPS);
        table(f, ["NEWEST BACKUPS", "REVISION", "SIZE", "CONTENTS"], backups, |backup| {
            [
                backup_time(backup),
                backup.revision.to_string(),
                size(backup.size),
                contents(backup).to_owned(),
            ]
        })?;
        table(f, ["TIME", "ACTION", "MESSAGE"], &self.actions, |action| {
            [action.time.to_string(), action.reason.clone(), action.message.clone()]
        })?;
        self.problems.iter().try_for_each(|problem| write!(f, "\n{problem}"))
    }
}

impl fmt::Display for ProblemStatus {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} ({})", self.severity, self.reason)?;
        // The bar shows where a foreign text ends, so that it cannot suggest a command.
        self.message.lines().try_for_each(|line| writeln!(f, "  | {}", Printable::new(line)))?;
        self.command.iter().try_for_each(|command| writeln!(f, "  next: {command}"))
    }
}

/// Writes an empty line and a table, unless there are no items.
fn table<T, const N: usize>(
    f: &mut Formatter<'_>,
    head: [&str; N],
    items: impl IntoIterator<Item = T>,
    cells: impl Fn(T) -> [String; N],
) -> fmt::Result {
    let mut rows = vec![head.map(str::to_owned)];
    rows.extend(
        items.into_iter().map(|item| cells(item).map(|cell| Printable::new(&cell).to_string())),
    );
    if rows.len() == 1 {
        return Ok(());
    }
    let width = |column: usize| {
        rows.iter().map(|row| row[column].chars().count()).fold(0, Ord::max).min(100)
    };
    let widths: [usize; N] = std::array::from_fn(width);
    writeln!(f)?;
    rows.iter().try_for_each(|row| {
        let cells: Vec<_> =
            row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}")).collect();
        writeln!(f, "{}", cells.join("   ").trim_end())
    })
}
