//! The flags that give relabel rules, and the labels that the rules see.

use std::path::PathBuf;

use anyhow::{Result, anyhow};
use hcp::core::input::Input;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::Sums;
use hcp_metrics::files::{FileError, RuleFiles, RuleList};

use crate::check::note_passed_over;
use crate::exit::Finding;
use crate::output::note;

#[derive(clap::Args)]
pub(crate) struct Rules {
    /// The relabel rules: a file, a directory, or -; can be repeated
    #[arg(long, short, required = true, value_name = "FILE")]
    filename: Vec<PathBuf>,
}

#[derive(clap::Args)]
pub(crate) struct OneList {
    #[command(flatten)]
    rules: Rules,
    /// The list of rules, if there are several
    #[arg(long, value_name = "NAME")]
    list: Option<String>,
    #[command(flatten)]
    target: TargetLabels,
}

#[derive(clap::Args)]
pub(crate) struct SumFlag {
    /// Add up the series of these counters or histograms that the rules make equal: a name or a regex; can be repeated
    #[arg(long, value_name = "FAMILY")]
    sum: Vec<String>,
}

#[derive(clap::Args)]
pub(crate) struct TargetLabels {
    /// A label that Prometheus gives the target, such as job; can be repeated
    #[arg(long, value_name = "[LIST:]NAME=VALUE", value_parser = target_label)]
    target_label: Vec<TargetLabel>,
}

#[derive(Clone)]
pub(super) struct TargetLabel {
    /// `None` stands for all lists.
    pub(super) list: Option<String>,
    pub(super) name: String,
    pub(super) value: String,
}

#[derive(clap::Args)]
pub(crate) struct Labels {
    /// Read `le` and `quantile` as Prometheus 2 does
    #[arg(long)]
    pub(super) prometheus2: bool,
}

impl Rules {
    pub(super) fn read(
        &self,
        find: fn(&Input) -> Result<RuleFiles, FileError>,
    ) -> Result<RuleFiles> {
        read(&self.filename, find)
    }
}

impl SumFlag {
    pub(super) fn sums(&self) -> Result<Option<Sums>> {
        sums(&self.sum)
    }
}

impl OneList {
    pub(super) fn files(&self) -> &[PathBuf] {
        &self.rules.filename
    }

    pub(super) fn read(&self, sums: Option<Sums>) -> Result<RuleList> {
        let files = with_sums(self.target.give(self.rules.read(RuleFiles::find)?)?, sums);
        let list = files.select(self.list.as_deref()).map_err(|error| match error {
            FileError::Choice { .. } => {
                anyhow!("{error}\n  hint: to choose a list, use --list NAME")
            }
            other => other.into(),
        })?;
        files.caveats(list)?.iter().for_each(note);
        Ok(list.clone())
    }
}

impl TargetLabels {
    /// Returns the labels for all lists first, because the label of one list overrides them.
    pub(super) fn in_order(&self) -> impl Iterator<Item = &TargetLabel> {
        let of =
            |is_own| self.target_label.iter().filter(move |label| label.list.is_some() == is_own);
        of(false).chain(of(true))
    }

    pub(super) fn give(&self, mut files: RuleFiles) -> Result<RuleFiles> {
        for TargetLabel { list, name, value } in self.in_order() {
            files.set_target_label(list.as_deref(), name, value)?;
        }
        Ok(files)
    }
}

impl Labels {
    pub(super) const fn compat(&self) -> LabelCompat {
        if self.prometheus2 { LabelCompat::Raw } else { LabelCompat::Prometheus3 }
    }
}

pub(super) fn read(
    paths: &[PathBuf],
    find: fn(&Input) -> Result<RuleFiles, FileError>,
) -> Result<RuleFiles> {
    let mut rules = find(&Input::read(paths)?)?;
    for path in paths {
        rules.note_unsupported(path);
    }
    note_passed_over("there are no relabel rules", &rules.passed_over);
    Ok(rules)
}

pub(super) fn sums(families: &[String]) -> Result<Option<Sums>> {
    if families.is_empty() {
        return Ok(None);
    }
    let sums = Sums::of(&families.join("|"));
    Ok(Some(sums.map_err(|error| Finding::Usage.because(error.to_string()))?))
}

pub(super) fn with_sums(mut files: RuleFiles, sums: Option<Sums>) -> RuleFiles {
    if let Some(sums) = sums {
        files.set_sums(&sums);
    }
    files
}

fn target_label(text: &str) -> Result<TargetLabel, &'static str> {
    let parse = || {
        let (left, value) = text.split_once('=')?;
        let (list, name) = left.rsplit_once(':').unzip();
        let name = Some(name.unwrap_or(left))
            .filter(|name| !name.is_empty() && !name.starts_with("__"))?;
        Some(TargetLabel {
            list: list.map(str::to_owned),
            name: name.to_owned(),
            value: value.to_owned(),
        })
    };
    parse().ok_or("write NAME=VALUE, or LIST:NAME=VALUE with the name of a job or a component")
}
