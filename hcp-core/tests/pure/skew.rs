//! The check of two versions.

use hcp_core::version::{Minor, SkewPolicy, check_skew};
use hcp_core::{Rule as _, Severity};
use proptest::prelude::*;

const TOO_OLD: &str = "refusal skew-nodes-too-old";
const AHEAD: &str = "refusal skew-nodes-ahead";
const AT_LIMIT: &str = "notice skew-at-limit";
const UNKNOWN: &str = "refusal skew-version-unknown";

fn found(control_plane: &str, nodes: &str) -> String {
    let findings = check_skew(control_plane, nodes).findings;
    let names = findings.iter().map(|found| format!("{} {}", found.severity, found.rule.id()));
    names.collect::<Vec<_>>().join(", ")
}

#[test]
fn versions_and_images_of_both_products_are_compared() {
    let release = |tag: &str| format!("quay.io/openshift-release-dev/ocp-release{tag}");
    for (control_plane, nodes, expected) in [
        ("4.17.3", "4.17.3", ""),
        ("4.17.3", "4.15.40", ""),
        ("4.17.3", "4.14.0", AT_LIMIT),
        ("4.17.3", "4.13.50", TOO_OLD),
        ("4.17.3", "4.18.0-rc.1", AHEAD),
        ("4.17.3", "4.17.4", "warning skew-patch-ahead"),
        ("4.17.0-rc.1", "v4.17.0", "warning skew-patch-ahead"),
        ("4.17", "4.17.4", ""),
        (" 4.17.3\n", "4.16.0-0.okd-2024-03-10-010116", ""),
        ("4.14.0", "4.11.9", TOO_OLD),
        ("5.0.1", "4.21.3", ""),
        ("5.1.0", "4.21.3", AT_LIMIT),
        ("5.1.0", "4.20.3", TOO_OLD),
        ("4.22.9", "5.0.0", AHEAD),
        ("4.23.1", "5.0.1", ""),
        ("5.4.0", "5.3.0", ""),
        ("v1.30.2-eks-1234", "v1.29.5+k3s1", ""),
        ("v1.30.2-eks-1234", "v1.30.4-eks-a737599", ""),
        ("1.30+", "v1.27.16-gke.1051000", AT_LIMIT),
        ("v1.30.2", "v1.26.15+rke2r1", TOO_OLD),
        ("v1.30.2", "v1.31.0-alpha.1", AHEAD),
        // The spellings of Debian's and SUSE's packages, IBM Cloud and ROSA.
        ("v1.30.1", "1.30.2-1.1", ""),
        ("v1.30.1", "1.26.2-1.1", TOO_OLD),
        ("v1.30.1", "1.30.2-150500.1.1", ""),
        ("v1.30.1", "1.30.5_1540", ""),
        ("v1.30.1", "4.17.3_openshift", ""),
        ("4.17.2", "4.17.3_1543_openshift", "warning skew-patch-ahead"),
        ("v1.30.1", "openshift-v4.17.3", ""),
        ("v1.30.1", "openshift-v4.18.0-candidate", AHEAD),
        ("v1.30.1", "registry.example/ocp/release:4.17", ""),
        // Kubelets before 1.25 may be only two versions behind.
        ("v1.27.0", "v1.24.0", TOO_OLD),
        ("v1.27.0", "v1.25.0", ""),
        ("v1.26.0", "v1.24.0", AT_LIMIT),
        ("4.17.3", "v1.30.4+f67aeb3", ""),
        ("4.17.3", "v1.26.9", TOO_OLD),
        ("4.17.3", "v1.31.0", AHEAD),
        ("v1.36.0", "5.0.0", ""),
        ("v1.36.0", "5.1.0", AHEAD),
        ("5.2.0", "v1.38.0", "refusal skew-kubernetes-unknown"),
        ("v1.14.0", "4.2.0", "refusal skew-kubernetes-unknown"),
        (&release(":4.17.3-multi"), &release(":4.15.9-x86_64"), ""),
        ("4.19.0-x86_64", "mirror.local:5000/ocp:4.15.9-x86_64", TOO_OLD),
        ("registry.k8s.io/kube-apiserver:v1.30.2", "rancher/k3s:v1.29.5-k3s1", ""),
        ("4.17.3", &release(":4.17.3-x86_64@sha256:0a"), "warning skew-tag-unverified"),
    ] {
        assert_eq!(found(control_plane, nodes), expected, "{control_plane} {nodes}");
    }
}

