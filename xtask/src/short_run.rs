//! The tests of `cargo xtask test` without options. `--rest` runs exactly the other tests of CI.

use crate::error::{Error, Result};

/// The arguments with which cargo builds the programs of [`PROGRAMS`], and no others.
pub(crate) const TARGETS: [&str; 10] = [
    "--lib",
    "--bin=hcpctl",
    "--bin=xtask",
    "--test=allocations",
    "--test=dump",
    "--test=files",
    "--test=metrics_servers",
    "--test=model",
    "--test=pure",
    "--test=upgrade",
];

/// The programs of the short run. Each has the beginnings of the names of the tests that wait for
/// `--rest`, because they need Kubernetes or Prometheus, or are slow.
const PROGRAMS: &[(&str, &[&str])] = &[
    ("benches/src", &[]),
    ("hcp-core/src", &[]),
    ("hcp-core/tests/pure", &[]),
    ("hcp-etcd/src", &[]),
    ("hcp-etcd/tests/model", &[]),
    ("hcp-metrics/src", &[]),
    ("hcp-metrics/tests/allocations.rs", &[]),
    ("hcp-metrics/tests/pure", &[]),
    ("hcp-metrics/tests/servers", &["real_prometheus::", "schema::"]),
    ("hcp-nodepool/src", &[]),
    ("hcp-nodepool/tests/pure", &[]),
    (
        "hcp-runbooks/src",
        &[
            "runbooks::adapter::tests::effects_",
            "runbooks::journal::tests::a_run_survives_",
            "runbooks::model::scenarios::a_move_",
            "runbooks::model::scenarios::a_recovery_",
        ],
    ),
    ("hcp-testkit/src", &[]),
    ("hcp/src", &[]),
    ("hcp/tests/dump", &["collect::", "objects::"]),
    ("hcp/tests/upgrade", &["runs::"]),
    ("hcpctl/src", &[]),
    (
        "hcpctl/tests/files.rs",
        &[
            "checks::live::",
            "commands::commands_work_on_",
            "commands::metrics::a_real_prometheus_",
            "commands::metrics::a_set_is_derived_from_a_live_",
            "etcd::days::",
            "etcd::months::",
            "etcd::restores::all_hosts_",
            "etcd::stateful_set::",
            "self_signed::",
            "stores::damage::",
        ],
    ),
    ("xtask/src", &[]),
];

/// Splits the tests of a program into those of the short run, and the rest.
pub(crate) fn split<'a>(
    program: &str,
    tests: &'a [String],
) -> Result<(Vec<&'a String>, Vec<&'a String>)> {
    let Some((_, later)) = PROGRAMS.iter().find(|(name, _)| *name == program) else {
        return Ok((Vec::new(), tests.iter().collect()));
    };
    if let Some(stale) =
        later.iter().find(|start| !tests.iter().any(|test| test.starts_with(*start)))
    {
        return Err(mismatch(program, format!("has no test that starts with `{stale}`")));
    }
    Ok(tests.iter().partition(|test| !later.iter().any(|start| test.starts_with(start))))
}

/// Checks that [`TARGETS`] has built exactly [`PROGRAMS`]. A listed program that is not built would
/// run nowhere, because `--rest` skips its tests.
pub(crate) fn check_built(built: &[&str]) -> Result<()> {
    let listed: Vec<_> = PROGRAMS.iter().map(|(name, _)| *name).collect();
    let odd = listed.iter().chain(built).find(|name| listed.contains(name) != built.contains(name));
    odd.map_or(Ok(()), |name| {
        Err(mismatch(name, "is in only one of TARGETS and PROGRAMS".to_owned()))
    })
}

fn mismatch(program: &str, cause: String) -> Error {
    Error::new(program, cause, format!("correct {}", file!()))
}

#[cfg(test)]
mod tests {
    use super::{PROGRAMS, check_built, split};

    #[test]
    fn each_test_is_in_exactly_one_run() {
        let tests = ["rules::runs::a", "runs::b"].map(str::to_owned);
        let [pure, live] = tests.each_ref();
        assert_eq!(split("hcp/tests/upgrade", &tests).unwrap(), (vec![pure], vec![live]));
        assert_eq!(split("hcp/src", &tests).unwrap(), (vec![pure, live], vec![]));
        assert_eq!(split("new/tests/servers", &tests).unwrap(), (vec![], vec![pure, live]));
    }

    #[test]
    fn a_stale_table_is_noticed() {
        assert!(split("hcp/tests/upgrade", &["renamed::b".to_owned()]).is_err());
        let listed: Vec<_> = PROGRAMS.iter().map(|(name, _)| *name).collect();
        check_built(&listed).unwrap();
        assert!(check_built(&listed[1..]).is_err());
        assert!(check_built(&[&listed[..], &["new/src"]].concat()).is_err());
    }
}
