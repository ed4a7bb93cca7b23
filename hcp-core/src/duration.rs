//! Durations as people write them in flags, files and custom resources.

use std::time::Duration;

use jiff::{SignedDuration, Span, SpanRelativeTo};

/// Parses a duration such as `90s`, `1h30m` or `2d`. A day has 24 hours.
///
/// Returns `None` for a negative duration, and for months and years, whose length varies. The
/// caller checks its own limits.
#[must_use]
pub fn parse_duration(text: &str) -> Option<Duration> {
    let with_days =
        || text.parse::<Span>().ok()?.to_duration(SpanRelativeTo::days_are_24_hours()).ok();
    text.parse::<SignedDuration>().ok().or_else(with_days)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    #[test]
    fn units_up_to_weeks_are_read() {
        for (text, seconds) in [
            ("90s", Some(90)),
            ("1h 30m", Some(5_400)),
            ("PT48H", Some(172_800)),
            ("2d", Some(172_800)),
            ("1w1h", Some(608_400)),
            ("1mo", None),
            ("-2d", None),
            ("5", None),
            ("", None),
        ] {
            assert_eq!(super::parse_duration(text).map(|time| time.as_secs()), seconds, "{text}");
        }
    }
}