#[test]
fn what_names_no_version_is_refused_and_not_repeated() {
    for text in [
        "",
        "latest",
        "4",
        "1.x",
        "1.30.2.1",
        "1.29-1.31",
        "1.29.0-1.31",
        "1.29.0_1.31.2",
        "docker.io/mongo:4.4",
        "v1.30.2-eks v1.20.0",
        "1.99999",
        "3.11.0",
        "6.0.0",
        "v2.0.0",
        "sha256:0a1b",
        "quay.io/ocp/release@sha256:0a1b",
        "quay.io/ocp/release:latest",
        "mirror.local:5000/release",
        "docker.io/nginx:1.29.0",
        "user:secret@quay.io/ocp/release",
    ] {
        assert_eq!([found(text, "4.17.3"), found("4.17.3", text)], [UNKNOWN; 2], "{text}");
        assert!(!check_skew(text, text).to_string().contains("secret"));
    }
}

#[test]
fn a_remedy_names_a_version_of_the_nodes_own_product() {
    let lines = [("4.17.3", "v1.26.9"), ("v1.30.2", "4.18.1"), ("quay.io/ocp@sha256:0a", "4.17.3")]
        .map(|(control_plane, nodes)| check_skew(control_plane, nodes).to_string());
    assert_eq!(
        lines,
        [
            "refusal skew-nodes-too-old: the nodes (v1.26.9) are too old for a control plane of \
             4.17.3 with Kubernetes 1.30; bring the nodes to 1.27 or newer\n",
            "refusal skew-nodes-ahead: the nodes (4.18.1 with Kubernetes 1.31) are newer than the \
             control plane (v1.30.2); upgrade the control plane first, or use nodes of 4.17\n",
            "refusal skew-version-unknown: control plane: the skew was not checked, because the \
             image has no tag, and a digest does not show the version; if you specified the \
             version yourself, give one such as 4.17.3 or v1.30.2; otherwise check this \
             component's version by hand; `oc adm release info IMAGE` prints the version of a \
             release image\n",
        ]
    );
}

#[test]
fn every_spelling_gets_the_answer_of_the_policy() -> Result<(), Box<dyn std::error::Error>> {
    let first: Minor = "4.3".parse()?;
    let spellings = |minor: Minor| [format!("{minor}.0"), format!("v1.{}.0", minor.number() + 13)];
    for (ahead, behind) in (0..22).flat_map(|ahead| (0..22).map(move |behind| (ahead, behind))) {
        let cluster = first.plus(ahead);
        let pool = first.plus(behind);
        let most = if pool.number() < 12 { 2 } else { 3 };
        let expected = behind <= ahead && ahead - behind <= most;
        assert_eq!(SkewPolicy::Kubernetes.allows(cluster, pool), expected, "{cluster} {pool}");
        for control_plane in spellings(cluster) {
            for nodes in spellings(pool) {
                let report = check_skew(&control_plane, &nodes);
                assert_eq!(report.is_allowed(), expected, "{control_plane} {nodes}");
            }
        }
    }
    Ok(())
}

proptest! {
    #[test]
    fn nothing_is_allowed_beside_an_unknown_version(text in "[v145.0-9+:/@é-]{0,14}") {
        prop_assert_eq!(check_skew(&text, "latest").worst(), Some(Severity::Refusal));
        prop_assert!(!found(&text, &text).contains("skew-nodes"));
    }
}
