//! Durations and schedules as text.

use std::time::Duration;

use hcp_etcd::backup::Schedule;
use serde::de::{Deserialize as _, Deserializer, Error as _};

const YEAR: u64 = 366 * 24 * 60 * 60;

pub(super) fn read<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    let help = "write a duration from a second to a year, such as 30s, 10m or 48h";
    parse(&String::deserialize(from)?).ok_or_else(|| D::Error::custom(help))
}

pub(super) fn read_some<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Duration>, D::Error> {
    read(from).map(Some)
}

pub(super) fn read_schedule<'de, D: Deserializer<'de>>(from: D) -> Result<Schedule, D::Error> {
    let schedule = match String::deserialize(from)?.split_once(' ') {
        Some(("every", period)) => {
            parse(period).filter(|period| period.as_secs() >= 60).map(Schedule::every)
        }
        // A parser of times would ignore an offset from UTC.
        Some(("daily", time)) if time.len() == "03:00".len() && time.contains(':') => {
            time.parse().ok().map(Schedule::daily)
        }
        _ => None,
    };
    schedule.ok_or_else(|| {
        D::Error::custom("write a schedule such as every 6h (at least 1m), or daily 03:00 (UTC)")
    })
}

pub(super) fn read_some_schedule<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Schedule>, D::Error> {
    read_schedule(from).map(Some)
}

fn parse(text: &str) -> Option<Duration> {
    let duration = hcp_core::parse_duration(text)?;
    (1..=YEAR).contains(&duration.as_secs()).then_some(duration)
}
