//! Compares our YAML with Kubernetes' own reader, which is part of `kubectl`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_core::input::Input;
use hcp_core::yaml;
use hcp_testkit::{KubeEnv, repeats};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

const WORDS: &str =
    "(?i-u:y|n|yes|no|on|off|true|false|null)|~|2026-01-02(T03:04:05Z)?|7e310452|1:30|=";
const NUMBERS: &str = "[-+]?(0[xob]|[0-9.])[-+0-9_.ef]{0,3}[0-9]?";

fn text() -> impl Strategy<Value = String> {
    prop_oneof![
        5 => WORDS,
        5 => NUMBERS,
        5 => "[ -~]{0,4}",
        20 => "(a|b|é| |\t|\n|\n|---|--|\\.\\.\\.|: |#|- |<<|\\.inf){0,7}",
        5 => "[a\n\r\0\u{1b}\u{7f}\u{85}\u{a0}\u{2028}\u{2029}\u{feff}\u{ffff}\u{1f600}]{1,4}",
        5 => "(?s).{0,6}",
        1 => (490..530_usize).prop_map(|words| "a ".repeat(words) + "z"),
    ]
}

fn value() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        12 => text().prop_map(Value::from),
        1 => any::<Option<bool>>().prop_map(Value::from),
        1 => any::<i64>().prop_map(Value::from),
        1 => any::<i32>().prop_map(|whole| Value::from(f64::from(whole) + 0.5)),
    ];
    leaf.prop_recursive(4, 16, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::vec((text(), inner), 0..4).prop_map(Value::from_iter),
        ]
    })
}

fn samples<S: Strategy>(strategy: &S) -> Vec<S::Value> {
    let mut runner = TestRunner::deterministic();
    (0..repeats(1_000, 20_000)).map(|_| strategy.new_tree(&mut runner).unwrap().current()).collect()
}

/// Returns the field `spec` of each text, as `kubectl` reads it and as we do.
fn read(env: &KubeEnv, texts: &[String]) -> Vec<(Value, Value)> {
    let head = "---\napiVersion: example.com/v1\nkind: Case\nmetadata: {name: a}\n";
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, format!("{head}{}", texts.join(head))).unwrap();
    let arguments = ["label", "--local", "a=b", "--output=json", "--filename"];
    let output = env.kubectl().args(arguments).arg(file.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let theirs = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    let theirs = theirs.map(|object| object.unwrap()["spec"].take());
    let input = Input::read([&file]).unwrap();
    let ours = input.documents().map(|object| object.unwrap().to_json().unwrap()["spec"].take());
    let both: Vec<_> = theirs.zip(ours).collect();
    assert_eq!(both.len(), texts.len());
    both
}

#[tokio::test]
async fn kubernetes_reads_what_we_write_and_we_read_as_it_does() {
    let env = KubeEnv::builder().start().await.unwrap();
    let mut values = samples(&value());
    values.push("\tat the start of a message\nof two lines".into());
    let write = |value| yaml::to_string(&json!({ "spec": value })).unwrap();
    let texts: Vec<_> = values.iter().map(write).collect();
    for ((value, text), (theirs, ours)) in values.iter().zip(&texts).zip(read(&env, &texts)) {
        assert_eq!((&theirs, &ours), (value, value), "{text}");
    }

    let mut written = samples(&prop_oneof![1 => WORDS, 4 => NUMBERS]);
    let others = [
        "[&a {a: 1, b: 1}, {<<: *a, b: 2}, {b: 2, <<: *a}, {<<: [{a: 3}, *a]}, {!!merge <<: *a}]",
        "[!!str 1, !!int '1', !other 1]",
        "!!str",
        ">\n  a\n  b",
    ];
    written.extend(others.map(str::to_owned));
    let texts: Vec<_> = written.iter().map(|text| format!("spec: {text}\n")).collect();
    for (text, (theirs, ours)) in texts.iter().zip(read(&env, &texts)) {
        // Go writes 1.0 as 1, and `serde_json` may round the last bit.
        let is_near = |(a, b): (f64, f64)| (a - b).abs() <= a.abs() * 1e-15;
        let is_same = theirs == ours || theirs.as_f64().zip(ours.as_f64()).is_some_and(is_near);
        assert!(is_same, "{text}: {theirs} and {ours}");
    }
}
