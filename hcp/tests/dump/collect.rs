//! Dumps a hosted cluster from a real kube-apiserver. There is no kubelet, so the client of the test returns the logs.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use hcp::dump::{Dump, DumpError, Report};
use hcp_testkit::played::sample;
use hcp_testkit::{Harm, KubeEnv, KubeFault, faulty_client};
use http::{Request, Response};
use kube::Client;
use kube::client::Body;
use tower::{BoxError, service_fn};

/// The hosted cluster `clusters/prod`, with problems.
const SAMPLE: &str = include_str!("../../../examples/data/dump.yaml");
const LOG: &str =
    "2026-02-01T10:50:31Z cannot log in to etcd with password=planted-6 or planted-4\n";

/// Returns a client that gets logs as from a kubelet, and the id of the sample as from OpenShift.
fn with_logs(client: &Client, end: &'static str) -> Client {
    let server = client.clone();
    let service = service_fn(move |request: Request<Body>| {
        let server = server.clone();
        async move {
            if request.uri().path().ends_with("/log") {
                let query = request.uri().query().unwrap_or_default();
                let first = if query.contains("previous=true") {
                    "the end\n"
                } else {
                    "a start, tenants-secret\n"
                };
                return Ok(Response::new(Body::from(format!("{first}{end}").into_bytes())));
            }
            if request.uri().path().ends_with("/clusterversions/version") {
                let version =
                    br#"{ "spec": { "clusterID": "6f1c5a1e-8d0b-4c57-9a41-2f3e7b9d0c64" } }"#;
                return Ok(Response::new(Body::from(version.to_vec())));
            }
            server.send(request).await.map_err(BoxError::from)
        }
    });
    Client::new(service, client.default_namespace())
}

/// Returns the content of all files by their path.
fn files(root: &Path) -> BTreeMap<String, String> {
    let mut files = BTreeMap::new();
    let mut directories = vec![root.to_owned()];
    while let Some(directory) = directories.pop() {
        assert_eq!(fs::metadata(&directory).unwrap().permissions().mode() & 0o777, 0o700);
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                directories.push(path);
                continue;
            }
            assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
            let name = path.strip_prefix(root).unwrap().to_str().unwrap().to_owned();
            files.insert(name, fs::read_to_string(&path).unwrap());
        }
    }
    files
}

