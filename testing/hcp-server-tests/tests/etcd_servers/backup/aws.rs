//! Amazon's profiles, private authorities and proxies, with a real S3 server.

use std::fs;
use std::time::Duration;

use hcp_etcd::backup::{BackupError, BackupStore, S3Config};
use hcp_testkit::KubeFault::Before;
use hcp_testkit::{Harm, Pki, S3Server};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use super::PROD;

/// A server, and a user with a home directory but without an access key.
struct User {
    server: S3Server,
    config: S3Config,
    home: TempDir,
}

impl User {
    async fn new() -> Self {
        let (server, home) = (S3Server::start().await.unwrap(), tempfile::tempdir().unwrap());
        fs::create_dir(home.path().join(".aws")).unwrap();
        let mut config = server.config().clone();
        config.access_key = None;
        Self { server, config, home }
    }

    /// Writes a file below `~/.aws`, and returns its path. `GOOD` and `BAD` stand for the lines of an access key.
    fn write(&self, file: &str, text: &str) -> String {
        let key = |secret| {
            format!("aws_access_key_id = {}\naws_secret_access_key={secret}\n", S3Server::KEY_ID)
        };
        let path = self.home.path().join(".aws").join(file);
        fs::write(
            &path,
            text.replace("GOOD", &key(S3Server::SECRET)).replace("BAD", &key("hunter2")),
        )
        .unwrap();
        path.display().to_string()
    }

    fn store(&self, variables: &[(&str, &str)]) -> Result<BackupStore, BackupError> {
        // Even if no credentials are found, only the server of the test is asked.
        let own = self.server.config().endpoint.as_deref().unwrap();
        let base = [
            ("HOME", self.home.path().to_str().unwrap()),
            ("AWS_METADATA_ENDPOINT", own),
            ("AWS_ENDPOINT_URL_STS", own),
        ];
        BackupStore::s3_with_environment(&self.config, base.iter().chain(variables).copied())
    }

    /// Lists the store. `expected` is "works", or a part of the error.
    async fn check(&self, variables: &[(&str, &str)], expected: &str) {
        let listed = async { self.store(variables)?.list(PROD).await }.await;
        let text = listed.map_or_else(|error| error.to_string(), |_| "works".to_owned());
        assert!(
            text.contains(expected) && !text.contains("hunter2"),
            "{variables:?}, {expected}: {text}"
        );
    }
}

#[tokio::test]
async fn credentials_are_found_in_the_order_of_amazons_tools() {
    let mut user = User::new().await;
    let prod = &[("AWS_PROFILE", "Prod")][..];
    let bad_key = &[("AWS_ACCESS_KEY_ID", S3Server::KEY_ID), ("AWS_SECRET_ACCESS_KEY", "hunter2")];
    user.write("other", "[default]\nGOOD");
    for (config, credentials, variables, expected) in [
        ("", "# ours\r[default]\r\nGOOD", &[][..], "works"),
        ("[default]\nBAD", "[default]\nGOOD", &[], "works"),
        ("[default]\n  region = x\n  output = json\n", "[default]\nGOOD", &[], "works"),
        ("[default]\nGOODs3 =\n  aws_access_key_id = nested\n", "", &[], "works"),
        ("", "[default]\nBAD[Prod]\nGOOD", prod, "works"),
        ("[profile Prod]\nGOOD", "[default]\nBAD", prod, "works"),
        ("", "[default]\nBAD", &[("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/other")], "works"),
        ("[Prod]\nGOOD", "[default]\nGOOD", prod, "does not exist"),
        (
            "[profile Prod]\nrole_arn = a\nsource_profile = default",
            "[default]\nGOOD",
            prod,
            "export-credentials",
        ),
        ("", "[default]\naws_secret_access_key = hunter2", &[], "has no aws_access_key_id"),
        (
            "",
            "[default]\nGOODaws_session_token = hunter2 # old",
            &[],
            "malformed aws_session_token",
        ),
        ("", "[default hunter2\n", &[], "credentials: line"),
        ("", "[default]\nGOOD", bad_key, "SignatureDoesNotMatch"),
    ] {
        user.write("config", config);
        user.write("credentials", credentials);
        user.check(variables, expected).await;
    }
    user.config.profile = Some("default".to_owned());
    user.check(bad_key, "works").await;
}

