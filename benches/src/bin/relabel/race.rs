//! Measures our side and the peers in turns, so that other work on the machine affects them equally.
//!
//! Rounds are short, and a ratio is the median of the ratios of neighbouring rounds. A busy phase of the machine then
//! slows both sides of a ratio, and a single disturbed round has no effect.

use std::time::Duration;

use hcp_benches::{Figure, median};

use crate::Failure;
use crate::core::worked;
use crate::memory::allocations;
use crate::ours::{Pass, Tally};
use crate::peers::{Case, Files, Peers, Round};

/// The number of rounds of each side, after a warm-up.
pub(crate) const ROUNDS: usize = 21;

/// The shortest duration of a round. Shorter rounds would measure the clock and the scheduler.
const ROUND: Duration = Duration::from_millis(20);

/// A slow peer stops after this CPU time, once it has run the minimum number of rounds.
const ENOUGH: Duration = Duration::from_secs(2);
const FEWEST_ROUNDS: usize = 3;

/// The measurements of one side.
#[derive(Debug, Default)]
pub(crate) struct Side {
    passes: Vec<Duration>,
    /// The allocations of one pass, divided by the number of series.
    pub(crate) allocations_per_series: f64,
}

/// The measurements of all sides.
#[derive(Debug)]
pub(crate) struct Race {
    pub(crate) tally: Tally,
    pub(crate) ours: Side,
    /// The peers in the order of the cases. The error says why a peer was not measured.
    pub(crate) theirs: Vec<Result<Side, String>>,
}

impl Side {
    /// Creates a side from the mean duration of a pass in each round.
    pub(crate) fn of_rounds(passes: Vec<Duration>) -> Self {
        Self { passes, ..Self::default() }
    }

    /// Returns an amount per second. `amount` is the number of bytes or series in one pass.
    pub(crate) fn rate(&self, amount: f64) -> Figure {
        Figure::new(amount / median(self.passes.clone()).as_secs_f64(), self.spread())
    }

    /// Returns the duration of a pass divided by `amount`, in nanoseconds.
    pub(crate) fn nanos(&self, amount: f64) -> Figure {
        Figure::new(median(self.passes.clone()).as_secs_f64() * 1e9 / amount, self.spread())
    }

    /// Returns the round of each side that has the median ratio.
    pub(crate) fn median_rounds(&self, other: &Self) -> [Self; 2] {
        let round = self.median_round(other);
        [self, other].map(|side| Self::of_rounds(vec![side.passes[round]]))
    }

    /// Returns the index of the round that has the median ratio.
    pub(crate) fn median_round(&self, other: &Self) -> usize {
        let mut rounds: Vec<_> = (0..self.passes.len().min(other.passes.len())).collect();
        let ratio = |round: &usize| other.passes[*round].div_duration_f64(self.passes[*round]);
        rounds.sort_by(|one, next| ratio(one).total_cmp(&ratio(next)));
        rounds[rounds.len() / 2]
    }

    /// Returns the distance between the quartiles, divided by the median.
    pub(crate) fn spread(&self) -> f64 {
        let mut passes = self.passes.clone();
        passes.sort_unstable();
        let [low, middle, high] = [1, 2, 3].map(|quarter| passes[passes.len() * quarter / 4]);
        high.saturating_sub(low).div_duration_f64(middle)
    }

    fn has_enough(&self) -> bool {
        self.passes.len() >= FEWEST_ROUNDS && self.passes.iter().sum::<Duration>() > ENOUGH
    }

    /// Measures one round of our side: repeats the pass until the round is long enough, and records the mean.
    pub(crate) fn run(&mut self, pass: &mut Pass<'_>) -> Result<(), Failure> {
        let (begun, mut passes, mut took) = (worked(), 0, Duration::ZERO);
        while took < ROUND {
            pass()?;
            passes += 1;
            took = worked().saturating_sub(begun);
        }
        self.passes.push(took / passes);
        Ok(())
    }
}

/// Measures our side and the cases. A peer is excluded if it keeps or drops a different number of series than we do.
pub(crate) fn race(
    mut ours: Pass<'_>,
    peers: &Peers,
    files: &Files,
    cases: &[Case],
) -> Result<Race, Failure> {
    let tally = ours()?;
    let mut side = Side::default();
    let start = |case: &Case| match peers.start(*case, files, tally) {
        Ok(peer) => Ok((peer, Side::default())),
        Err(why) => Err(why.to_string()),
    };
    let mut running: Vec<_> = cases.iter().map(start).collect();
    for _ in 0..ROUNDS {
        side.run(&mut ours)?;
        for (peer, side) in running.iter_mut().flatten().filter(|(_, side)| !side.has_enough()) {
            let round: Round = peer.ask(&ROUND.as_nanos())?;
            side.passes.push(round.pass());
            side.allocations_per_series = round.allocs_per_series;
        }
    }
    let theirs = running.into_iter().map(|peer| peer.map(|(_, side)| side)).collect();
    let allocated = allocations(|| ours().map(drop))?;
    #[expect(clippy::cast_precision_loss, reason = "far below 2⁵²")]
    let per_series = allocated as f64 / tally.series() as f64;
    side.allocations_per_series = per_series;
    Ok(Race { tally, ours: side, theirs })
}

/// Measures only our side.
pub(crate) fn alone(mut ours: Pass<'_>, rounds: usize) -> Result<Side, Failure> {
    let mut side = Side::default();
    ours()?;
    for _ in 0..rounds {
        side.run(&mut ours)?;
    }
    Ok(side)
}
