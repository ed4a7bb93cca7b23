//! The names in an exposition, as lines of a frozen list.

/// Returns `NAME TYPE` for each family, `NAME` for each sample, and `NAME{LABEL}` for each of its
/// labels. So a later version may add a label.
pub(crate) fn names_in(exposition: &str) -> Vec<String> {
    let mut names = Vec::new();
    for line in exposition.lines() {
        names.extend(line.strip_prefix("# TYPE ").map(str::to_owned));
        if !line.starts_with("hcp_") {
            continue;
        }
        let (name, rest) = line.split_once(['{', ' ']).unwrap();
        names.push(name.to_owned());
        for (label, _) in rest.split("\",").filter_map(|pair| pair.split_once("=\"")) {
            names.push(format!("{name}{{{label}}}"));
        }
    }
    names
}
