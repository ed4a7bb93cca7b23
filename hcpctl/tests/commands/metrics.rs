//! From a live cluster to a running set, with real servers: etcd, kube-apiserver and Prometheus.
//!
//! The test writes HyperShift's monitors. The API server of the management cluster also plays that
//! of `clusters/prod`.

mod job;
mod neighbour;
mod objects;
mod proxy;
#[path = "../../../hcp/tests/scraped/mod.rs"]
pub(super) mod scraped;

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::{fs, thread};

use hcp_testkit::{HostedEtcd, KubeEnv, PrometheusProgram};
use serde_json::{Value, json};

use self::proxy::Proxy;
use super::Site;
use crate::{ends, hcpctl};

#[test]
fn flags_that_do_not_fit_or_could_leak_a_token_are_refused() {
    let payload = "--payload etcd=benches/data/etcd.prom.gz";
    for (flags, code, words) in [
        ("", 2, "--prometheus"),
        ("--queries a --component etcd", 2, "--cluster"),
        ("--queries a --access direct", 2, "--cluster"),
        ("--queries a --cluster a/b --component controlPlaneOperator", 2, "one of etcd"),
        ("--queries a --prometheus-ca-file a", 2, "--prometheus"),
        ("--prometheus a.invalid", 2, "https://HOST"),
        ("--prometheus https://me:hunter2@a.invalid", 2, "token in a file"),
        ("--prometheus https://a.invalid/?token=hunter2", 2, "token in a file"),
        ("--prometheus http://a.invalid", 2, "clear text"),
        ("--prometheus https://a.invalid --prometheus-token-file hunter2", 3, "token's file"),
        ("--prometheus https://a.invalid --prometheus-ca-file LICENSE", 3, "no certificate"),
        ("--query-log LICENSE", 3, "query_log_file"),
    ] {
        let mut command = hcpctl(&format!("metrics derive {payload} {flags}"));
        let (_, err) = ends(command.env("HCP_PROMETHEUS_TOKEN", "hunter2"), code);
        assert!(err.contains(words) && !err.contains("hunter2"), "{flags}\n{err}");
    }
}

#[test]
fn an_answer_that_may_lack_rules_is_refused() {
    let rule = json!({ "type": "alerting", "name": "A", "query": "etcd_server_has_leader" });
    let data = json!({ "groups": [{ "name": "a", "rules": [rule] }] });
    let whole = json!({ "status": "success", "data": data });
    let partial = json!({ "status": "success", "data": data, "warnings": ["a store is down"] });
    let empty = json!({ "status": "success", "data": { "groups": [] } });
    for (head, body, code, words) in [
        ("200 OK", whole.to_string(), 0, "etcd: keeps 1 of"),
        (
            "200 OK",
            partial.to_string(),
            3,
            "rules may be missing, because the server warns: a store",
        ),
        ("200 OK", empty.to_string(), 3, "query of a rule"),
        ("200 OK", "<html>Log in</html>".to_owned(), 3, "not that of Prometheus"),
        ("302 Found\r\nLocation: /login", String::new(), 3, "status 302"),
    ] {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/thanos/", listener.local_addr().unwrap());
        let server = thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let request: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
            stream.write_all(format!("HTTP/1.1 {head}\r\n\r\n{body}").as_bytes()).unwrap();
            request
        });
        let line = "metrics derive --payload etcd=benches/data/etcd.prom.gz --prometheus";
        let (_, err) = ends(hcpctl(line).arg(url), code);
        assert!(err.contains(words), "{err}");
        assert!(server.join().unwrap()[0].starts_with("GET /thanos/api/v1/rules?"));
    }
}

