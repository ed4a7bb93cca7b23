//! Groups the objects that report the same message.

use std::collections::BTreeMap;

/// Groups items by their message, in the order of their first appearance. No group is empty.
///
/// Two messages also count as equal if they differ only in white space, or in UUIDs. A cloud adds
/// the id of the request to each error.
///
/// ```
/// let reports = [
///     ("a", "no quota, request 0f8fad5b-d9cb-469f-a165-70867728950e"),
///     ("b", "stopped"),
///     ("c", "no quota, request 7c9e6679-7425-40de-944b-e07fc1f90ae7"),
/// ];
/// let groups = hcp_core::facts::group_by_message(reports, |(_, message)| (*message).to_owned());
/// assert_eq!(groups, [vec![reports[0], reports[2]], vec![reports[1]]]);
/// ```
#[must_use]
pub fn group_by_message<T>(
    items: impl IntoIterator<Item = T>,
    message: impl Fn(&T) -> String,
) -> Vec<Vec<T>> {
    let mut groups: Vec<Vec<T>> = Vec::new();
    let mut positions = BTreeMap::new();
    for item in items {
        let position = *positions.entry(without_ids(&message(&item))).or_insert(groups.len());
        match groups.get_mut(position) {
            Some(group) => group.push(item),
            None => groups.push(vec![item]),
        }
    }
    groups
}

fn without_ids(message: &str) -> String {
    let parts =
        message.split_inclusive(|letter: char| !letter.is_ascii_hexdigit() && letter != '-');
    let is_uuid = |part: &str| part.len() >= 36 && part.matches('-').count() >= 4;
    parts.filter(|part| !is_uuid(part)).flat_map(str::split_whitespace).collect()
}
