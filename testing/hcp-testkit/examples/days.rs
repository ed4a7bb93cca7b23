//! Plays generated days with real etcd and a given `hcpctl`. `DAYS.md` is the manual.

#![expect(clippy::print_stdout, reason = "the verdicts are the output of this program")]

use std::path::PathBuf;
use std::process::ExitCode;

use hcp_testkit::days::{Day, FaultKind, RealWorld, Report, in_parallel, shrink};
use tokio::time::Instant;

const USAGE: &str =
    "usage: days HCPCTL SEEDS [--jobs=N] [--only=EVENTS] [--shrink] [--verbose] [--logs=DIRECTORY]
SEEDS and EVENTS are numbers, such as 1-20,35";

#[derive(Default)]
struct Options {
    hcpctl: PathBuf,
    seeds: Vec<u64>,
    jobs: usize,
    only: Option<Vec<u64>>,
    shrinks: bool,
    is_verbose: bool,
    logs: Option<PathBuf>,
}

fn main() -> ExitCode {
    let Some(options) = Options::parse() else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    let reports = in_parallel(&options.seeds, options.jobs, |day| options.play(day));
    let kinds: Vec<_> =
        reports.iter().filter_map(|report| Some(report.faults.first()?.kind)).collect();
    let set_ups = kinds.iter().filter(|kind| **kind == FaultKind::SetUp).count();
    println!(
        "{} of {} days have passed; faults: {}, failed set-ups: {set_ups}, restores: {}, days with S3: {}",
        reports.len() - kinds.len(),
        reports.len(),
        kinds.len() - set_ups,
        reports.iter().map(|report| report.restores).sum::<usize>(),
        reports.iter().filter(|report| report.day.settings.is_s3).count(),
    );
    ExitCode::from(match kinds.len() {
        0 => 0,
        failed if failed == set_ups => 3,
        _ => 1,
    })
}

impl Options {
    fn parse() -> Option<Self> {
        let mut arguments = std::env::args().skip(1);
        let hcpctl = arguments.next()?.into();
        let seeds = numbers(&arguments.next()?).filter(|seeds| !seeds.is_empty())?;
        let mut options = Self { hcpctl, seeds, ..Self::default() };
        for argument in arguments {
            match argument.split_once('=').unwrap_or((&argument, "")) {
                ("--jobs", jobs) => options.jobs = jobs.parse().ok()?,
                ("--only", events) => options.only = Some(numbers(events)?),
                ("--shrink", "") => options.shrinks = true,
                ("--verbose", "") => options.is_verbose = true,
                ("--logs", directory) => options.logs = Some(directory.into()),
                _ => return None,
            }
        }
        Some(options)
    }

    fn play(&self, mut day: Day) -> Report {
        let began = Instant::now();
        if let Some(only) = &self.only {
            day.steps.retain(|step| only.contains(&(step.number as u64)));
        }
        let mut report = RealWorld::play(&self.hcpctl, &day);
        if self.shrinks {
            report = shrink(report, |day| RealWorld::play(&self.hcpctl, day));
        }
        let transcript = report.transcript.join("\n");
        if self.is_verbose {
            println!("{transcript}");
        }
        if let Some(directory) = &self.logs {
            let file = directory.join(format!("{}.log", day.seed));
            let text = format!("{transcript}\n{report}\n");
            let written =
                std::fs::create_dir_all(directory).and_then(|()| std::fs::write(&file, text));
            written.unwrap_or_else(|error| eprintln!("cannot write {}: {error}", file.display()));
        }
        if report.faults.is_empty() {
            println!("seed {}: passed in {} s", day.seed, began.elapsed().as_secs());
        } else {
            println!("{report}\n  repeat: {}", RealWorld::command(&self.hcpctl, &report.day));
        }
        report
    }
}

fn numbers(text: &str) -> Option<Vec<u64>> {
    let mut numbers = Vec::new();
    for part in text.split_terminator(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        numbers.extend(first.parse::<u64>().ok()?..=last.parse().ok()?);
    }
    Some(numbers)
}
