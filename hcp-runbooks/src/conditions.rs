//! The conditions in the status of a long procedure.

use hcp_core::jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

/// The longest message that Kubernetes allows in a condition, in bytes.
const MAX_MESSAGE: usize = 32_768;

/// The one condition that is true.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    Complete,
    Progressing,
    Failed,
}

/// Returns the conditions `Complete`, `Progressing` and `Failed`. `id` is in kebab case.
///
/// A condition keeps its time from `previous` while its status stays. Otherwise, each turn would
/// change the custom resource, and each change would start another turn.
pub(crate) fn of(
    standing: Standing,
    id: &str,
    message: &str,
    previous: &[Condition],
    now: Timestamp,
) -> Vec<Condition> {
    // The API server drops fractions of a second.
    let now = Timestamp::from_second(now.as_second()).unwrap_or(now);
    let end = (0..=MAX_MESSAGE).rev().find(|end| message.is_char_boundary(*end)).unwrap_or(0);
    let types = [
        (Standing::Complete, "Complete"),
        (Standing::Progressing, "Progressing"),
        (Standing::Failed, "Failed"),
    ];
    let condition = |(own, type_): (Standing, &str)| {
        let status = if own == standing { "True" } else { "False" };
        let unchanged = previous.iter().find(|old| old.type_ == type_ && old.status == status);
        Condition {
            type_: type_.to_owned(),
            status: status.to_owned(),
            reason: camel_case(id),
            message: if own == standing { message[..end].to_owned() } else { String::new() },
            last_transition_time: unchanged
                .map_or(Time(now), |old| old.last_transition_time.clone()),
            observed_generation: None,
        }
    };
    types.map(condition).into()
}

fn camel_case(id: &str) -> String {
    let capitalised = id.split('-').flat_map(|word| {
        let mut letters = word.chars();
        letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters)
    });
    capitalised.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_changes_only_with_its_status() {
        let at = |second| Timestamp::new(second, 5).unwrap();
        let first = of(Standing::Progressing, "pods-must-end", "a", &[], at(10));
        assert_eq!(of(Standing::Progressing, "pods-must-end", "a", &first, at(20)), first);
        assert_eq!((&*first[1].reason, &*first[1].message), ("PodsMustEnd", "a"));
        let last = of(Standing::Complete, "done", &"ä".repeat(MAX_MESSAGE), &first, at(30));
        let times: Vec<_> = last.iter().map(|c| c.last_transition_time.0.as_second()).collect();
        assert_eq!(times, [30, 30, 10]);
        assert_eq!(last[0].message.len(), MAX_MESSAGE);
    }
}
