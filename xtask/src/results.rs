//! [`Results`]: the last result of each stage, journey and long test program, with its commit. `--resume` reads them.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use crate::error::{Error, Result};
use crate::run::{Run, shown};
use crate::summary::{Notes, Verdict};

/// One JSON array for each line: name, commit, result. The last line with a name counts.
const FILE: &str = "target/test-results.jsonl";
const PASSED: &str = "passed";

/// The recorded results of a checkout.
#[derive(Debug)]
pub(crate) struct Results {
    folder: PathBuf,
    /// The state at the start of the run, from which the programs are built.
    checkout: Option<Checkout>,
    resumes: bool,
}

#[derive(Debug, PartialEq, Eq)]
struct Checkout {
    commit: String,
    is_clean: bool,
}

impl Checkout {
    /// Returns `None` outside a git repository.
    fn read(folder: &Path) -> Option<Self> {
        let git = |arguments: &[&str]| Run::new("git").dir(folder).args(arguments).capture().ok();
        let status = ["--no-optional-locks", "status", "--porcelain", "--untracked-files=normal"];
        Some(Self {
            commit: git(&["rev-parse", "HEAD"])?.get(..12)?.to_owned(),
            is_clean: git(&status)?.is_empty(),
        })
    }
}

impl Results {
    /// Opens the results of the checkout in `folder`. Only a clean checkout can resume.
    pub(crate) fn open(folder: PathBuf, resumes: bool) -> Result<Self> {
        let checkout = Checkout::read(&folder);
        if resumes && !checkout.as_ref().is_some_and(|checkout| checkout.is_clean) {
            return Err(Error::new(
                "cargo xtask test --resume",
                "this is not a clean git checkout, so no recorded result applies to it",
                "commit or remove what `git status` lists, or leave out --resume",
            ));
        }
        Ok(Self { folder, checkout, resumes })
    }

    /// Returns the first hexadecimal digits of the commit.
    pub(crate) fn commit(&self) -> Option<&str> {
        self.checkout.as_ref().map(|checkout| checkout.commit.as_str())
    }

    /// As [`Self::record`], but a resumed run skips work that has passed on this commit.
    pub(crate) fn resume(
        &self,
        name: &str,
        work: impl FnOnce() -> Result<Verdict>,
    ) -> Result<Verdict> {
        let has_passed = |[commit, result]: &[String; 2]| {
            Some(commit.as_str()) == self.commit() && result == PASSED
        };
        if self.resumes && self.read()?.get(name).is_some_and(has_passed) {
            println!("\n=== {name}: skipped, because it has passed on this commit");
            return Ok(Verdict::PassedBefore);
        }
        self.record(name, work)
    }

    /// As [`Self::resume`], for one program or journey of a stage. The summary names a skipped one.
    pub(crate) fn resume_part(
        &self,
        name: &str,
        notes: &Notes,
        work: impl FnOnce() -> Result<Verdict>,
    ) -> Result<()> {
        if matches!(self.resume(name, work)?, Verdict::PassedBefore) {
            notes.leave_out(format!("{name} (has passed on this commit)"));
        }
        Ok(())
    }

    /// Does the work, and records its result.
    pub(crate) fn record(
        &self,
        name: &str,
        work: impl FnOnce() -> Result<Verdict>,
    ) -> Result<Verdict> {
        self.append(name, "unfinished")?;
        let result = work();
        let label = match result {
            Ok(Verdict::Passed | Verdict::PassedBefore) => PASSED,
            Ok(Verdict::NotRun(_) | Verdict::Unsupported(_)) => "NOT RUN",
            Err(_) => "FAILED",
        };
        let appended = self.append(name, label);
        result.and_then(|verdict| appended.map(|()| verdict))
    }

    /// Returns the rows of a Markdown table of all results.
    pub(crate) fn table(&self) -> Result<Vec<String>> {
        let head = ["| stage | commit | result |", "| --- | --- | --- |"].map(str::to_owned);
        let rows = self.read()?.into_iter();
        let rows = rows.map(|(name, [commit, result])| format!("| {name} | {commit} | {result} |"));
        Ok(head.into_iter().chain(rows).collect())
    }