async fn dump(dump: Dump) -> (Report, BTreeMap<String, String>) {
    let directory = tempfile::tempdir().unwrap();
    let report = dump.write_to(directory.path().join("dump")).await.unwrap();
    let files = files(&report.directory);
    (report, files)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dump_has_everything_of_one_cluster_and_no_secrets() {
    let env = KubeEnv::builder().start().await.unwrap();
    let with_tab = SAMPLE.replace(
        "status:\n  phase: Running\n",
        "status:\n  phase: Running\n  message: \"\\tat main\\nexit\"\n",
    );
    sample::create(&env, &with_tab).await.unwrap();
    let other = SAMPLE.split("---").take(2).collect::<Vec<_>>().join("---");
    let other = other
        .replace("name: prod", "name: other")
        .replace("clusterName: prod", "clusterName: other");
    sample::create(&env, &other).await.unwrap();
    let client = with_logs(&env.client(), LOG);

    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path().join("dump");
    let mut dump = Dump::new(client.clone(), "clusters/prod").hosted(client);
    // The same server plays the hosted cluster.
    dump.namespaces = ["clusters", "clusters-prod", "default"].map(str::to_owned).into();
    let report = dump.write_to(&directory).await.unwrap();
    let files = files(&directory);
    assert!(report.gaps.is_empty(), "{report}");
    assert_eq!(report.files + 1, files.len());

    let pods = directory.join("namespaces/clusters-prod/core/pods.yaml");
    let read = ["label", "--local", "a=b", "--output=jsonpath={.status.message}", "--filename"];
    let read = env.kubectl().args(read).arg(pods).output().unwrap();
    assert!(read.stdout.starts_with(b"\tat main\nexit"), "{read:?}");

    let management: Vec<_> = files.keys().filter(|name| name.starts_with("namespaces/")).collect();
    assert_eq!(
        management,
        [
            "namespaces/clusters-prod/clusters-prod.yaml",
            "namespaces/clusters-prod/core/configmaps.yaml",
            "namespaces/clusters-prod/core/events.yaml",
            "namespaces/clusters-prod/core/pods.yaml",
            "namespaces/clusters-prod/core/secrets.yaml",
            "namespaces/clusters-prod/pods/etcd-0/etcd-0.yaml",
            "namespaces/clusters-prod/pods/etcd-0/etcd/etcd/logs/current.log",
            "namespaces/clusters-prod/pods/etcd-0/etcd/etcd/logs/previous.log",
            "namespaces/clusters-prod/pods/kube-apiserver-7d9c/kube-apiserver-7d9c.yaml",
            "namespaces/clusters-prod/pods/kube-apiserver-7d9c/kube-apiserver/kube-apiserver/logs/current.log",
            "namespaces/clusters-prod/pods/kube-apiserver-7d9c/kube-apiserver/kube-apiserver/logs/previous.log",
            "namespaces/clusters/core/configmaps.yaml",
            "namespaces/clusters/hypershift.openshift.io/hostedclusters.yaml",
            "namespaces/clusters/hypershift.openshift.io/nodepools.yaml",
        ]
    );
    let log = &files["namespaces/clusters-prod/pods/etcd-0/etcd/etcd/logs/previous.log"];
    assert_eq!(
        *log,
        format!(
            "the end\n{}",
            LOG.replace("planted-6", "<redacted>").replace("planted-4", "<redacted>")
        )
    );
    assert!(files.contains_key("cluster-scoped-resources/apiextensions.k8s.io/customresourcedefinitions/nodepools.hypershift.openshift.io.yaml"));
    assert!(!files.keys().any(|name| name.starts_with("cluster-scoped-resources/rbac")));
    assert!(files.contains_key("hostedcluster-prod/cluster-scoped-resources/rbac.authorization.k8s.io/clusterroles/cluster-admin.yaml"));
    assert!(files.contains_key("hostedcluster-prod/namespaces/default/core/services.yaml"));

    for (name, content) in &files {
        assert!(!content.contains("planted"), "{name}: {content}");
        assert!(!content.contains("cGxhbnRlZ"), "{name}: {content}");
        assert!(
            name.starts_with("hostedcluster-") || !content.contains("name: other"),
            "{name}: {content}"
        );
    }
    let index = &files["index.html"];
    for problem in ["EtcdWaitingForQuorum", "OOMKilled", "CrashLoopBackOff", "BackOff ×112"] {
        assert!(index.contains(problem), "{index}");
    }
    // The YAML parser of Kubernetes reads the lists, too.
    let pods = directory.join("namespaces/clusters-prod/core/pods.yaml");
    let mut kubectl = env.kubectl();
    kubectl.args(["create", "--dry-run=client", "--output=name", "--filename"]).arg(pods);
    let read = String::from_utf8(kubectl.output().unwrap().stdout).unwrap();
    assert_eq!(read, "pod/etcd-0\npod/kube-apiserver-7d9c\n");

    let again = dump.write_to(&directory).await.unwrap_err();
    assert!(matches!(again, DumpError::Write { .. }), "{again}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_namespaces_of_users_show_only_their_outline() {
    let env = KubeEnv::builder().start().await.unwrap();
    let application = include_str!("../data/application.yaml");
    sample::create(&env, &[SAMPLE, application].join("---\n")).await.unwrap();
    sample::create(&env, &application.replace("namespace: shop", "namespace: openshift-dns"))
        .await
        .unwrap();
    let client = with_logs(&env.client(), LOG);
    let (report, files) = dump(Dump::new(client.clone(), "clusters/prod").hosted(client)).await;
    let of = |namespace: &str| -> String {
        let folder = format!("hostedcluster-prod/namespaces/{namespace}/");
        files.iter().filter(|(name, _)| name.starts_with(&folder)).map(|it| &**it.1).collect()
    };
    let (shop, platform) = (of("shop"), of("openshift-dns"));
    for unknown in (1..=7).map(|number| format!("unknown-{number}")).chain(["a start".to_owned()]) {
        assert!(platform.contains(&unknown), "{unknown}: {platform}");
        assert!(!shop.contains(&unknown), "{unknown}: {shop}");
    }
    for needed in ["app: db", "nodeName: worker-1", "restartCount: 3", "OOMKilled", "no node has"] {
        assert!(shop.contains(needed), "{needed}: {shop}");
    }
    for gap in ["in 4 namespaces of users", "containers audit-logs"] {
        assert!(report.to_string().contains(gap), "{report}");
    }
    assert!(!files.keys().any(|name| name.contains("audit-logs")));
    // The log of the control plane has the value of a Secret in the hosted cluster.
    let log = &files["namespaces/clusters-prod/pods/etcd-0/etcd/etcd/logs/current.log"];
    assert!(log.starts_with("a start, <redacted>"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_parts_are_named() {
    let env = KubeEnv::builder().start().await.unwrap();
    sample::create(&env, SAMPLE).await.unwrap();
    let gaps = |report: &Report| -> Vec<String> {
        report.gaps.iter().map(|gap| format!("{}: {}", gap.what, gap.why)).collect()
    };

    let nobody = env.client_for("nobody", &[]).unwrap();
    let (report, files) = dump(Dump::new(nobody, "clusters/prod")).await;
    let forbidden = r#"api/v1/namespaces/clusters-prod/secrets: secrets is forbidden: User "nobody" cannot list"#;
    assert!(gaps(&report).iter().any(|gap| gap.starts_with(forbidden)), "{report}");
    assert!(files["index.html"].contains("User &quot;nobody&quot; cannot list"));
    let requests: serde_json::Value = files["completeness.json"].parse().unwrap();
    assert!(requests["forbidden"].to_string().contains("clusters-prod/pods"), "{requests}");

    let (report, _) = dump(Dump::new(env.client(), "clusters/prdo")).await;
    assert!(gaps(&report)[0].starts_with("hostedcluster-prdo: there is no client"), "{report}");
    assert!(report.to_string().starts_with("EMPTY DUMP: "), "{report}");
    assert_eq!(report.next_actions, [hcp::NextAction::GiveHostedCluster]);
    assert_eq!(
        gaps(&report)[1..],
        [
            "hostedclusters/prdo: not found; check the name",
            "namespaces/clusters-prdo: cannot be read; check its name, and that you may get this namespace"
        ]
    );

    let mut misspelt = Dump::new(env.client(), "clusters/prod").hosted(env.client());
    misspelt.namespaces = vec!["shpo".to_owned()];
    let (report, _) = dump(misspelt).await;
    assert!(gaps(&report).concat().contains("namespaces/shpo: cannot be read"), "{report}");
    assert!(gaps(&report)[0].contains("this may be another cluster"), "{report}");

    let other = service_fn(async |_: Request<Body>| {
        let version = br#"{ "spec": { "clusterID": "another" } }"#;
        Ok::<_, BoxError>(Response::new(Body::from(version.to_vec())))
    });
    let mixed = Dump::new(env.client(), "clusters/prod").hosted(Client::new(other, "default"));
    let (report, _) = dump(mixed).await;
    assert!(gaps(&report)[0].contains("is that of another cluster"), "{report}");

    let (report, _) = dump(Dump::new(with_logs(&env.client(), "a cut li"), "clusters/prod")).await;
    assert!(gaps(&report)[1].contains("ends in the middle of a line"), "{report}");

    let (client, _) = faulty_client(&env.client(), |call| match &*call.path {
        path if path.ends_with("/log") => Some(KubeFault::Before(Harm::Hang)),
        path if path.ends_with("prod/configmaps") => Some(KubeFault::Before(Harm::Status(500))),
        _ => None,
    });
    let mut slow = Dump::new(client, "clusters/prod");
    slow.time = Duration::from_secs(10);
    let (report, files) = dump(slow).await;
    assert_eq!(report.gaps.len(), 6, "{report}");
    let failed = "api/v1/namespaces/clusters-prod/configmaps: a fault of the test (500)";
    assert_eq!(gaps(&report)[1], failed);
    assert!(
        gaps(&report)[2]
            .ends_with("/current.log: the time limit expired before the whole log was collected"),
        "{report}"
    );
    assert!(files.contains_key("namespaces/clusters-prod/core/secrets.yaml"));
    assert!(files["completeness.json"].contains(r#"prod/configmaps": "a fault of the test"#));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_status_that_exceeds_the_size_limit_is_named() {
    let env = KubeEnv::builder().start().await.unwrap();
    sample::create(&env, SAMPLE).await.unwrap();
    let new = || Dump::new(with_logs(&env.client(), LOG), "clusters/prod");
    let (_, mut files) = dump(new()).await;
    files.retain(|name, _| !["index.html", "timestamp", "completeness.json"].contains(&&**name));
    let size = files.values().map(String::len).sum::<usize>() - files["status.txt"].len() / 2;
    let mut small = new();
    small.size = size as u64;
    let (report, _) = dump(small).await;
    assert!(report.gaps.iter().any(|gap| gap.what == "status.txt"), "{report}");
}
