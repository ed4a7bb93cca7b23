//! The flags for the methods that messages of the libraries recommend.

use std::fmt;

/// The names in the messages of the libraries, and their flags.
const FLAGS: &[(&str, &str)] = &[
    ("leaving_silent_nodes", "--leave-silent-nodes"),
    ("skipping_trial", "--skip-trial"),
    ("Salvage", "`hcpctl backup salvage`"),
    ("plan_anew", "--anew"),
    ("with_ca", "--ca-file"),
    ("with_delivery", "--delivery"),
    ("Delivery::ApiServer", "--delivery api-server"),
    ("giving_up_destination", "--give-up-destination"),
    ("giving_up_source", "--give-up-source"),
    ("abandoning_undo", "--abandon-undo"),
    ("expecting_nodes", "--expect-nodes"),
    ("with_recipients", "--recipients-file"),
    ("with_identities", "--identity-file"),
    ("with_saved_keys", "--saved-key"),
    ("with_programs", "--programs"),
    ("ImportOptions::time", "--time"),
    ("ImportOptions::size_limit", "--size-limit"),
    ("accepted_risks", "--accept-risk"),
    ("UpgradePolicy::via", "--via"),
    ("show_secrets", "--show-secrets"),
    ("Dump::hosted", "--hosted-kubeconfig"),
];

/// Adds the flag for each method that a message names.
pub(crate) fn with_flags(message: impl fmt::Display) -> String {
    let message = message.to_string();
    let named = FLAGS.iter().filter(|(method, _)| message.contains(method));
    named.fold(message.trim_end().to_owned(), |text, (method, flag)| {
        format!("{text}\n  `{method}` is {flag} here")
    })
}