#[tokio::test]
async fn a_rotated_key_is_used_without_a_restart() {
    let user = User::new().await;
    user.write("credentials", "[default]\nBAD");
    let store = user.store(&[]).unwrap();
    store.list(PROD).await.unwrap_err();
    user.write("credentials", "[default]\nGOOD");
    store.list(PROD).await.unwrap();
    // The last good key stays in use while the file is incomplete.
    user.write("credentials", "[default]\n");
    store.list(PROD).await.unwrap();
}

#[tokio::test]
async fn a_profile_with_a_web_identity_asks_for_its_role() {
    let user = User::new().await;
    let token = user.write("token", "hunter2");
    user.write(
        "credentials",
        &format!("[default]\nrole_arn = backups\nweb_identity_token_file = {token}"),
    );
    let (seen, queries) = std::sync::mpsc::channel();
    user.server.harm(move |call| {
        seen.send(call.query.clone()).unwrap();
        Some(Before(Harm::Status(403)))
    });
    user.check(&[], "a fault of the test").await;
    let query = queries.try_recv().unwrap();
    assert!(
        query.contains("RoleArn=backups") && query.contains("WebIdentityToken=hunter2"),
        "{query}"
    );
}

#[tokio::test]
async fn a_profile_names_the_endpoint() {
    let mut user = User::new().await;
    let endpoint = user.config.endpoint.take().unwrap();
    user.write("config", &format!("[default]\nGOODendpoint_url = {endpoint}"));
    let backup = BackupStore::directory("../../hcp-etcd/tests/data/released/store")
        .unwrap()
        .list(PROD)
        .await
        .unwrap()
        .remove(0);
    let url =
        user.store(&[]).unwrap().presigned_url(&backup, Duration::from_secs(60)).await.unwrap();
    assert!(url.reveal().starts_with(&endpoint));
}

#[tokio::test]
#[expect(clippy::disallowed_methods, reason = "the test is the host")]
async fn a_private_authority_is_trusted_if_it_is_named() {
    let _ = rustls::crypto::ring::default_provider().install_default();
    let mut user = User::new().await;
    user.config.tls = None;
    let other = Pki::new(&user.home.path().join("pki"), "other").unwrap();
    let [ours, other] = [user.server.ca(), other.ca()].map(|path| path.to_str().unwrap());
    let config = user.write("config", &format!("[default]\nGOODca_bundle = {other}"));
    user.check(&[], "CA is not trusted: name its file in AWS_CA_BUNDLE").await;
    user.check(&[("AWS_CA_BUNDLE", ours)], "works").await;
    user.check(&[("AWS_CA_BUNDLE", &config)], "name a file of PEM certificates").await;
    user.write("config", &format!("[default]\nGOODca_bundle = {ours}"));
    user.check(&[], "works").await;

    // An open store follows its bundle, and keeps the last good one.
    let bundle = user.write("bundle", "");
    fs::copy(other, &bundle).unwrap();
    let store = user.store(&[("AWS_CA_BUNDLE", &bundle)]).unwrap();
    store.list(PROD).await.unwrap_err();
    for content in [fs::read_to_string(ours).unwrap(), String::new()] {
        fs::write(&bundle, content).unwrap();
        store.list(PROD).await.unwrap();
    }
}

#[tokio::test]
async fn requests_go_through_the_proxy() {
    let user = User::new().await;
    user.write("credentials", "[default]\nGOOD");
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://me:hunter2@{}", listener.local_addr().unwrap());
    let server = user.config.endpoint.as_ref().unwrap().replace("https://", "");
    let mut head = String::new();
    let proxy = async {
        let mut client = BufReader::new(listener.accept().await.unwrap().0);
        while client.read_line(&mut head).await.unwrap() > 2 {}
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        copy_bidirectional(&mut client, &mut TcpStream::connect(&server).await.unwrap()).await
    };
    let variables = [("HTTPS_PROXY", url.as_str())];
    tokio::select! {
        ended = proxy => panic!("{ended:?}"),
        () = user.check(&variables, "works") => {}
    }
    assert!(
        head.starts_with(&format!("CONNECT {server} ")) && head.contains("Basic bWU6aHVudGVyMg=="),
        "{head}"
    );
    user.check(&[("HTTPS_PROXY", "http://me:hunter2@a b")], "HTTPS_PROXY is malformed").await;
}

