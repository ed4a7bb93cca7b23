//! Values for `spec.pausedUntil`.

use std::fmt;
use std::str::FromStr;

use jiff::Timestamp;

use super::upstream::{self, UpstreamMeaning};

/// A value for `spec.pausedUntil` that every version of `HyperShift` understands.
///
/// `HyperShift` silently ignores a value that it does not understand. `Display` writes `true`, or a time in UTC.
///
/// ```
/// use hcp_core::pause::PausedUntil;
///
/// let until: PausedUntil = "2026-12-01T10:00:00+01:00".parse()?;
/// assert_eq!(until.to_string(), "2026-12-01T09:00:00Z");
/// let error = "2026-12-01T10:00:00".parse::<PausedUntil>().unwrap_err();
/// assert_eq!(
///     error.to_string(),
///     "pausedUntil \"2026-12-01T10:00:00\" has no time zone; append Z, or an offset like +01:00"
/// );
/// # Ok::<(), hcp_core::pause::PausedUntilError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum PausedUntil {
    /// The pause has no end.
    Indefinite,
    /// The pause ends at this time.
    Until(Timestamp),
}

/// A text that is not a reliable value for `pausedUntil`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("pausedUntil {text:?} {problem}; {remedy}")]
#[non_exhaustive]
pub struct PausedUntilError {
    /// The text, without what follows after 64 characters.
    pub text: String,
    /// The problem, as in `has no time zone`.
    pub problem: &'static str,
    /// An instruction for the user.
    pub remedy: &'static str,
}

impl PausedUntilError {
    fn new(text: &str, meaning: UpstreamMeaning) -> Self {
        const EXAMPLE: &str = "write true, or a time like 2026-12-01T09:00:00Z";
        let is_time =
            |text: &str| matches!(upstream::parse(text).meaning, UpstreamMeaning::Until(_));
        let (problem, remedy) = match meaning {
            UpstreamMeaning::Active => ("does not pause", "remove the field, or write true"),
            UpstreamMeaning::Paused => ("is refused by HyperShift 4.18 and later", "write true"),
            UpstreamMeaning::Until(end) if end.timestamp().is_none() => {
                ("is too far in the future", "write true")
            }
            UpstreamMeaning::Invalid if text.starts_with('$') => {
                ("is a shell variable", "use double quotes in the shell command")
            }
            UpstreamMeaning::Invalid if is_time(&format!("{text}Z")) => {
                ("has no time zone", "append Z, or an offset like +01:00")
            }
            _ => ("is neither true nor a valid time", EXAMPLE),
        };
        Self { text: text.chars().take(64).collect(), problem, remedy }
    }
}

impl FromStr for PausedUntil {
    type Err = PausedUntilError;

    fn from_str(text: &str) -> Result<Self, PausedUntilError> {
        let reading = upstream::parse(text);
        match reading.meaning {
            UpstreamMeaning::Paused if reading.admitted => Some(Self::Indefinite),
            UpstreamMeaning::Until(end) if reading.admitted && is_rfc_3339(text) => {
                end.timestamp().map(Self::Until)
            }
            _ => None,
        }
        .ok_or_else(|| PausedUntilError::new(text, reading.meaning))
    }
}

/// Returns `false` for times that only Go reads: with a comma, or with an offset of 24 hours or 60 minutes.
fn is_rfc_3339(text: &str) -> bool {
    let zone = text.get(text.len().saturating_sub(5)..).unwrap_or_default();
    !text.contains(',')
        && (text.ends_with('Z') || !(zone.starts_with("24") || zone.ends_with("60")))
}

impl PausedUntil {
    /// Returns the end of the pause.
    #[must_use]
    pub const fn end(self) -> Option<Timestamp> {
        match self {
            Self::Indefinite => None,
            Self::Until(end) => Some(end),
        }
    }
}

impl fmt::Display for PausedUntil {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const YEAR_0: i64 = -62_167_219_200;
        match self {
            Self::Indefinite => f.pad("true"),
            // The CRD has no negative years.
            Self::Until(end) if end.as_second() < YEAR_0 => f.pad("0000-01-01T00:00:00Z"),
            Self::Until(end) => f.pad(&end.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reliable_values_are_written_in_utc() {
        for (text, canonical) in [
            ("true", "true"),
            ("True", "true"),
            ("2026-12-01T09:00:00Z", "2026-12-01T09:00:00Z"),
            ("2026-12-01T09:00:00.250+01:00", "2026-12-01T08:00:00.25Z"),
            ("0000-01-01T00:00:00Z", "0000-01-01T00:00:00Z"),
        ] {
            let until: PausedUntil = text.parse().unwrap();
            assert_eq!(until.to_string(), canonical);
            assert_eq!(canonical.parse::<PausedUntil>().unwrap(), until);
        }
        assert_eq!(PausedUntil::Until(Timestamp::MIN).to_string(), "0000-01-01T00:00:00Z");
    }

    #[test]
    fn other_values_get_a_reason() {
        for (text, problem) in [
            ("", "is neither true nor a valid time"),
            ("${PAUSED_UNTIL}", "is a shell variable"),
            ("false", "does not pause"),
            ("0", "does not pause"),
            ("t", "is refused by HyperShift 4.18 and later"),
            ("2024-03-03T03:28:48", "has no time zone"),
            ("2024-03-03t03:28:48z", "is neither true nor a valid time"),
            ("2024-03-03T3:28:48Z", "is neither true nor a valid time"),
            ("2024-03-03T03:28:48,5Z", "is neither true nor a valid time"),
            ("2024-03-03T03:28:48+24:00", "is neither true nor a valid time"),
            ("2024-03-03T03:28:48+01:60", "is neither true nor a valid time"),
            ("2024-03-03T03:28:48.00000000000000000Z", "is neither true nor a valid time"),
            ("9999-12-31T23:59:59Z", "is too far in the future"),
            ("2024-06-30T23:59:60Z", "is neither true nor a valid time"),
            ("badValue", "is neither true nor a valid time"),
        ] {
            assert_eq!(text.parse::<PausedUntil>().unwrap_err().problem, problem, "{text}");
        }
        let long = "x".repeat(10_000).parse::<PausedUntil>().unwrap_err();
        assert!(long.to_string().len() < 250);
    }
}
