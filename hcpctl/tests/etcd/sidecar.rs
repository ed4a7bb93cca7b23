//! `metrics proxy` in front of targets with limits, logins and certificates.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::thread;

use hcp_testkit::{Pki, SelfSigned};
use rustix::process::{Pid, Signal, kill_process};

use super::hosts::{Hosts, Protect};

const RELOAD_METRIC: &str = "hcp_metrics_proxy_rules_last_reload_successful";

/// Starts a target whose path chooses its answer, and returns its URL.
fn target() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let mut head = String::new();
            while stream.read_line(&mut head).is_ok_and(|length| length > 2) {}
            let header = |name| head.lines().find_map(|line| line.strip_prefix(name));
            let body = match head.split(' ').nth(1).unwrap_or_default() {
                "/timeout" => {
                    format!(
                        "timeout {}\n",
                        header("x-prometheus-scrape-timeout-seconds: ").unwrap()
                    )
                }
                "/login" => format!("login{{as=\"{}\"}} 1\n", header("authorization: ").unwrap()),
                "/malformed" => "a 1\nb{ 2\nc 3\n".to_owned(),
                "/counter" => "# TYPE c counter\nc{a=\"1\"} 1\nc{a=\"2\"} 1\n".to_owned(),
                // This target never answers.
                "/silent" => {
                    std::mem::forget(stream);
                    continue;
                }
                _ => "a 1\nb 2\nc{label=\"a long value\"} 3\n".to_owned(),
            };
            let padding = "x".repeat(2000);
            let headers = format!("content-type: text/plain\r\nx-padding: {padding}");
            // The proxy may have given up.
            let _ = write!(stream.get_mut(), "HTTP/1.0 200 OK\r\n{headers}\r\n\r\n{body}");
        }
    });
    url
}

fn drop_names(hosts: &Hosts, regex: &str) {
    let rules = format!("[{{action: drop, source_labels: [__name__], regex: '{regex}'}}]");
    fs::write(hosts.path("new.yaml"), rules).unwrap();
    fs::rename(hosts.path("new.yaml"), hosts.path("rules.yaml")).unwrap();
}

async fn proxy(hosts: &mut Hosts, words: &str) -> Protect {
    drop_names(hosts, "go_.*");
    let command = hosts.command(&format!("metrics proxy -f rules.yaml {words}"));
    let proxy = Protect::start(hosts, command);
    proxy.wait_for("/healthz", |text| text.ends_with("ok\n")).await;
    proxy
}

