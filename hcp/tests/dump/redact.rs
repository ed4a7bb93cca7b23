//! Plants secrets in objects and logs, and looks for them after the redaction.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hcp::dump::redact::{LogRedactor, object, text};
use proptest::prelude::*;
use serde_json::{Value, json};

/// Part of every planted secret.
const PLANTED: &str = "Pl4ntedSecret";

fn base64(text: &str) -> String {
    STANDARD.encode(text)
}

/// A private key as `openssl` writes it. Its body is not valid base64 on purpose: it is looked for.
fn private_key() -> String {
    let line = PLANTED.repeat(5);
    let body = [&line[..64], &line[..64], &line[..20]].join("\n");
    format!("-----BEGIN RSA PRIVATE KEY-----\n{body}\n-----END RSA PRIVATE KEY-----\n")
}

fn pull_secret() -> String {
    let auth = base64(&format!("user:{PLANTED}"));
    json!({ "auths": { "quay.io": { "auth": auth, "email": "a@example.com" } } }).to_string()
}

fn signed_url() -> String {
    format!(
        "https://backups.s3.amazonaws.com/prod.db?X-Amz-Algorithm=AWS4-HMAC-SHA256\
         &X-Amz-Credential={PLANTED}%2F20260201&X-Amz-Date=20260201T000000Z&X-Amz-Signature={PLANTED}"
    )
}

