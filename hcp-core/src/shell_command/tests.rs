use std::path::Path;
use std::process::Command;

use proptest::prelude::*;

use super::{OtherCluster, ShellCommand};

const LETTERS: &str = r#"-a=~*$`'"\ ;&|<>(){}#!é"#;

fn on_prod(message: &str) -> String {
    let file = Path::new("/my files/config");
    ShellCommand::replace_in(message, |command| command.on_cluster(Some(file), Some("prod")))
        .into_owned()
}

#[test]
fn each_of_our_commands_gets_the_cluster() {
    let flags = "--kubeconfig '/my files/config' --context prod";
    for (message, expected) in [
        ("kubectl uncordon a", "kubectl FLAGS uncordon a"),
        (
            "cordoned\n    oc patch a -p '{\"a\": 1}'\n",
            "cordoned\n    oc FLAGS patch a -p '{\"a\": 1}'\n",
        ),
        ("    kubectl uncordon a; try again", "    kubectl FLAGS uncordon a; try again"),
        ("next, if so: or not: hcpctl dump a/b", "next, if so: or not: hcpctl dump a/b FLAGS"),
        (
            "run `hcpctl doctor`, or `hcpctl status`.",
            "run `hcpctl doctor FLAGS`, or `hcpctl status FLAGS`.",
        ),
        ("`hcpctl unpause --owner 'a`b'`", "`hcpctl unpause --owner 'a`b' FLAGS`"),
    ] {
        assert_eq!(on_prod(message), expected.replace("FLAGS", flags));
        assert_eq!(on_prod(&on_prod(message)), on_prod(message));
    }
}

#[test]
fn other_text_stays() {
    for message in [
        "  | kubectl delete namespace a",
        "Degraded is True: kubectl delete namespace a",
        "the operator says: run `oc adm upgrade`",
        "kubectl (1.29) is too old; update kubectl",
        "`hcpctl status | jq`, `hcpctl 'open",
        "  next: kubectl --kubeconfig <FILE of the hosted cluster> get nodes",
    ] {
        assert_eq!(on_prod(message), message);
    }
}

#[test]
fn a_command_for_another_cluster_never_gets_the_callers_context() {
    let plain = ShellCommand::kubectl("a").words("delete pod b");
    let remote = plain.clone().on_other_cluster(OtherCluster::Destination);
    assert_eq!(
        remote.clone().on_cluster(None, Some("old")).to_string(),
        "kubectl --context <CONTEXT of the destination> -n a delete pod b"
    );
    assert_eq!(remote.without_placeholder(OtherCluster::Hub), None);
    assert_eq!(remote.without_placeholder(OtherCluster::Destination), Some(plain));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_shell_and_a_host_read_the_words_that_were_given(
        words in prop::collection::vec(prop::collection::vec(prop::sample::select(LETTERS.chars().collect::<Vec<_>>()), 0..6).prop_map(String::from_iter), 1..5),
    ) {
        let command = words.iter().fold(ShellCommand::new("oc"), ShellCommand::arg);
        let script = format!("oc() {{ printf '%s\\n' \"$@\"; }}; {command}");
        let printed = Command::new("/bin/sh").args(["-c", &script]).output().unwrap().stdout;
        prop_assert_eq!(String::from_utf8(printed).unwrap(), words.join("\n") + "\n");

        let mut found = Vec::new();
        ShellCommand::replace_in(&format!("  next: {command}"), |read| {
            found.push(read.clone());
            read
        });
        prop_assert_eq!(found, [command]);
    }
}
