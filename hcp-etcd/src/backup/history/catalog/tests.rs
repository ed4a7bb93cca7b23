use super::*;
use crate::backup::Moment;
use crate::backup::history::retention::tests::backup;

const START: i64 = 1_800_000_000;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(START + second).unwrap()
}

/// The first revision, the last revision and the second of each file.
type Files<'a> = &'a [(u64, u64, i64)];

/// Returns backups at these seconds and revisions, and chains that begin at one of them.
fn store(backups: &[(i64, u64)], chains: &[(usize, Files<'_>)]) -> BackupCatalog {
    let taken = |&(second, revision)| Backup {
        time: at(second),
        revision,
        file: format!("{second}.db"),
        ..backup(0, 1, true)
    };
    let backups: Vec<_> = backups.iter().map(taken).collect();
    let file = |(first, last, until)| SegmentFile { first, last, until: at(until), size: 1 };
    let chain = |&(base, files): &(usize, Files<'_>)| {
        Chain::new(ChainId::of(&backups[base]), files.iter().copied().map(file).collect())
    };
    let chains = chains.iter().map(chain).collect();
    BackupCatalog { chains, ..BackupCatalog::default() }
        .with_backups(backups.into_iter().rev().collect())
}

fn answer(catalog: &BackupCatalog, moment: Moment) -> String {
    match catalog.find(moment) {
        Ok(found) => format!("{} to {}", found.span.first_revision, found.span.last_revision),
        Err(error) => error.to_string(),
    }
}

#[test]
fn no_earlier_or_other_state_is_chosen_in_silence() {
    let whole = store(&[(0, 10)], &[(0, &[(11, 20, 5), (15, 25, 7), (21, 30, 10)])]);
    let holed = store(&[(0, 10)], &[(0, &[(11, 20, 5), (31, 40, 15)])]);
    let headless = store(&[(0, 10)], &[(0, &[(31, 40, 15)])]);
    let healed = store(&[(0, 10), (12, 35)], &[(0, &[(11, 20, 5), (31, 40, 15)])]);
    let overtaken = store(&[(0, 10), (60, 99)], &[(0, &[(11, 20, 5)])]);
    let idle = store(&[(0, 10), (60, 20)], &[(0, &[(11, 20, 5)])]);
    let just_wiped = store(&[(0, 10), (60, 1)], &[(0, &[(11, 20, 5)])]);
    let wiped = store(&[(0, 10), (60, 12)], &[(0, &[(11, 20, 5)]), (1, &[(13, 30, 65)])]);
    for (catalog, moment, expected) in [
        (&whole, Moment::Latest, "10 to 30"),
        (&whole, Moment::Revision(9), "9 is not recorded; the nearest backup is 0"),
        (&whole, Moment::Time(at(11)), "the last good revision is 30"),
        (&holed, Moment::Latest, "revision 21 is missing; the last good revision is 20"),
        (
            &holed,
            Moment::Revision(35),
            "is MISSING (a segment is a file of recorded changes); the last good revision is 20",
        ),
        (&holed, Moment::Revision(20), "10 to 20"),
        (&headless, Moment::Latest, "revision 11 is missing; the last good revision is 10"),
        (&healed, Moment::Latest, "35 to 40"),
        (&healed, Moment::Time(at(8)), "the last good revision is 20"),
        (&overtaken, Moment::Latest, "is newer than all recorded changes"),
        (&idle, Moment::Latest, "10 to 20"),
        (&just_wiped, Moment::Latest, "lacks the lost data; the last good revision is 20"),
        (&wiped, Moment::Latest, "etcd has lost data"),
        (&wiped, Moment::Revision(15), "etcd has lost data"),
        (&wiped, Moment::Time(at(5)), "10 to 20"),
        (&wiped, Moment::Time(at(62)), "12 to 30"),
    ] {
        let answer = answer(catalog, moment);
        assert!(answer.contains(expected), "{moment}, {expected}: {answer}");
    }
}

#[test]
fn a_chain_stays_whole_from_the_last_backup_before_the_oldest_moment() {
    let files: &[_] = &[(11, 20, 5), (21, 30, 10), (31, 40, 15)];
    for (backups, oldest, expected) in [
        (&[(0, 10), (8, 25)][..], 7, 0),
        (&[(0, 10), (8, 25)], 9, 1),
        // Nothing else has these revisions, whether etcd has stopped or has lost its data.
        (&[(0, 10)], 99, 0),
        (&[(0, 10), (20, 3)], 99, 0),
        (&[(0, 10), (20, 40)], 99, 3),
    ] {
        let catalog = store(backups, &[(0, files)]);
        assert_eq!(catalog.expired(&catalog.chains[0], at(oldest)).len(), expected, "{backups:?}");
    }
}

#[test]
fn only_files_of_the_same_finished_ten_minutes_without_a_gap_are_merged() {
    let files =
        [(1, 2, 1), (2, 2, 1), (3, 4, 2), (6, 7, 3), (8, 9, 4), (10, 11, 601), (12, 13, 602)];
    let catalog = store(&[(0, 0)], &[(0, &files)]);
    let groups = to_merge(&catalog.chains[0], at(700));
    let firsts: Vec<Vec<_>> =
        groups.iter().map(|it| it.iter().map(|it| it.first).collect()).collect();
    assert_eq!(firsts, [[1, 3], [6, 8]]);
}

#[test]
fn latest_is_refused_if_newer_segments_have_lost_their_backup() {
    let mut catalog = store(&[(0, 10), (60, 25)], &[(0, &[(11, 20, 5)]), (1, &[(26, 30, 65)])]);
    catalog.backups.remove(0);
    assert!(answer(&catalog, Moment::Latest).contains("without a usable backup"));
    assert!(!catalog.recorded("clusters/prod").is_whole());
    assert_eq!(answer(&catalog, Moment::Revision(20)), "10 to 20");
}

#[test]
fn a_clock_that_jumps_ahead_makes_no_segment_expire() {
    const HOUR: i64 = 60 * 60;
    let keep = Duration::from_hours(2);
    let expired = |catalog: &BackupCatalog, now| {
        catalog.expired(&catalog.chains[0], catalog.window_start(at(now), keep)).len()
    };
    let ten_minutes = |start: i64, revision: u64, count: u64| -> Vec<_> {
        (1..=count).map(|n| (revision + n, revision + n, start + 600 * n.cast_signed())).collect()
    };
    let old = ten_minutes(0, 10, 6);
    for jump in [3 * HOUR, 10_000 * HOUR] {
        let after_jump = |new: Files<'_>| store(&[(0, 10), (jump, 16)], &[(0, &old), (1, new)]);
        assert_eq!(expired(&after_jump(&ten_minutes(jump, 16, 1)), jump + 601), 0);
        // The old segments still expire, when the new ones fill the window.
        assert_eq!(expired(&after_jump(&ten_minutes(jump, 16, 13)), jump + 13 * 600 + 1), 6);
    }
}
