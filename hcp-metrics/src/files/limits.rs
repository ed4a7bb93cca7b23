//! Reads the limits of a job.

use hcp_core::input::Document;

use crate::job::{LimitAmounts, ScrapeLimit};

/// The units of `body_size_limit`. Each is 1,024 times the unit before, whether it has an `i` or not.
const UNITS: [&str; 7] = ["", "K", "M", "G", "T", "P", "E"];

/// Returns the limits in these maps, and the places of the values that are not numbers. The first map with a limit wins.
pub(super) fn read(maps: &[Document]) -> (LimitAmounts, Vec<Document>) {
    let mut limits = LimitAmounts::default();
    let mut unread = Vec::new();
    for limit in ScrapeLimit::ALL {
        let values = maps.iter().flat_map(|map| limit.keys().map(|key| map.get(key))).flatten();
        for value in values.filter(|value| !value.is_null()) {
            match value.text().and_then(amount) {
                Some(0) => continue,
                Some(amount) => limits.need(limit, amount),
                None => unread.push(value),
            }
            break;
        }
    }
    (limits, unread)
}

/// Parses a number, or a size such as `10MB` or `1.5GiB`.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
fn amount(text: &str) -> Option<u64> {
    let number = text.trim_end_matches(char::is_alphabetic);
    let unit = text[number.len()..].trim_end_matches(['B', 'i']);
    let power = (0..).zip(UNITS).find(|(_, known)| *known == unit)?.0;
    if text.is_empty() {
        return Some(0);
    }
    let number: f64 = number.replace('_', "").parse().ok().filter(|number| *number >= 0.0)?;
    Some((number * 1024_f64.powi(power)) as u64)
}