fn jwt() -> String {
    format!("{}.{}.{PLANTED}", base64(r#"{"alg":"RS256"}"#), base64(r#"{"sub":"admin"}"#))
}

fn kubeconfig() -> String {
    let key = base64(&private_key());
    format!(
        "apiVersion: v1\nkind: Config\nclusters:\n- name: prod\n  cluster: {{server: https://api:6443}}\n\
         users:\n- name: admin\n  user:\n    client-key-data: {key}\n    token: {PLANTED}\n"
    )
}

/// Objects with a secret, and a text that must stay.
#[expect(clippy::too_many_lines, reason = "a table")]
fn objects() -> Vec<(&'static str, Value, &'static str)> {
    let map = |key: &str, value: String| json!({ "kind": "ConfigMap", "data": { key: value, "region": "eu-west-1" } });
    let env = |name: &str, value: String| json!({ "kind": "Pod", "spec": { "containers": [{ "env": [{ "name": name, "value": value }] }] } });
    let percent = pull_secret().replace('{', "%7B").replace('"', "%22").replace(':', "%3A");
    vec![
        (
            "data of a Secret",
            json!({ "kind": "Secret", "type": "Opaque", "data": { "password": base64(PLANTED) } }),
            "Opaque",
        ),
        (
            "an annotation of a Secret",
            json!({ "kind": "Secret", "metadata": { "annotations": { "kopf.zalando.org/last": PLANTED } } }),
            "kopf.zalando.org/last",
        ),
        (
            "a Secret in a Template",
            json!({ "kind": "Template", "objects": [{ "kind": "Secret", "stringData": { "a.txt": PLANTED } }] }),
            "a.txt",
        ),
        (
            "the copy that kubectl apply makes",
            json!({ "metadata": { "name": "x", "annotations": {
                "kubectl.kubernetes.io/last-applied-configuration": format!("{{\"a\":\"{PLANTED}\"}}"),
            } } }),
            "annotations",
        ),
        (
            "the token in an annotation",
            json!({ "metadata": { "annotations": { "openshift.io/token-secret.value": jwt() } } }),
            "openshift.io/token-secret.value",
        ),
        (
            "JSON in an annotation",
            json!({ "metadata": { "annotations": { "backup": format!(r#"{{"user":"me","password":"{PLANTED}"}}"#) } } }),
            r#"\"user\":\"me\""#,
        ),
        (
            "a long key in hexadecimal",
            map("a", format!("env.1.value={{\"{}\" -> \"tcp\"}}", "9f".repeat(64))),
            "env.1.value={\\\"<redacted>",
        ),
        ("a kubeconfig", map("kubeconfig", kubeconfig()), "https://api:6443"),
        ("a private key", map("tls.key", private_key()), "eu-west-1"),
        ("a pull secret", map(".dockerconfigjson", pull_secret()), "a@example.com"),
        (
            "a password in YAML, on its own lines",
            map("a.yaml", format!("password: |\n  {PLANTED}\nuser: me\n")),
            "user: me",
        ),
        (
            "a pull secret in base64",
            map("config", format!("source: data:;base64,{}", base64(&pull_secret()))),
            "source: data:",
        ),
        (
            "a pull secret with percents",
            map("config", format!("source: data:,{percent}")),
            "source: data:",
        ),
        (
            "an AWS profile",
            map("aws", format!("[default]\naws_secret_access_key = {PLANTED}\nregion = eu-west-1")),
            "region = eu-west-1",
        ),
        (
            "binary data of a ConfigMap",
            json!({ "kind": "ConfigMap", "binaryData": { "a.bin": base64(PLANTED) } }),
            "a.bin",
        ),
        (
            "a variable with the name of a secret",
            env("DB_PASSWORD", format!("{PLANTED} two words")),
            "DB_PASSWORD",
        ),
        (
            "a variable with a random value",
            env("SETTING", format!("{PLANTED}AbCdEf0123456789")),
            "SETTING",
        ),
        (
            "a variable with a signed URL",
            env("RESTORE_URL_ETCD", signed_url()),
            "backups.s3.amazonaws.com/prod.db",
        ),
        (
            "a URL with a password",
            env("HTTPS_PROXY", format!("http://me:{PLANTED}@proxy:3128")),
            "@proxy:3128",
        ),
        ("an argument", json!({ "args": ["--v=2", format!("--bearer-token={PLANTED}")] }), "--v=2"),
        (
            "an argument after its flag",
            json!({ "args": ["--password", PLANTED, "--v=2"] }),
            "--v=2",
        ),
        (
            "a signed URL in a HostedCluster",
            json!({ "spec": { "etcd": { "managed": { "storage": { "restoreSnapshotURL": [signed_url()] } } } } }),
            "X-Amz-Algorithm=AWS4-HMAC-SHA256",
        ),
        (
            "the secret of an OAuthClient",
            json!({ "kind": "OAuthClient", "secret": PLANTED, "grantMethod": "auto" }),
            "auto",
        ),
        (
            "the first start of a virtual machine",
            json!({ "cloudInitNoCloud": { "userData": format!("#cloud-config\nchpasswd: root:{PLANTED}") } }),
            "cloudInitNoCloud",
        ),
        (
            "the hash of a password",
            json!({ "passwd": { "users": [{ "name": "core", "passwordHash": format!("$6${PLANTED}") }] } }),
            "core",
        ),
        ("a short name of a password", env("DB_PASS", PLANTED.to_owned()), "DB_PASS"),
        (
            "a key in lower case",
            env("SECRET_KEY_BASE", format!("{PLANTED} 0123456789abcdef")),
            "SECRET_KEY_BASE",
        ),
        (
            "the older secrets of an OAuthClient",
            json!({ "kind": "OAuthClient", "additionalSecrets": [PLANTED], "grantMethod": "auto" }),
            "auto",
        ),
        (
            "a flag in a script",
            json!({ "args": ["-c", format!("etcdctl --user root:{PLANTED} get a; login --password {PLANTED} --debug")] }),
            "--debug",
        ),
        (
            "the address of a database",
            env("DSN", format!("me:{PLANTED}@tcp(db:3306)/app")),
            "db:3306",
        ),
        (
            "a webhook",
            env("HOOK", format!("https://hooks.slack.com/services/T0/B0/{PLANTED}")),
            "HOOK",
        ),
        (
            "passwords in quotes after their flags",
            map(
                "run.sh",
                format!("mysql --password '{PLANTED}'\ncurl -u \"me:{PLANTED}\" https://db"),
            ),
            "https://db",
        ),
        (
            "a user with a password after its flag",
            json!({ "command": ["curl", "-u", format!("me:{PLANTED}"), "https://db"] }),
            "https://db",
        ),
        (
            "a password in XML",
            map("settings.xml", format!("<user>me</user><password>{PLANTED}</password>")),
            "<user>me</user>",
        ),
        (
            "a password after an arrow",
            map("pipeline.conf", format!("user => \"me\"\npassword => \"{PLANTED}\"")),
            r#"user => \"me\""#,
        ),
        (
            "a password in SQL",
            map("init.sql", format!("CREATE USER me WITH PASSWORD '{PLANTED}';")),
            "CREATE USER me",
        ),
        (
            "a password with the shortest name",
            map("config.json", json!({ "user": "me", "pass": PLANTED }).to_string()),
            r#"\"user\":\"me\""#,
        ),
        (
            "a password on its own line in a template of YAML",
            map(
                "a.yaml",
                format!("{{{{ if .x }}}}\nuser: me\npassword: |\n  {PLANTED}\n{{{{ end }}}}\n"),
            ),
            "user: me",
        ),
        (
            "a short text in base64",
            map(
                "config",
                format!("source: data:;base64,{}", base64(&format!("password={PLANTED}"))),
            ),
            "source: data:",
        ),
        (
            "the value of a parameter",
            json!({ "adminPassword": { "value": PLANTED }, "region": { "value": "eu-west-1" } }),
            "eu-west-1",
        ),
        (
            "a list of keys and values",
            json!({ "parameters": [{ "key": "password", "value": PLANTED }] }),
            "parameters",
        ),
        (
            "a message of an event",
            json!({ "kind": "Event", "message": format!("GET /token failed: Authorization: Bearer {PLANTED}") }),
            "GET /token failed",
        ),
    ]
}

#[test]
fn objects_lose_their_secrets_and_nothing_else() {
    assert!(objects().len() >= 20);
    for (place, mut value, stays) in objects() {
        object(&mut value);
        let text = value.to_string();
        for secret in [PLANTED.to_owned(), base64(PLANTED), base64(&format!("user:{PLANTED}"))] {
            assert!(!text.contains(secret.trim_end_matches('=')), "{place}: {text}");
        }
        assert!(text.contains(stays), "{place}: {stays} is missing in {text}");
        let again = value.clone();
        object(&mut value);
        assert_eq!(value, again, "{place}: a second redaction changes something");
    }
}

#[test]
fn compressed_data_and_keys_without_a_frame_are_not_trusted() {
    let release = format!("H4sIAAAAAAAA{}", "A1b2".repeat(20));
    let key = format!("MIIEpAIBAAKCAQEA{}", "A1b2".repeat(20));
    let certificate = format!("MIIDdzCCAl+gAwIBAgIE{}", "A1b2".repeat(20));
    assert_eq!(text(&release), "<redacted>");
    assert_eq!(text(&key), "<redacted>");
    assert_eq!(text(&certificate), certificate);
}

/// Returns a log after its redaction.
fn redact_log(log: &str) -> String {
    let mut redactor = LogRedactor::default();
    log.lines().map(|line| redactor.line(line).into_owned() + "\n").collect()
}

#[test]
fn logs_lose_their_secrets() {
    let escaped =
        |password| json!({ "body": json!({ "password": password, "user": "me" }).to_string() });
    for line in [
        escaped(PLANTED.to_owned()).to_string(),
        escaped(format!("a\"{PLANTED}\\")).to_string(),
        json!({ "key": private_key(), "user": "me" }).to_string(),
        format!("I0201 10:00:00 user=me token={PLANTED}"),
        format!("user=me config={{Password:{PLANTED} Port:5432}}"),
        format!("user=me curl -H 'Authorization: Basic {}'", base64(&format!("me:{PLANTED}"))),
        format!("user=me GET {}", signed_url().replace('&', "\\u0026")),
        format!("user=me sha256~{PLANTED}AbCdEf0123456789"),
        format!("user=me login failed, password: {PLANTED}"),
        format!("user=me oc login -u kubeadmin -p {PLANTED} https://api:6443"),
        format!("user=me mysqladmin -p{PLANTED}; redis-cli -a '{PLANTED}' ping"),
        format!("user=me routing_key: {PLANTED}"),
        format!("user=me source: data:,proxy%20http%3A%2F%2Fme%3A{PLANTED}%40proxy"),
        format!("user=me source: data:text/plain,password%20%3D%20{PLANTED}"),
        format!("user=me jwt {}", jwt()),
        format!("user=me {}", json!({ "env": [{ "name": "DB_PASSWORD", "value": PLANTED }] })),
        format!("user=me Env:[{{Name:DB_PASSWORD Value:{PLANTED} ValueFrom:nil}}]"),
        format!(r#"user=me exec ["mysql" "--password" "{PLANTED}"]"#),
        format!(r#"user=me "token": string("{PLANTED}"),"#),
        format!("user=me Authorization: token {PLANTED}"),
        format!(
            r#"user=me Request Body: {{"kind":"Secret","metadata":{{}},"data":{{"a":"{}"}}}}"#,
            base64(PLANTED)
        ),
        format!(
            r#"user=me parse "postgres://me:a/{PLANTED}@db/prod": invalid port ":a" after host"#
        ),
    ] {
        let clean = redact_log(&format!("2026-02-01T10:00:00.123456789Z {line}"));
        assert!(!clean.contains(PLANTED) && !clean.contains(&base64(PLANTED)[..12]), "{clean}");
        assert!(clean.contains("me") && clean.contains("2026-02-01"), "{clean}");
    }
}

#[test]
fn a_private_key_on_many_lines_of_a_log_is_removed() {
    let stamp = |line: &str| format!("2026-02-01T10:00:00Z {line}\n");
    let key: String = private_key().lines().map(stamp).collect();
    let log = format!("{}{key}{}", stamp("before"), stamp("after"));
    let clean = redact_log(&log);
    assert!(!clean.contains("Pl4nted"), "{clean}");
    assert!(clean.contains("Z before\n") && clean.ends_with("Z after\n"), "{clean}");

    // The log begins in the middle of the key.
    let rest: String = log.split_inclusive('\n').skip(2).collect();
    let clean = redact_log(&rest);
    assert!(!clean.contains("Pl4nted") && clean.ends_with("Z after\n"), "{clean}");

    // The key is encrypted.
    let head = "KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,0123\n\n";
    let encrypted: String =
        private_key().replacen("KEY-----\n", head, 1).lines().map(stamp).collect();
    let clean = redact_log(&format!("{}{encrypted}{}", stamp("before"), stamp("after")));
    assert!(!clean.contains("Pl4nted") && clean.ends_with("Z after\n"), "{clean}");

    // The key has no end.
    let cut = redact_log(&format!(
        "{}{}",
        stamp("-----BEGIN PRIVATE KEY-----"),
        stamp("after").repeat(5)
    ));
    assert_eq!(cut.matches("Z after\n").count(), 1, "{cut}");

    // The command `base64` has written the key.
    let code = base64(&private_key());
    let lines: Vec<_> = code.as_bytes().chunks(76).map(String::from_utf8_lossy).collect();
    let log: String = lines.iter().map(|line| stamp(line)).collect();
    let clean = redact_log(&format!("{}{log}{}", stamp("before"), stamp("after").repeat(5)));
    assert!(lines.iter().all(|line| !clean.contains(&**line)), "{clean}");
    assert!(clean.contains("Z before\n") && clean.ends_with("Z after\n"), "{clean}");
}

#[test]
fn ordinary_lines_stay_as_they_are() {
    for line in [
        r#"2026-02-01T10:00:00Z {"level":"info","ts":"2026-02-01T10:00:00.1Z","caller":"etcdserver/server.go:744","msg":"compacted Raft logs","compact-index":12345}"#,
        r#"E0201 10:00:00.000001 1 reflector.go:147] failed to list *v1.Secret: secrets is forbidden: User "system:serviceaccount:clusters-prod:default" cannot list resource "secrets" in API group "" in the namespace "clusters-prod""#,
        r#"MountVolume.SetUp failed for volume "serving-cert" : secret "kas-server-crt" not found"#,
        r#"I0201 10:00:00 sync.go:12] "Synced" secret="clusters-prod/pull-secret-2" controller="hostedcluster""#,
        r#"FLAG: --kubelet-client-key="/etc/kubernetes/certs/kubelet/tls.key""#,
        "error: secret: pull-secret not found",
        "refreshing token: context deadline exceeded",
        "basic authentication is disabled, bearer tokens are not",
        "Pulled quay.io/openshift-release-dev/ocp-release@sha256:2d1b5b1a6a4e4f1c3a1c7ce0c9e0d5e2b8b9d6d3a7f0c1e2d3b4a59687786950",
        "docker://quay.io:443/openshift/etcd@sha256:2d1b5b1a6a4e4f1c3a1c7ce0c9e0d5e2b8b9d6d3a7f0c1e2d3b4a59687786950",
        "GET /apis/hypershift.openshift.io/v1beta1/namespaces/clusters/hostedclusters?limit=500&resourceVersion=0 200",
        "-----BEGIN CERTIFICATE-----",
        "",
    ] {
        assert_eq!(text(line), line);
        assert_eq!(redact_log(line).trim_end(), line);
    }
}

proptest! {
    /// Sentences, names, numbers, times and paths.
    #[test]
    fn ordinary_text_survives(words in prop::collection::vec("[A-Za-z]{1,12}|[a-z]{1,8}(-[a-z0-9]{1,8}){0,3}|[0-9]{1,9}|/[a-z/.]{1,30}|[a-z]{3}=[a-z0-9]{1,9}|[0-9]{2}:[0-9]{2}", 0..30)) {
        let line = words.join(" ");
        prop_assume!(!["token", "sig", "pwd", "basic", "bearer"].iter().any(|word| line.to_lowercase().contains(word)));
        prop_assert_eq!(text(&line), line.as_str());
        let value = json!({ "kind": "ConfigMap", "data": { "text": line } });
        let mut clean = value.clone();
        object(&mut clean);
        prop_assert_eq!(clean, value);
    }

    /// No text makes the redaction fail, and a password is found in all surroundings.
    #[test]
    fn a_password_is_found_between_any_words(before in "\\PC{0,40}", after in "\\PC{0,40}") {
        let line = format!("{before} password={PLANTED} {after}");
        prop_assert!(!text(&line).contains(PLANTED));
        let mut value = json!({ "data": { "text": line, "list": [before, after] } });
        object(&mut value);
        prop_assert!(!value.to_string().contains(PLANTED));
    }
}

#[test]
fn other_tools_can_decode_a_redacted_secret() {
    let mut secret = json!({ "kind": "Secret", "data": { "a": "AAAA" } });
    object(&mut secret);
    assert_eq!(STANDARD.decode(secret["data"]["a"].as_str().unwrap()).unwrap(), b"<redacted>");
}

#[test]
fn names_of_variables_and_headers_give_a_secret_away() {
    for (name, stays) in [
        ("DB_PASSWORD_PROD", false),
        ("Authorization", false),
        ("DB_PASSWORD_FILE", true),
        ("password-admin", false),
        ("password-file", true),
    ] {
        let mut pair = json!({ "name": name, "value": "Token short" });
        object(&mut pair);
        assert_eq!(pair["value"] == "Token short", stays, "{name}");
    }
}

#[test]
fn configuration_files_lose_their_passwords() {
    for (name, content) in [
        ("password.txt", "@"),
        (".pgpass", "db:5432:app:bob:@"),
        ("fluent.conf", "<match **>\n  password @\n  Splunk_Token @\n</match>\n"),
        ("app.env", "CLIENT_SECRET_PROD=@\npsk=@\n"),
        ("site.xml", r#"<property name="password" value="@"/>"#),
    ] {
        let mut map = json!({ "data": { name: content.replace('@', PLANTED) } });
        object(&mut map);
        assert!(!map.to_string().contains(PLANTED), "{map}");
    }
}

#[test]
fn commands_in_lists_lose_their_passwords() {
    for line in [
        "mysqladmin ping -uroot -p@ stays",
        "redis-cli -a @ stays",
        "redis-server --requirepass @ stays",
    ] {
        let mut command = json!(line.replace('@', "short").split(' ').collect::<Vec<_>>());
        object(&mut command);
        assert!(
            !command.to_string().contains("short") && command.to_string().contains("stays"),
            "{command}"
        );
    }
}

#[test]
fn files_in_config_maps_keep_no_secrets() {
    for file in [
        "[db]\npassword = my hunter2 horse\nport = 5432",
        "define('DB_PASSWORD', 'hunter2'); $c['password'] = 'hunter2';",
        "<name>db.password</name><value>hunter2</value><password>\n hunter2\n</password>",
        "PASS=hunter2\nauth_pass hunter2 # comment\nCookie: a=b; session=hunter2",
        "\x1b[36mpassword\x1b[0m=hunter2",
        "passwords:\n  admin: hunter2\nparams: [{name: DB_PASSWORD, default: hunter2}]",
        "redis://:a/hunter2@r:6379 postgres://u:it'shunter2@db/x password=ab'hunter2",
        "db_password_prod=hunter2",
        "HTTPS_PROXY=alice:hunter2@proxy.example:3128",
        "{{- if .Values.db }}\nkind: Secret\nstringData:\n  dsn: hunter2\n{{- end }}",
    ] {
        let mut map = json!({ "kind": "ConfigMap", "data": { "file": file } });
        object(&mut map);
        assert!(!map.to_string().contains("hunter2"), "{map}");
    }
}

#[test]
fn a_log_keeps_no_secret_in_yaml_or_in_bytes() {
    let mut log = LogRedactor::default();
    for line in [
        "- name: DB_PASSWORD",
        "  value: 75",
        "got password: [76 69 65 75]",
        r#"got {"X-Api-Key":["x75"],"password":{"value":"x75"}} url.Values{"password":[]string{"x75"}}"#,
        r#"set password = """x75""", adminPass=x75 DB_PASSWORD2=x75"#,
        "bindpw x75",
        // Go repeats the part of a password before a special character.
        r#"parse "http://me:x75/a@proxy:3128": invalid port ":x75" after host"#,
        r#"parse "http://me:x75": invalid port ":x75" after host"#,
        r#"{"error":"parse \"http://me:x75\": invalid port \":x75\" after host"}"#,
        r#"parse "http://me:a%75z@proxy:3128": invalid URL escape "%75z""#,
        r#"parse "http://me:x75 x75@proxy:3128": net/url: invalid userinfo"#,
        "password: |",
        "  x75",
        "stringData:",
        "  dsn: x75",
    ] {
        assert!(!log.line(&format!("2026-03-01T12:00:00.1Z {line}")).contains("75"), "{line}");
    }
}

#[test]
fn documents_in_documents_are_not_read_without_end() {
    let mut map = (0..8).fold(json!("innermost"), |inner, _| json!({ "file": inner.to_string() }));
    object(&mut map);
    assert!(!map.to_string().contains("innermost"), "{map}");
}

/// Without a limit, each level doubles the time.
#[test]
fn encodings_inside_encodings_are_not_followed_for_ever() {
    let nested =
        (0..24).fold("harmless text".to_owned(), |text, _| format!("data:,%20.{}", base64(&text)));
    assert_eq!(text(&nested), "data:,<redacted>");
}

#[test]
fn an_escape_before_base64_does_not_hide_a_token() {
    let code = base64(&format!("me:eyJhbGciOiJSUzUxMiJ9.{}.signature", "Ab1".repeat(40)));
    for escape in [r"\n", "%3D", r"\u003d", "\x1b[32m"] {
        assert!(text(&format!("got {escape}{code}")).ends_with("<redacted>"), "{escape}");
    }
}

#[test]
fn a_private_key_without_its_beginning_is_removed() {
    let message = "c2VjcmV0\nplanted+1234\n-----END RSA PRIVATE KEY-----\ncannot start";
    assert_eq!(text(message), "<redacted>\ncannot start");
}

#[test]
fn bytes_are_removed_as_go_prints_them() {
    for bytes in [
        "00000040  64 12 1a 48 45 58 4c 45  41 4b 2d 68 75 6e 74 65  |d..HEXLEAK-hunte|",
        "00000050  72 32                                             |r2|",
        "[123 34 97 117 116 104 115 34 58 123 34 113 117 97 121 46 105 111]",
    ] {
        assert_eq!(text(&format!("\t{bytes}")), "\t<redacted>");
    }
}

#[test]
fn the_settings_of_a_control_plane_that_only_look_like_secrets_stay() {
    let hash = "2674bbaa47eb38f5".repeat(8);
    let harmless = json!({
        "annotations": { "component.hypershift.openshift.io/config-hash": hash },
        "env": [
            { "name": "TOKEN_AUDIENCE", "value": "https://oidc.example.com/prod" },
            { "name": "TOKEN_MINTER_IMAGE", "value": "example.com/minter:1" },
        ],
    });
    let mut redacted = harmless.clone();
    object(&mut redacted);
    assert_eq!(redacted, harmless);

    let mut secrets =
        json!({ "other": hash, "component.hypershift.openshift.io/config-hash": jwt() });
    object(&mut secrets);
    assert!(
        !secrets.to_string().contains(&hash) && !secrets.to_string().contains(PLANTED),
        "{secrets}"
    );
}
