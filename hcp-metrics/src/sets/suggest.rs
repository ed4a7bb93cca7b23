//! Suggestions for misspelt names.

/// Returns a hint such as `did you mean etcd?`, or the list of all known names if none is similar.
pub(super) fn suggest(written: &str, known: impl IntoIterator<Item = &'static str>) -> String {
    let known: Vec<_> = known.into_iter().collect();
    did_you_mean(written, &known).map_or_else(
        || format!("use one of {}", known.join(", ")),
        |name| format!("did you mean {name}?"),
    )
}

/// Returns the most similar name. It may differ in case, `_`, `-` and two other letters.
fn did_you_mean<'a>(written: &str, known: &[&'a str]) -> Option<&'a str> {
    let plain = |name: &str| name.to_ascii_lowercase().replace(['_', '-'], "");
    let written = plain(written);
    known
        .iter()
        .map(|name| (strsim::levenshtein(&written, &plain(name)), *name))
        .filter(|(distance, name)| *distance <= 2 && *distance < name.len())
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_names_are_suggested_and_far_ones_are_not() {
        let known = ["etcd", "kubeAPIServer", "cvo", "olm"];
        for (written, meant) in [
            ("kubeApiServer", Some("kubeAPIServer")),
            ("kube-apiserver", Some("kubeAPIServer")),
            ("kubeAPISever", Some("kubeAPIServer")),
            ("ectd", Some("etcd")),
            ("ETCD", Some("etcd")),
            ("konnectivity", None),
            ("", None),
        ] {
            assert_eq!(did_you_mean(written, &known), meant, "{written}");
        }
    }
}
