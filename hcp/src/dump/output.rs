//! The directory of a dump, and the list of its findings.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use hcp_core::jiff::Timestamp;

use super::index::{Finding, Page, Table, Verdict};
use super::{Gap, Report, redact};
use crate::completeness::{self, Completeness};

/// The highest number of findings in a table.
const FINDINGS: usize = 10_000;

/// The directory of a dump. All files are readable only by their owner.
#[derive(Debug)]
pub(super) struct Output {
    root: PathBuf,
    /// The highest number of bytes.
    size: u64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    bytes: u64,
    is_full: bool,
    files: usize,
    findings: Vec<Finding>,
    counts: BTreeMap<Table, usize>,
    gaps: Vec<Gap>,
    failed: BTreeMap<String, String>,
    forbidden: BTreeSet<String>,
}

impl Output {
    /// Creates the directory. It must not exist.
    pub(super) fn create(root: &Path, size: u64) -> io::Result<Self> {
        if let Some(parent) = root.parent() {
            DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
        }
        DirBuilder::new().mode(0o700).create(root)?;
        let start = Timestamp::try_from(root.metadata()?.modified()?).map_err(io::Error::other)?;
        writeln!(open(&root.join("timestamp"))?, "{}", start.strftime("%F %T +0000 UTC"))?;
        let state = Mutex::new(State { files: 2, ..State::default() });
        let output = Self { root: root.to_owned(), size, state };
        output.write_completeness(false)?;
        Ok(output)
    }

    /// Replaces the file, even if the dump has reached its limit.
    pub(super) fn write_completeness(&self, finished: bool) -> io::Result<()> {
        let failed = self.state().failed.clone();
        let forbidden = self.state().forbidden.clone();
        let content = Completeness { format: completeness::FORMAT, finished, failed, forbidden };
        let mut file = open(&self.root.join(completeness::FILE))?;
        file.set_len(0)?;
        writeln!(file, "{}", serde_json::to_string_pretty(&content)?)
    }

    /// Remembers a request for objects that has failed.
    pub(super) fn add_failure(&self, path: String, why: &str) {
        self.state().failed.insert(path, redact::text(why).into_owned());
    }

    /// Remembers a request for objects that was not permitted.
    pub(super) fn add_forbidden(&self, path: String) {
        self.state().forbidden.insert(path);
    }

    /// Appends to a file, which begins with `header`. Creates the file if necessary.
    pub(super) fn append(&self, place: &str, header: &str, content: &[u8]) -> io::Result<()> {
        let path = self.root.join(place);
        if let Some(directory) = path.parent() {
            DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        }
        let mut file = open(&path)?;
        let is_new = file.metadata()?.len() == 0;
        let header = if is_new { header } else { "" };
        {
            let mut state = self.state();
            let bytes = state.bytes + (header.len() + content.len()) as u64;
            if bytes > self.size {
                state.is_full = true;
                let problem = format!(
                    "the dump has reached its limit of {} bytes; to collect more, dump again with \
                     a higher size limit (hcpctl: --size-limit BYTES)",
                    self.size
                );
                return Err(io::Error::other(problem));
            }
            state.bytes = bytes;
            state.files += usize::from(is_new);
        }
        file.write_all(header.as_bytes())?;
        file.write_all(content)
    }

    /// Remembers findings for the index.
    pub(super) fn add_findings(&self, findings: Vec<Finding>) {
        let mut state = self.state();
        for finding in findings {
            // A flood of events must not hide a broken pod.
            let count = state.counts.entry(finding.table).or_default();
            *count += 1;
            if *count <= FINDINGS {
                state.findings.push(finding);
            }
        }
    }

    /// Remembers something that could not be collected.
    pub(super) fn add_gap(&self, what: impl Into<String>, why: &str) {
        let gap = Gap { what: what.into(), why: redact::text(why).into_owned() };
        tracing::debug!(what = gap.what, why = gap.why, "not collected");
        self.state().gaps.push(gap);
    }

    /// Writes the index, even if the dump has reached its limit. A dump with none of the `essentials` counts as empty.
    pub(super) fn finish(
        &self,
        title: &str,
        essentials: &[String],
        verdict: Option<&Verdict>,
    ) -> io::Result<Report> {
        let State { bytes, is_full, files, findings, counts, mut gaps, .. } =
            std::mem::take(&mut *self.state());
        gaps.extend(counts.iter().filter(|(_, count)| **count > FINDINGS).map(|(table, count)| {
            Gap {
                what: format!("index.html, {table:?}"),
                why: format!(
                    "this table of the page is cut short, and covers only {FINDINGS} of {count} \
                    collected entries; search the files of the dump for the rest"
                ),
            }
        }));
        let mut index = open(&self.root.join("index.html"))?;
        // The crate reads no clock, but the file system does.
        let time = Timestamp::try_from(index.metadata()?.modified()?).map_err(io::Error::other)?;
        let summary = format!("{time:.0}, {files} files, {} KiB.", bytes >> 10);
        let page = Page { title, summary: &summary, verdict, findings: &findings, gaps: &gaps };
        index.write_all(page.to_string().as_bytes())?;
        let is_empty = !essentials.iter().any(|place| self.root.join(place).exists());
        Ok(Report {
            directory: self.root.clone(),
            archive: None,
            files,
            bytes,
            problems: verdict.map_or(findings.len(), |verdict| verdict.problems),
            gaps,
            is_empty,
            is_cut_short: is_full,
            next_actions: Vec::new(),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn open(path: &Path) -> io::Result<File> {
    OpenOptions::new().append(true).create(true).mode(0o600).open(path)
}

/// Joins names to a relative path. A name from a server cannot leave the directory, and needs no escaping in a link.
pub(super) fn place(names: &[&str]) -> String {
    let safe = |c: char| if c.is_ascii_alphanumeric() || "-_.:@".contains(c) { c } else { '_' };
    let name = |name: &&str| {
        let name: String = name.chars().take(240).map(safe).collect();
        if name.trim_matches('.').is_empty() { "_".to_owned() } else { name }
    };
    names.iter().map(name).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use super::place;

    #[test]
    fn names_cannot_leave_the_directory() {
        assert_eq!(
            place(&["namespaces", "clusters", "system:a.yaml"]),
            "namespaces/clusters/system:a.yaml"
        );
        assert_eq!(
            place(&["..", "../../etc/passwd", "", "a\0b\\c\"d"]),
            "_/.._.._etc_passwd/_/a_b_c_d"
        );
        assert_eq!(place(&[&"a".repeat(1000)]).len(), 240);
    }
}