fn ask(proxy: &Protect, request: &str, header: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", proxy.port)).unwrap();
    stream.write_all(format!("{request} HTTP/1.0\r\n{header}\r\n").as_bytes()).unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

#[tokio::test(flavor = "multi_thread")]
async fn the_target_gets_the_time_that_the_scraper_allows() {
    let mut hosts = Hosts::new();
    let proxy = proxy(&mut hosts, &format!("{}/timeout", target())).await;
    let answer = ask(&proxy, "GET /metrics", "X-Prometheus-Scrape-Timeout-Seconds: 200\r\n");
    let seconds: f64 = answer.rsplit_once("timeout ").expect(&answer).1.trim().parse().unwrap();
    assert!((100.0..200.0).contains(&seconds), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_message_of_each_limit_names_its_flag() {
    let mut hosts = Hosts::new();
    let url = target();
    for (path, flag, value) in [
        ("silent", "--limit-timeout", "50ms"),
        ("metrics", "--limit-decompressed-bytes", "10"),
        ("metrics", "--limit-samples", "2"),
        ("metrics", "--limit-kept-bytes", "10"),
        ("metrics", "--limit-line-bytes", "10"),
        ("metrics", "--limit-header-bytes", "1000"),
        ("counter", "--limit-sum-inputs", "1 --sum c"),
    ] {
        let proxy = proxy(&mut hosts, &format!("{url}/{path} {flag} {value}")).await;
        assert!(proxy.get("/metrics").contains(" 502 "), "{flag}");
        assert!(proxy.log().contains(flag), "{flag}\n{}", proxy.log());
    }
    let proxy = proxy(&mut hosts, &format!("{url}/silent --limit-concurrent-scrapes 1")).await;
    let mut first = TcpStream::connect(("127.0.0.1", proxy.port)).unwrap();
    write!(first, "GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    proxy.wait_for("/-/metrics", |text| text.contains("scrapes_in_flight 1")).await;
    assert!(proxy.get("/metrics").ends_with("or raise --limit-concurrent-scrapes\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_higher_limit_lets_the_totals_begin_at_zero() {
    let mut hosts = Hosts::new();
    let flags = "--sum c --limit-sum-inputs 2";
    let proxy = proxy(&mut hosts, &format!("{}/counter {flags}", target())).await;
    assert!(proxy.get("/metrics").ends_with("c{a=\"1\"} 0\nc{a=\"2\"} 0\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn malformed_lines_are_skipped_and_counted_only_with_the_flag() {
    let mut hosts = Hosts::new();
    let url = format!("{}/malformed", target());
    assert!(proxy(&mut hosts, &url).await.get("/metrics").contains(" 502 "));
    let proxy = proxy(&mut hosts, &format!("{url} --skip-malformed")).await;
    assert!(proxy.get("/metrics").ends_with("\r\na 1\nc 3\n"));
    assert!(proxy.get("/-/metrics").contains("malformed_lines_total{component=\"target\"} 1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn basic_authentication_follows_its_password() {
    let mut hosts = Hosts::new();
    fs::write(hosts.path("password"), "open sesame\n").unwrap();
    let login = "--target-user Aladdin --target-password-file password";
    let proxy = proxy(&mut hosts, &format!("{}/login {login}", target())).await;
    // The example of RFC 7617.
    assert!(proxy.get("/metrics").contains("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="));
    for content in ["b", ""] {
        fs::write(hosts.path("password"), content).unwrap();
        assert!(proxy.get("/metrics").contains("Basic QWxhZGRpbjpi"));
    }
    let remote = hosts.run(&format!("metrics proxy -f rules.yaml http://a.invalid {login}"), 3);
    assert!(remote.contains("would travel as clear text"), "{remote}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_self_signed_etcd_is_scraped_with_a_client_certificate() {
    let mut hosts = Hosts::new();
    let scratch = tempfile::tempdir().unwrap();
    let cases = SelfSigned::all(scratch.path()).unwrap();
    let clients = Pki::new(&scratch.path().join("clients"), "clients").unwrap();
    let client = clients.client_cert("prometheus").unwrap();
    for (from, to) in [
        (&*cases[0].server.cert, "tls.crt"),
        (&cases[0].server.key, "tls.key"),
        (&cases[1].server.cert, "other.crt"),
        (clients.ca(), "clients.crt"),
        (&client.cert, "client.crt"),
        (&client.key, "client.key"),
    ] {
        fs::copy(from, hosts.path(to)).unwrap();
        fs::set_permissions(hosts.path(to), fs::Permissions::from_mode(0o644)).unwrap();
    }
    hosts.start(0, 1, "--client-cert-auth --trusted-ca-file=clients.crt");
    let url = format!("{}/metrics", hosts.url(0));
    let identity = "--target-cert-file client.crt --target-key-file client.key";
    let good = proxy(&mut hosts, &format!("{url} --target-ca-file tls.crt {identity}")).await;
    good.wait_for("/metrics", |text| text.contains("\netcd_server_has_leader ")).await;
    for flags in [
        "--target-ca-file tls.crt".to_owned(),
        format!("--target-ca-file other.crt {identity}"),
        format!("--target-ca-file tls.crt {identity} --target-server-name wrong.example"),
    ] {
        let proxy = proxy(&mut hosts, &format!("{url} {flags}")).await;
        assert!(proxy.get("/metrics").contains(" 502 "), "{flags}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_rules_are_used_and_invalid_rules_keep_the_old_ones() {
    let mut hosts = Hosts::new();
    let proxy = proxy(&mut hosts, &format!("{}/metrics", target())).await;
    let serves = async |samples: &str, is_current: u8| {
        proxy.wait_for("/metrics", |text| text.ends_with(&format!("\r\n{samples}"))).await;
        let series = format!("\n{RELOAD_METRIC} {is_current}");
        proxy.wait_for("/-/metrics", |text| text.contains(&series)).await;
    };
    drop_names(&hosts, "c");
    assert!(ask(&proxy, "POST /-/reload", "").contains(" 200 "));
    assert!(proxy.get("/metrics").ends_with("\r\na 1\nb 2\n"));
    assert!(proxy.get("/-/reload").contains(" 405 "));

    drop_names(&hosts, "(");
    assert!(ask(&proxy, "POST /-/reload", "").contains(" 500 "));
    serves("a 1\nb 2\n", 0).await;
    assert!(proxy.log().contains("cannot reload the rules"), "{}", proxy.log());
    fs::write(hosts.path("rules.yaml"), "").unwrap();
    assert!(ask(&proxy, "POST /-/reload", "").contains(" 500 "));

    drop_names(&hosts, "b|c");
    kill_process(Pid::from_child(&proxy.process.0), Signal::HUP).unwrap();
    serves("a 1\n", 1).await;

    // Nobody sends a signal when a ConfigMap changes.
    drop_names(&hosts, "a|c");
    serves("b 2\n", 1).await;
}
