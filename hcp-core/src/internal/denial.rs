//! The answers of admission to the dry run of a pod.

use crate::redact;

/// A pod that the API server would not create.
#[derive(Clone, Debug, PartialEq)]
pub struct Denial {
    /// The name of the Deployment or the StatefulSet.
    pub workload: String,
    pub answer: String,
    /// `false` if the controller of the workload may get another answer.
    pub is_proof: bool,
}

/// The identity with which a dry run was sent.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Asker {
    /// The controller that will create the pod.
    Controller,
    /// The caller. OpenShift's security context constraints change a pod according to its creator.
    Caller { has_constraints: bool },
}

/// The words of the admission plugins that treat all users alike.
const IMPARTIAL: [&str; 7] = [
    "failed quota:",
    " usage per Container ",
    " usage per Pod ",
    " limit to request ratio ",
    "no PriorityClass with name",
    "error looking up service account",
    "because it is being terminated",
];

impl Denial {
    /// Reads an error of the API server. Returns `None` if the error comes after all other admission.
    pub fn of(workload: &str, asker: Asker, code: u16, answer: &str) -> Option<Self> {
        let says = |words: &str| answer.contains(words);
        let is_of_webhook = says("admission webhook") || says("failed calling webhook");
        // The old pods still have their names and their share of the quota.
        if !is_of_webhook
            && (code == 409 || says("exceeded quota:") || says("status unknown for quota"))
        {
            return None;
        }
        let is_verdict =
            (is_of_webhook || matches!(code, 400 | 403 | 422)) && !says(" is forbidden: User ");
        let is_proof = is_verdict
            && match asker {
                Asker::Controller => true,
                Asker::Caller { has_constraints } => {
                    IMPARTIAL.into_iter().any(says)
                        || (says("violates PodSecurity") && !has_constraints)
                }
            };
        Some(Self { workload: workload.to_owned(), answer: one_line(answer), is_proof })
    }
}

/// Returns the words of another program as one line of limited length, without secrets.
pub fn one_line(text: &str) -> String {
    let line = redact::text(text).split_whitespace().collect::<Vec<_>>().join(" ");
    let end = if line.chars().nth(800).is_some() { "…" } else { "" };
    let mut printable = String::new();
    for char in line.chars().take(800) {
        // The two ranges change the direction of writing.
        if char.is_control() || matches!(char, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            printable.extend(char.escape_default());
        } else {
            printable.push(char);
        }
    }
    printable + end
}

#[cfg(test)]
mod tests {
    use super::{Asker, Denial};

    #[test]
    fn only_an_answer_that_the_controller_would_get_is_a_proof() {
        let [plain, openshift] =
            [false, true].map(|has_constraints| Asker::Caller { has_constraints });
        for (code, answer, expected) in [
            (409, "pods \"etcd-0\" already exists", [None; 3]),
            (403, "exceeded quota: small, requested: pods=1", [None; 3]),
            (403, "failed quota: small: must specify limits.cpu", [Some(true); 3]),
            (403, "violates PodSecurity \"restricted:latest\"", [true, true, false].map(Some)),
            (400, "admission webhook \"a.b\" denied the request", [true, false, false].map(Some)),
            (500, "failed calling webhook \"a.b\"", [true, false, false].map(Some)),
            (403, "pods is forbidden: User \"a\" cannot create", [Some(false); 3]),
            (504, "timeout", [Some(false); 3]),
        ] {
            let found = [Asker::Controller, plain, openshift]
                .map(|asker| Denial::of("etcd", asker, code, answer).map(|denial| denial.is_proof));
            assert_eq!(found, expected, "{answer}");
        }
    }
}
