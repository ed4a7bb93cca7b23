//! Runs several programs at the same time. Most of them wait for servers, so one alone would leave the cores idle.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::thread;

use crate::run::Run;
use crate::summary::Notes;

/// The number of programs that run at the same time.
const LANES: usize = 3;

/// Runs programs, each with a name. Prints the output of each program when it ends, and returns the failures.
pub(crate) fn run(programs: impl IntoIterator<Item = (String, Run)>, notes: &Notes) -> Vec<String> {
    let waiting = Mutex::new(programs.into_iter().collect::<VecDeque<_>>());
    let failed = Mutex::new(Vec::new());
    let next = || waiting.lock().ok()?.pop_front();
    let lane = || {
        while let Some((name, program)) = next() {
            let ended = program.listen();
            println!(
                "\n     Ran {name} in {:.1} s\n{}",
                ended.took.wall.as_secs_f64(),
                ended.output
            );
            notes.ran(&name, &ended);
            if let (Some(why), Ok(mut failed)) = (ended.failure, failed.lock()) {
                failed.push(format!("{name}: {why}"));
            }
        }
    };
    thread::scope(|scope| (0..LANES).for_each(|_| drop(scope.spawn(lane))));
    failed.into_inner().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::{Notes, run};
    use crate::run::Run;

    #[test]
    fn every_program_runs_and_the_failures_are_named() {
        let program = |code: &str| {
            (format!("exit {code}"), Run::new("sh").args(["-c", &format!("exit {code}")]))
        };
        let mut failed = run(["0", "3", "0", "4", "0"].map(program), &Notes::default());
        failed.sort();
        assert_eq!(failed, ["exit 3: exit status: 3", "exit 4: exit status: 4"]);
    }
}