#[test]
fn every_line_of_a_query_log_is_accounted_for() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name, text: &str| fs::write(directory.path().join(name), text).unwrap();
    write("all.prom", "etcd_server_has_leader 1\n");
    write("drop.yaml", "[{action: drop, source_labels: [__name__], regex: etcd_.*}]");
    let entry = r#"{"params":{"query":"etcd_server_has_leader == 0","step":0},"ts":"2026"}"#;
    for (log, words) in [
        (format!("{entry}\n\n{entry}\n"), "queries: 1; affected: 1; not understood: 0"),
        (format!("[pod/a] {entry}"), "logged query `etcd_server_has_leader == 0` (log, line 1)"),
        (
            format!("{entry}\nlevel=info\n{{\"msg\":\"a\"}}"),
            "not queries; only those lines were skipped, and the first is: log, line 2\n",
        ),
        (format!("{entry}\n{}", &entry[..8]), "(log, line 2): the line is not complete JSON"),
        (format!("{}\n{entry}", &entry[5..]), "(log, line 1): the line is not complete JSON"),
    ] {
        write("log", &log);
        let line = "metrics breaks -f drop.yaml --payload etcd=all.prom --query-log log";
        let (out, _) = ends(hcpctl(line).current_dir(&directory), 1);
        assert!(out.contains(words), "{log}\n{out}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_set_is_derived_from_a_live_cluster_and_served() {
    let builder = KubeEnv::builder().with_controller_manager();
    let env = builder.start().await.unwrap();
    let program = PrometheusProgram::find(3).or_else(|_| PrometheusProgram::find(2)).unwrap();
    println!("Prometheus {}", program.version);
    Box::pin(derive_and_serve(&env, &program)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_real_prometheus_closes_the_gate_for_alerts() {
    let program = PrometheusProgram::find(3).or_else(|_| PrometheusProgram::find(2)).unwrap();
    let rule = |name, wait| json!({ "alert": name, "expr": "vector(1)", "for": wait, "labels": { "severity": "critical" } });
    let rules = [rule("Down", "0s"), rule("Watchdog", "0s"), rule("Pending", "1h")];
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(
        &file,
        json!({ "groups": [{ "name": "a", "interval": "1s", "rules": rules }] }).to_string(),
    )
    .unwrap();
    let config = json!({ "rule_files": [file.path()] }).to_string();
    let prometheus = hcp_testkit::Prometheus::start(&program, &config).await.unwrap();
    #[expect(clippy::disallowed_methods, reason = "the test is the host")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let api = hcp::usage::PrometheusApi::new(&scraped::url(&prometheus).await).unwrap();
    let alerts = hcp::gates::Alerts::of_prometheus(api);
    let closed =
        hcp_testkit::eventually("an alert", std::time::Duration::from_secs(60), async || {
            alerts.check().await.err().filter(|why| !why.contains("not evaluated"))
        });
    assert_eq!(Box::pin(closed).await.unwrap(), "these alerts fire: Down");
    assert_eq!(alerts.clone().matching("severity", "page").check().await, Ok(()));
    let others = alerts.ignoring("Down");
    assert_eq!(others.check().await, Ok(()));
    prometheus.stop().unwrap();
    assert!(others.check().await.unwrap_err().contains("the alerts are unknown"));
}

async fn derive_and_serve(env: &KubeEnv, program: &PrometheusProgram) {
    let site = Site::new(env).await;
    let etcd = HostedEtcd::start(env, "prod", 1).await.unwrap();
    let jobs = Box::pin(objects::create(&site, &etcd)).await;
    scraped::create_template(&env.client()).await.unwrap();
    let plain = scraped::start(program, env.dir(), "plain", &jobs).await;
    let is_version_2 = program.version.starts_with("2.");
    let proxy = Box::pin(Proxy::start(&site, is_version_2)).await;
    let filtered = scraped::start(program, env.dir(), "filtered", &[proxy.job()]).await;
    let mut queries = scraped::queries();
    queries.push("etcd_server_has_leader".to_owned());
    scraped::ask(&plain, &queries).await;

    let url = scraped::url(&plain).await;
    let version = if is_version_2 { "--prometheus2" } else { "" };
    let needs =
        format!("--prometheus {url} --query-log plain.log --cluster clusters/prod {version}");
    let (set, notes) = ends(&mut site.command(&format!("metrics derive {needs}")), 0);
    println!("{notes}{set}");
    assert!(notes.contains("etcd: keeps ") && notes.contains("kubeAPIServer: keeps "));
    assert!(notes.contains("the operator has METRICS_SET=All\n"));
    let step = "set env -n hypershift deployment/operator METRICS_SET=SRE";
    assert!(notes.ends_with(&format!(
        "oc --kubeconfig {} --context kube-env {step}\n",
        env.kubeconfig().display()
    )));
    fs::write(env.dir().join("set.yaml"), set).unwrap();

    proxy.until_status("nothing is served without rules").await;
    assert_eq!(proxy.get("/targets").await, Err(503));
    objects::kubectl(env, "apply -f set.yaml");
    scraped::assert_same(&plain, &filtered, &queries).await;
    scraped::assert_filtered_but_alert(&plain, &filtered, &env.client()).await;
    drop(filtered);

    Box::pin(proxy.asks_for_its_token(&site)).await;
    Box::pin(proxy.follows_the_rules_and_keeps_good_ones(env)).await;
    Box::pin(proxy.names_ignored_parameters(env)).await;
    Box::pin(proxy.is_a_target_with_tls_for_the_command(&site)).await;
    Box::pin(neighbour::disturbs_nobody(&site, &proxy)).await;
    drop(proxy);

    // From here on, etcd is as a laptop sees it.
    let _kubelet = etcd.hide_pods().await.unwrap();
    let breaks = format!("metrics breaks -f set.yaml {needs} --component etcd");
    fs::write(env.dir().join("set.yaml"), "etcd: []").unwrap();
    assert!(site.run(&breaks, 0).contains("affected: 0"));
    let direct = site.run(&format!("{breaks} --access direct"), 3);
    assert!(direct.contains("not fetched: etcd, pod etcd-0: cannot connect"));
    let line = format!("{breaks} --component cvo -o json");
    let answer: Value = ends(&mut site.command(&line), 1).0.parse().unwrap();
    let missing = "clusters-prod has no monitor for it";
    assert_eq!(answer["unfetched"], json!([{ "component": "cvo", "pod": null, "cause": missing }]));
    assert_eq!(answer["broken"], json!([]));
    assert_eq!(answer["metricsSet"]["operator"], "All");

    let patch = r#"{"spec":{"ports":[{"port":2381,"targetPort":2383}]}}"#;
    objects::kubectl(env, &format!("-n clusters-prod patch service etcd-client -p {patch}"));
    assert!(
        site.run(&breaks, 3).contains("pod etcd-0: cannot connect: error forwarding port 2383")
    );
}
