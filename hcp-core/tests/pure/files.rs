//! The checks of upgrades and of OAuth, from files to results.

#![expect(clippy::unwrap_used, reason = "tests")]

use hcp_core::input::Input;
use hcp_core::oauth::{OAuthDocument, check_input};
use hcp_core::upgrade::Fleet;

const CLUSTER: &str = "\
apiVersion: hypershift.openshift.io/v1beta1
kind: HostedCluster
metadata: {name: lab, namespace: clusters, annotations: {hash: 7e310452}}
spec:
  release: {image: r}
  platform: {type: None}
  pullSecret: {name: pull}
  services: []
";
const OAUTH: &str =
    "{identityProviders: [{name: sso, type: HTPasswd, htpasswd: {fileData: {name: s}}}]}";

fn file(rest: &str) -> Input {
    Input::from_bytes("f", format!("{CLUSTER}{rest}")).unwrap()
}

#[test]
fn the_oauth_check_says_only_what_the_input_shows() {
    let valid = format!("  configuration: {{oauth: {OAUTH}}}\n");
    let other = "---\nkind: Secret\n---\n{kind: ";
    let status = "status: {oauthCallbackURLTemplate: 'https://lab/[identity-provider-name]'}";
    for (rest, is_allowed, expected) in [
        ("", true, "kubeadmin is the only user"),
        (&valid, true, "redirect URL of sso: unknown"),
        (&valid, true, "not checked: Secrets"),
        (&format!("{valid}{status}"), true, "redirect URL of sso: https://lab/sso"),
        (
            "  configuration: {authentication: {type: OIDC}}",
            true,
            "no OAuth server and no kubeadmin",
        ),
        (
            &format!("  oauth: {OAUTH}"),
            false,
            "f, line 9, column 3: spec.oauth: the API server drops",
        ),
        (&format!("  configuration: {OAUTH}"), false, "spec.configuration.identityProviders: "),
        (&valid.replace("oauth", "oAuth"), false, "spec.configuration.oAuth: "),
        (&valid.replace("{name: s}", "hunter2"), false, "htpasswd.fileData: invalid type"),
        (&format!("{valid}---\nkind: Secret"), false, "fileData.name (f, line 9)"),
        (&format!("{valid}---\nkind: ConfigMap"), true, "\"s\" is not checked"),
        (&format!("{valid}{other}SealedSecret, metadata: {{name: s}}}}"), true, "is not checked"),
        (&format!("{valid}{other}SealedSecret, metadata: {{name: t}}}}"), false, "does not exist"),
        (
            &format!("{valid}{other}ExternalSecret, spec: {{target: {{name: s}}}}}}"),
            true,
            "is not checked",
        ),
        (&format!("{valid}---\nstringData:\n  a: hunter2\n b: c"), false, "f, line 13, column 2: "),
        (&format!("{valid}---\n["), false, "kubeadmin is removed"),
    ] {
        let checks = check_input(&file(rest), None).unwrap();
        let errors = checks.unreadable.iter().map(ToString::to_string);
        let said: String = checks.objects.iter().map(ToString::to_string).chain(errors).collect();
        assert!(said.contains(expected) && checks.is_allowed() == is_allowed, "{rest}\n{said}");
        let documents = OAuthDocument::list_from_yaml(&format!("{CLUSTER}{rest}"));
        let shown = format!("{checks:?} {documents:?} {}", serde_json::json!(checks));
        assert!(!shown.contains("hunter2"), "{shown}");
    }
    for nothing in ["", "kind: Secret", "{kind: List, items: []}"] {
        assert!(check_input(&Input::from_text(nothing), None).is_err(), "{nothing}");
    }
}

#[test]
fn the_oauth_check_reads_a_list_of_more_than_250_000_values() {
    let item = format!("- {{kind: HostedCluster, status: [{}]}}\n", "a,".repeat(630));
    let list = Input::from_text(&format!("kind: List\nitems:\n{}", item.repeat(400)));
    assert_eq!(check_input(&list, None).unwrap().objects.len(), 400);
}

#[test]
fn a_fleet_ignores_other_kinds_and_names_the_line_of_a_mistake() {
    let others = "---\n{apiVersion: hypershift.openshift.io/v1beta1, kind: AWSEndpointService}\n\
                  ---\n{apiVersion: v1, kind: Service, spec: {a: 1, a: 2}}\n\
                  ---\n{apiVersion: v1, kind: ConfigMap, data: {a: 1}}";
    assert_eq!(Fleet::from_input(&file(others)).unwrap().unreadable, []);
    for (rest, place, words) in [
        ("  fips: hunter2", "f, line 9: ", "spec.fips: invalid type: string, expected"),
        ("  services: []", "f, line 9: ", "HostedCluster clusters/lab: spec.services"),
        (CLUSTER, "f, line 9, column 1: ", "put a line with ---"),
        ("---\na: b\n c: d", "f, line 11, ", "not allowed"),
        (&format!("---\n{}", CLUSTER.replace("Hosted", "Hoted")), "f, line 11: ", "unknown-kind"),
    ] {
        let errors = Fleet::from_input(&file(rest))
            .map_or_else(|error| error.unreadable, |fleet| fleet.unreadable);
        let said = errors[0].to_string();
        assert!(said.starts_with(place) && said.contains(words), "{said}");
    }
}

#[test]
fn a_pool_without_a_namespace_is_not_overlooked() {
    for (namespace, unreadable) in [("", 1), ("namespace: clusters", 0), ("namespace: other", 0)] {
        let pool = format!(
            "---\n{{apiVersion: hypershift.openshift.io/v1beta1, kind: NodePool, metadata: {{name: blue, {namespace}}}, spec: \
             {{clusterName: lab, management: {{upgradeType: Replace}}, platform: {{type: None}}, release: {{image: r}}}}}}"
        );
        assert_eq!(Fleet::from_input(&file(&pool)).unwrap().unreadable.len(), unreadable, "{pool}");
    }
}

#[cfg(unix)]
#[test]
fn a_directory_includes_rule_files_and_linked_directories_once() {
    let [named, linked] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    std::fs::write(linked.path().join("etcd.rules"), "groups: []").unwrap();
    std::fs::write(linked.path().join("audit.rules"), "-w /etc/passwd").unwrap();
    for (from, to) in [(&named, &linked), (&linked, &named)] {
        std::os::unix::fs::symlink(to, from.path().join("link")).unwrap();
    }
    assert!(Input::read([&named]).unwrap().single().unwrap().get("groups").is_some());
}
