//! Checks that a log filter such as `hcp::runbooks=debug` matches every event of this crate.

use std::fs;
use std::path::PathBuf;

use regex::Regex;

/// The modules whose released target differs from their path. Log filters rely on these targets.
const MOVED: &[(&str, &str)] = &[
    ("src/runbooks/engine/driver", "hcp::runbooks::driver"),
    ("src/runbooks/engine/journal", "hcp::runbooks::journal"),
    ("src/runbooks/engine/step_loop", "hcp::runbooks::engine"),
    ("src/runbooks/tasks/move_cluster", "hcp::runbooks::move_cluster"),
    ("src/runbooks/tasks/whole_backup", "hcp::runbooks::whole_backup"),
];

#[test]
fn each_log_target_is_the_path_of_its_module_in_hcp() {
    let call = r"\b((trace|debug|info|warn|error)(_span)?!|event!|span!|tracing::instrument)\(\s*";
    let call = Regex::new(call).unwrap();
    let (mut paths, mut calls) = (vec![PathBuf::from("src")], 0);
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
        let Some(module) = path.to_str().unwrap().strip_suffix(".rs") else { continue };
        let target = match MOVED.iter().find(|(moved, _)| *moved == module) {
            Some((_, released)) => (*released).to_owned(),
            None => module.replacen("src", "hcp", 1).replace('/', "::"),
        };
        let source = fs::read_to_string(&path).unwrap();
        for arguments in call.split(&source).skip(1) {
            assert!(arguments.starts_with("target: LOG_TARGET"), "{module} logs without a target");
            assert!(source.contains(&format!("LOG_TARGET: &str = {target:?};")), "{target}");
            calls += 1;
        }
    }
    assert!(calls > 10, "found only {calls} calls");
}
