//! Kubeconfigs whose token ends, or which need a proxy.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::thread;

use serde_json::json;

use crate::{ends, hcpctl};

/// Lists the clusters, and needs nothing else.
const LIST: &str = "backup list -l a=b --store .";

pub(crate) fn write_kubeconfig(file: &Path, server: &str, token: &str) {
    let kubeconfig = json!({
        "clusters": [{ "name": "a", "cluster": { "server": server, "insecure-skip-tls-verify": true } }],
        "users": [{ "name": "a", "user": { "token": token } }],
        "contexts": [{ "name": "a", "context": { "cluster": "a", "user": "a" } }], "current-context": "a",
    });
    std::fs::write(file, kubeconfig.to_string()).unwrap();
}

#[test]
fn a_new_login_is_used_but_only_for_the_same_server() {
    for (path, token, words) in [
        ("", "new", "no HostedCluster"),
        ("", "old", "hint: log in again, and repeat the command"),
        ("/elsewhere", "new", "hint: log in again"),
    ] {
        let (listener, directory) =
            (TcpListener::bind("127.0.0.1:0").unwrap(), tempfile::tempdir().unwrap());
        let (server, file) =
            (format!("http://{}", listener.local_addr().unwrap()), directory.path().join("a"));
        write_kubeconfig(&file, &server, "old");
        let mut command = hcpctl(LIST);
        command.env("KUBECONFIG", &file);
        thread::spawn(move || {
            for client in listener.incoming() {
                let (mut client, mut head) = (BufReader::new(client.unwrap()), String::new());
                while client.read_line(&mut head).unwrap() > 2 {}
                write_kubeconfig(&file, &format!("{server}{path}"), token);
                let (code, body) = if head.contains("Bearer new") {
                    (200, json!({ "metadata": {}, "items": [] }))
                } else {
                    (
                        401,
                        json!({ "status": "Failure", "code": 401, "reason": "Unauthorized", "message": "Unauthorized" }),
                    )
                };
                let answer = format!("HTTP/1.1 {code} A\r\nconnection: close\r\n\r\n{body}");
                client.get_mut().write_all(answer.as_bytes()).unwrap();
            }
        });
        let err = ends(&mut command, 3).1;
        assert!(err.contains(words), "{path} {token}: {err}");
    }
}

#[test]
fn a_proxy_is_used_unless_no_proxy_names_the_server() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("kubeconfig");
    // This address leads to this machine, but is no loopback address.
    write_kubeconfig(&file, "https://0.0.0.0:1", "a");
    for (scheme, exceptions, first_byte) in
        [("http", "127.0.0.1", Some(b'C')), ("socks5", "", Some(5)), ("http", "0.0.0.0", None)]
    {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let proxy = thread::spawn(move || {
            let (mut client, mut first) = (listener.accept().unwrap().0, [0]);
            client.read_exact(&mut first).ok().map(|()| first[0])
        });
        let variables =
            [("HTTPS_PROXY", &*format!("{scheme}://{address}")), ("NO_PROXY", exceptions)];
        ends(hcpctl(LIST).env("KUBECONFIG", &file).envs(variables), 3);
        // This ends a proxy that still waits.
        drop(std::net::TcpStream::connect(address));
        assert_eq!(proxy.join().unwrap(), first_byte, "{scheme} {exceptions}");
    }
}