    fn append(&self, name: &str, result: &str) -> Result<()> {
        let is_unchanged = Checkout::read(&self.folder) == self.checkout;
        let commit = match &self.checkout {
            Some(Checkout { commit, is_clean: true }) if is_unchanged => commit.clone(),
            Some(Checkout { commit, .. }) => format!("{commit}-dirty"),
            None => "unknown".to_owned(),
        };
        // Stages in other threads and processes append too, so the line is written in one piece.
        let line = format!("{}\n", serde_json::json!([name, commit, result]));
        fs::create_dir_all(self.folder.join("target"))
            .and_then(|()| OpenOptions::new().create(true).append(true).open(self.file()))
            .and_then(|mut file| file.write_all(line.as_bytes()))
            .map_err(|error| self.unusable(&error))
    }

    fn read(&self) -> Result<BTreeMap<String, [String; 2]>> {
        let text = match fs::read_to_string(self.file()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            text => text.map_err(|error| self.unusable(&error))?,
        };
        let mut last = BTreeMap::new();
        for line in text.lines() {
            let [name, commit, result]: [String; 3] =
                serde_json::from_str(line).map_err(|error| self.unusable(&error))?;
            last.insert(name, [commit, result]);
        }
        Ok(last)
    }

    fn file(&self) -> PathBuf {
        self.folder.join(FILE)
    }

    fn unusable(&self, cause: &dyn std::error::Error) -> Error {
        Error::new(shown(&self.file()), cause.to_string(), "repair or delete this file")
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) struct Repository(PathBuf);

    impl Repository {
        pub(crate) fn new(name: &str) -> Self {
            let folder = std::env::temp_dir().join(format!("xtask-{name}-{}", std::process::id()));
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join(".gitignore"), "/target").unwrap();
            let repository = Self(folder);
            repository.git("init");
            repository.commit();
            repository
        }

        fn git(&self, line: &str) {
            let git = Run::new("git").dir(&self.0).env("GIT_CONFIG_GLOBAL", "/dev/null");
            git.args(line.split(' ')).capture().unwrap();
        }

        fn commit(&self) {
            self.git("add .");
            self.git("-c user.name=a -c user.email=a@example.com commit --allow-empty -m a");
        }

        pub(crate) fn results(&self, resumes: bool) -> Results {
            Results::open(self.0.clone(), resumes).unwrap()
        }

        fn skips(&self, name: &str, resumes: bool) -> bool {
            let verdict = self.results(resumes).resume(name, || Ok(Verdict::Passed));
            matches!(verdict.unwrap(), Verdict::PassedBefore)
        }
    }

    impl Drop for Repository {
        fn drop(&mut self) {
            fs::remove_dir_all(&self.0).unwrap();
        }
    }

    #[test]
    fn only_work_whose_last_run_passed_on_this_commit_is_skipped() {
        let repository = Repository::new("skipped");
        let results = repository.results(false);
        let names = ["a", "b", "c", "d"];
        assert_eq!(names.map(|name| repository.skips(name, true)), [false; 4]);
        assert!(results.record("b", || Err(Error::new("", "", ""))).is_err());
        results.record("c", || Ok(Verdict::NotRun(String::new()))).unwrap();
        assert!(std::panic::catch_unwind(|| results.record("d", || panic!("killed"))).is_err());
        assert_eq!(
            results.table().unwrap()[2..].join("\n").replace(results.commit().unwrap(), "1"),
            "| a | 1 | passed |\n| b | 1 | FAILED |\n| c | 1 | NOT RUN |\n| d | 1 | unfinished |"
        );
        assert_eq!(names.map(|name| repository.skips(name, true)), [true, false, false, false]);
        assert!(!repository.skips("a", false));
        repository.commit();
        assert!(!repository.skips("a", true));
    }

    #[test]
    fn a_result_with_uncommitted_changes_does_not_count() {
        let repository = Repository::new("dirty");
        let file = repository.0.join("new.rs");
        let edit = || {
            fs::write(&file, "").unwrap();
            Ok(Verdict::Passed)
        };
        repository.results(false).record("during", edit).unwrap();
        assert!(Results::open(repository.0.clone(), true).is_err());
        let results = repository.results(false);
        fs::remove_file(&file).unwrap();
        results.record("before", || Ok(Verdict::Passed)).unwrap();
        assert_eq!(["during", "before"].map(|name| repository.skips(name, true)), [false; 2]);
    }
}
