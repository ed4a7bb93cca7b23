//! Services retry, give up and give hints by the predicates of an error. The table has them for each cause.

use std::fmt::Write as _;
use std::io;

use object_store::Error;

use crate::backup::store::objects::failed;
use crate::backup::store::source::source;
use crate::backup::{BackupError, BackupStore, DataChoice, Moment};
use crate::diagnosis::{DiagnosisPolicy, History, diagnose};
use crate::health::{HashKv, MemberObservation, Observation, ProbeError, ProbeErrorKind as Kind};
use crate::recovery::look;

type Cases = Vec<(String, BackupError)>;

fn of_stores() -> Cases {
    let answers = [
        "Connection refused (os error 111)",
        "status code: 400 Bad Request",
        "status code: 400 <Code>RequestTimeout</Code>",
        "status code: 403 Forbidden",
        "status code: 403 <Code>QuotaExceeded</Code>",
        "status code: 403 <Code>RetentionPolicyNotMet</Code>",
        "status code: 429 Too Many Requests",
        "status code: 501 <Code>NotImplemented</Code>",
        "status code: 503 Service Unavailable",
        "invalid peer certificate: UnknownIssuer",
        "a request failed for key a: No (code: AccessDenied)",
    ];
    let of_buckets = answers.map(|it| Error::Generic { store: "S3", source: it.into() });
    let cause = |code| Box::new(io::Error::from_raw_os_error(code));
    let of_directories = [
        Error::Generic { store: "LocalFileSystem", source: cause(13) },
        Error::Generic { store: "LocalFileSystem", source: cause(28) },
        Error::NotFound { path: "main".to_owned(), source: cause(2) },
    ];
    let errors = of_buckets.into_iter().chain(of_directories);
    errors.map(|error| (error.to_string(), failed("write", &"main".into(), &error))).collect()
}

fn of_members() -> Cases {
    let distrust = |case: &str, seen: &Observation| {
        let diagnosis = diagnose(seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        (format!("members: {case}"), source("main", seen, &diagnosis, None).unwrap_err())
    };
    let mut cases = Vec::new();
    for (kind, message) in [
        (Kind::ConnectionRefused, "refused"),
        (Kind::ConnectionLost, "connection reset by peer"),
        (Kind::Timeout, "no answer"),
        (Kind::UnknownHost, "no such host"),
        (Kind::Unreachable, "no route"),
        (Kind::Overloaded, "too many requests"),
        (Kind::NotProbed, "not asked"),
        (Kind::Tunnel, "no answer"),
        (Kind::Tunnel, "pods \"etcd-0\" is forbidden: User \"a\""),
        (Kind::BadAnswer, "no gRPC"),
        (Kind::UntrustedServer, "unknown issuer"),
        (Kind::ServerNameMismatch, "another name"),
        (Kind::Unauthorized, "etcdserver: authentication failed"),
        (Kind::Unauthorized, "etcdserver: permission denied"),
    ] {
        let (mut seen, error) = (look(&[(9, 9); 3], None), ProbeError::new(kind, message));
        for member in &mut seen.members {
            *member = MemberObservation::unanswered(member.name.clone(), &error);
        }
        cases.push(distrust(&format!("{kind:?}, {message}"), &seen));
    }
    let mut seen = look(&[(9, 9); 3], None);
    cases.push(distrust("not compared", &seen));
    for member in &mut seen.members {
        member.read = Err(ProbeError::new(Kind::NoLeader, ""));
    }
    cases.push(distrust("no leader", &seen));
    for (hash, member) in (0..).zip(&mut seen.members) {
        member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
    }
    cases.push(distrust("different data", &seen));
    cases
}

async fn of_requests() -> Cases {
    let store = BackupStore::directory("tests/data/released/store-stepped").unwrap();
    let cluster = store.clusters().await.unwrap().remove(0);
    let at = |text: &str| DataChoice::At(text.parse::<Moment>().unwrap());
    let mut cases = Vec::new();
    for (case, cluster, choice) in [
        ("no backups", "other", DataChoice::default()),
        ("no backups, at a time", "other", at("2020-01-01T00:00:00Z")),
        ("no such backup", &cluster, DataChoice::Backup("20200101T000000.000Z".to_owned())),
        ("a time before the recording", &cluster, at("2020-01-01T00:00:00Z")),
        ("a time that has yet to come", &cluster, at("2999-01-01T00:00:00Z")),
        ("a revision after the recording", &cluster, at("1000")),
    ] {
        cases.push((case.to_owned(), Box::pin(store.choose(cluster, &choice)).await.unwrap_err()));
    }
    cases.push(("no recipients".to_owned(), store.codec.for_attachments().unwrap_err()));

    let store = BackupStore::directory("tests/data/released/store-branches").unwrap();
    let backup = store.list("main").await.unwrap().remove(0);
    let drill = Box::pin(store.with_programs("/nowhere").drill(&backup)).await;
    cases.push(("no programs".to_owned(), drill.unwrap_err()));
    cases
}

#[tokio::test]
async fn each_cause_has_the_predicates_of_the_table() {
    let mut table = String::new();
    for (case, error) in of_stores().into_iter().chain(of_members()).chain(of_requests().await) {
        let predicates = [
            ("retryable", error.is_retryable()),
            ("fatal", error.is_fatal()),
            ("forbidden", error.is_forbidden()),
            ("locked", error.is_locked()),
            ("needs-recipients", error.needs_recipients()),
            ("needs-signing-key", error.needs_signing_key()),
            ("needs-programs", error.needs_programs()),
        ];
        let held: Vec<_> = predicates.iter().filter(|it| it.1).map(|it| it.0).collect();
        writeln!(table, "[{}] {case}", held.join(" ")).unwrap();
    }
    let expected = include_str!("../../../../tests/data/error-predicates.txt");
    assert!(table == expected, "the table is now:\n{table}");
}

#[tokio::test]
async fn missing_data_have_three_kinds() {
    let kinds = of_requests().await.into_iter().filter_map(|(_, error)| match error {
        BackupError::NoBackups { cluster, .. } => Some(cluster),
        BackupError::NoSuchBackup { id, .. } => Some(id),
        BackupError::NotRecorded { is_pending, .. } => Some(format!("pending: {is_pending}")),
        _ => None,
    });
    assert_eq!(
        kinds.collect::<Vec<_>>(),
        [
            "other",
            "other",
            "20200101T000000.000Z",
            "pending: false",
            "pending: true",
            "pending: true"
        ]
    );
}
