//! Checks whether hosted clusters may be upgraded, and prints the steps.
//!
//! ```text
//! cargo run -p hcp-examples --example preflight_upgrade -- [report] [VERSION IMAGE (FILE | cluster KUBECONFIG) [OPTION]...]
//! ```
//!
//! | option | purpose |
//! | --- | --- |
//! | `via VERSION IMAGE` | a release that the steps may use on the way. An upgrade over several minor versions needs one of each. |
//! | `accept RULE` | turns the refusals of a rule into warnings: `accept known-risk`. Rules of `HyperShift` cannot be accepted. |
//!
//! Without arguments, the example checks its own sample. FILE may be a directory, or `-`. Write one with:
//!
//! ```text
//! oc get hostedclusters,nodepools -A -o yaml --show-managed-fields > fleet.yaml
//! (echo ---; oc get configmap supported-versions -n hypershift -o yaml) >> fleet.yaml
//! (echo ---; oc get statefulsets -A --field-selector metadata.name=etcd -o yaml) >> fleet.yaml
//! ```
//!
//! Exit code: 0 if all upgrades are allowed, 1 if there are warnings, 2 if an upgrade is refused or an object cannot be read. With
//! `report`, the exit code is 0 after every complete check.

#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::error::Error;
use std::process::ExitCode;

use hcp_core::Severity;
use hcp_core::input::Input;
use hcp_core::upgrade::{Fleet, Release, UpgradePolicy};
use jiff::Timestamp;
use kube::Client;
use kube::config::{Config, KubeConfigOptions, Kubeconfig};

const SAMPLE: &str =
    concat!(include_str!("data/preflight.yaml"), include_str!("data/preflight_etcd.yaml"));
const USAGE: &str = "write VERSION IMAGE FILE, or VERSION IMAGE cluster KUBECONFIG; \
                     then, as often as needed, via VERSION IMAGE, and accept RULE";

#[tokio::main]
async fn main() -> ExitCode {
    let mut args = usage::arguments(include_str!("preflight_upgrade.rs"), |words| {
        matches!(words, [] | ["report"] | [_, _, _, ..])
    });
    let report = args.first().is_some_and(|word| word == "report");
    args.drain(..usize::from(report));
    match preflight(&args).await {
        Ok(worst) if report || worst < Some(Severity::Warning) => ExitCode::SUCCESS,
        Ok(Some(Severity::Warning)) => ExitCode::from(1),
        Ok(_) => ExitCode::from(2),
        Err(error) => {
            std::iter::successors(Some(&*error as &dyn Error), |&error| error.source())
                .for_each(|error| eprintln!("{error}"));
            ExitCode::from(2)
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "the program owns the clock")]
async fn preflight(args: &[String]) -> Result<Option<Severity>, Box<dyn Error>> {
    let args: Vec<_> = args.iter().map(String::as_str).collect();
    let (version, image, fleet, mut options) = match &*args {
        [] => {
            eprintln!("This run uses sample data. See --help.");
            let image = "quay.io/openshift-release-dev/ocp-release:4.17.12-x86_64";
            ("4.17.12", image, Fleet::from_yaml(SAMPLE)?, &["accept", "release-unchecked"][..])
        }
        [version, image, "cluster", kubeconfig, options @ ..] => {
            let (kubeconfig, defaults) =
                (Kubeconfig::read_from(kubeconfig)?, KubeConfigOptions::default());
            let config = Config::from_custom_kubeconfig(kubeconfig, &defaults).await?;
            (*version, *image, Fleet::read(&Client::try_from(config)?).await?, options)
        }
        [version, image, file, options @ ..] => {
            (*version, *image, Fleet::from_input(&Input::read([file])?)?, options)
        }
        _ => return Err(USAGE.into()),
    };
    let mut policy = UpgradePolicy::default();
    while !options.is_empty() {
        options = match options {
            ["via", version, image, rest @ ..] => {
                policy.via.push(Release::new(version, image)?);
                rest
            }
            ["accept", rule, rest @ ..] => {
                policy.accepted.insert((*rule).to_owned());
                rest
            }
            _ => return Err(USAGE.into()),
        };
    }
    let target = Release::new(version, image)?;
    let mut worst = None;
    for cluster in fleet.clusters() {
        let check = cluster.check_upgrade(&target, &policy, Timestamp::now());
        println!("{check}\n");
        worst = worst.max(check.worst());
    }
    Ok(worst)
}