#[tokio::test]
async fn the_bucket_is_in_the_path_where_a_host_name_would_fail() {
    let mut user = User::new().await;
    let stored = BackupStore::directory("../../hcp-etcd/tests/data/released/store").unwrap();
    let backup = stored.list(PROD).await.unwrap().remove(0);
    (user.config.endpoint, user.config.path_style) = (None, false);
    for (bucket, settings, expected) in [
        ("b", "", "https://b.s3."),
        ("a.b", "", "https://s3."),
        ("b", "s3 =\n  addressing_style = path", "https://s3."),
        ("b", "endpoint_url = https://store.example", "https://store.example/b/"),
        ("b", "endpoint_url = https://127.0.0.1:9", "https://127.0.0.1:9/b/"),
        (
            "b",
            "endpoint_url = https://store.example\ns3 =\n  addressing_style = virtual",
            "https://b.store.example/",
        ),
    ] {
        bucket.clone_into(&mut user.config.bucket);
        user.write("config", &format!("[default]\nGOOD{settings}"));
        // Signing needs no request.
        let url =
            user.store(&[]).unwrap().presigned_url(&backup, Duration::from_secs(60)).await.unwrap();
        assert!(url.reveal().starts_with(expected), "{bucket}, {settings}");
    }
}

#[tokio::test]
async fn the_machine_is_not_asked_for_credentials_if_that_is_disabled() {
    let user = User::new().await;
    let disabled = [("AWS_EC2_METADATA_DISABLED", "True")];
    user.check(&disabled, "AWS_EC2_METADATA_DISABLED").await;
    user.write("credentials", "[default]\nGOOD");
    user.check(&disabled, "works").await;
}

/// Serves the server's access key to each request that has the token `abc`.
async fn serve_container_credentials(listener: TcpListener) {
    let (id, secret) = (S3Server::KEY_ID, S3Server::SECRET);
    let key = format!(
        r#"{{"AccessKeyId":"{id}","SecretAccessKey":"{secret}","Expiration":"2999-01-01T00:00:00Z"}}"#
    );
    loop {
        let (mut client, mut head) =
            (BufReader::new(listener.accept().await.unwrap().0), String::new());
        while client.read_line(&mut head).await.unwrap() > 2 {}
        let status =
            if head.contains("authorization: abc\r\n") { "200 OK" } else { "403 Forbidden" };
        let answer = format!("HTTP/1.1 {status}\r\nconnection: close\r\n\r\n{key}");
        client.write_all(answer.as_bytes()).await.unwrap();
    }
}

#[tokio::test]
async fn the_credentials_of_a_container_are_used_with_a_token_in_a_variable_or_a_file() {
    const TOKEN: &str = "AWS_CONTAINER_AUTHORIZATION_TOKEN";
    const FILE: &str = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
    let (user, listener) = (User::new().await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let url = format!("http://{}/credentials", listener.local_addr().unwrap());
    let (line, lines) = (user.write("line", "abc\n"), user.write("lines", "hunter2\nabc\n"));
    let checks = async {
        for (token, expected) in [
            ((TOKEN, "abc"), "works"),
            ((FILE, &*line), "works"),
            ((FILE, &*lines), "write it as one line"),
            ((TOKEN, "hunter2"), "the container's credentials: status code: 403"),
        ] {
            user.check(&[("AWS_CONTAINER_CREDENTIALS_FULL_URI", &url), token], expected).await;
        }
    };
    tokio::select! {
        () = serve_container_credentials(listener) => unreachable!("the agent never ends"),
        () = checks => {}
    }
}

#[tokio::test]
async fn incomplete_credentials_are_not_replaced_by_those_of_the_machine() {
    let user = User::new().await;
    for (credentials, variable, expected) in [
        ("", "AWS_WEB_IDENTITY_TOKEN_FILE", "set AWS_ROLE_ARN"),
        ("", "AWS_ROLE_ARN", "in AWS_ROLE_ARN are incomplete"),
        ("", "AWS_SECRET_KEY", "in AWS_SECRET_KEY are incomplete"),
        ("", "AWS_CONTAINER_AUTHORIZATION_TOKEN", "are incomplete"),
        ("[default]\nweb_identity_token_file = token", "OTHER", "has no role_arn"),
        ("[default]\nGOOD", "AWS_ROLE_ARN", "works"),
    ] {
        user.write("credentials", credentials);
        user.check(&[(variable, "hunter2")], expected).await;
    }
    let file = user.write("other", "[prod]\nGOOD");
    user.check(&[("AWS_SHARED_CREDENTIALS_FILE", &file)], "has no credentials").await;
    user.check(&[("AWS_SHARED_CREDENTIALS_FILE", &file), ("AWS_PROFILE", "prod")], "works").await;
}
