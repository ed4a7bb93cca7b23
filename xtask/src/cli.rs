//! The arguments of `cargo xtask`.

use clap::builder::PossibleValuesParser;
use clap::{Parser, Subcommand};

use crate::bench::BENCHES;
use crate::fuzz::Wish;
use crate::oracle::ORACLES;
use crate::test::Selection;

/// The commands of CI, for people to run as well.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask")]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum Command {
    /// Find, download or build the programs that tests and benchmarks need, and print where they are.
    Assets,
    /// Repair and restore real etcd members on loopback.
    Demo,
    /// Run the tests of the four primitives, formatting and clippy.
    Test(Selection),
    /// Run a benchmark, and write target/bench/NAME.json.
    Bench {
        #[arg(value_parser = PossibleValuesParser::new(BENCHES.iter().map(|bench| bench.name)))]
        name: String,
        /// Options of `relabel`: --only library|sums|system, and --payload FILE with --rules FILE.
        #[arg(last = true)]
        options: Vec<String>,
    },
    /// Compare random cases with Prometheus' own code.
    Oracle {
        #[arg(value_parser = PossibleValuesParser::new(ORACLES))]
        name: String,
        /// Options of the oracle, such as --cases N and --seed S. --usage lists them.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        options: Vec<String>,
    },
    /// Fuzz with libFuzzer (needs nightly Rust).
    Fuzz(Wish),
    /// Freeze the flags, ids, routes and metrics of a release, and begin the next version.
    Release {
        /// The released commit. The sources of the crates must not differ from it.
        #[arg(default_value = "HEAD")]
        commit: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Result<Option<Command>, String> {
        let cli = Cli::try_parse_from(["xtask"].into_iter().chain(line.split_whitespace()));
        cli.map(|cli| cli.command).map_err(|error| error.to_string())
    }

    #[test]
    fn every_command_is_read() {
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let only = |names| Selection { only: words(names), ..Selection::default() };
        let oracle =
            |options| Command::Oracle { name: "relabel".to_owned(), options: words(options) };
        let lexer = Wish { target: Some("lexer".to_owned()), seconds: 600, merge: false };
        assert_eq!(read(""), Ok(None));
        for (line, command) in [
            ("assets", Command::Assets),
            ("demo", Command::Demo),
            ("release", Command::Release { commit: "HEAD".to_owned() }),
            ("test", Command::Test(only(""))),
            ("test --list", Command::Test(Selection { list: true, ..only("") })),
            ("test --quick", Command::Test(Selection { quick: true, ..only("") })),
            ("test --all --only fmt", Command::Test(Selection { all: true, ..only("fmt") })),
            ("test --only fmt --only doc", Command::Test(only("fmt doc"))),
            (
                "test --changed",
                Command::Test(Selection { changed: Some("HEAD".into()), ..only("") }),
            ),
            ("bench quorum", Command::Bench { name: "quorum".to_owned(), options: Vec::new() }),
            (
                "bench relabel -- --only system",
                Command::Bench { name: "relabel".to_owned(), options: words("--only system") },
            ),
            ("oracle relabel", oracle("")),
            ("oracle relabel --cases 5", oracle("--cases 5")),
            ("fuzz lexer --seconds 600", Command::Fuzz(lexer)),
            ("fuzz --merge", Command::Fuzz(Wish { target: None, seconds: 60, merge: true })),
        ] {
            assert_eq!(read(line), Ok(Some(command)), "{line}");
        }
    }

    #[test]
    fn mistakes_and_questions_get_an_answer() {
        for (line, answer) in [
            ("help", "Usage: cargo xtask"),
            ("--help", "Usage: cargo xtask"),
            ("bench --help", "quorum"),
            ("oracle --help", "relabel, exposition"),
            ("deploy", "unrecognized subcommand 'deploy'"),
            ("assets now", "unexpected argument 'now'"),
            ("bench", "<NAME>"),
            ("oracle", "<NAME>"),
            ("bench quorum b", "unexpected argument 'b'"),
            ("fuzz cake", "invalid value 'cake'"),
            ("fuzz lexer rules", "unexpected argument 'rules'"),
            ("fuzz --seconds", "a value is required"),
            ("fuzz --seconds x", "invalid value 'x'"),
            ("test fmt", "unexpected argument 'fmt'"),
            ("test --only", "a value is required"),
            ("test --only --list", "a value is required"),
            ("test --only fmt --list", "cannot be used with"),
            ("test --changed --all", "cannot be used with"),
            ("test --changed --resume", "cannot be used with"),
            ("test --share 1 --all", "cannot be used with"),
            ("test --share 0", "invalid value '0'"),
            ("test --journey moves", "--only <STAGE>"),
            ("test --rest --all", "cannot be used with"),
            ("test --quick --all", "cannot be used with"),
        ] {
            let error = read(line).expect_err(line);
            assert!(error.contains(answer), "{line}: {error}");
        }
    }
}
