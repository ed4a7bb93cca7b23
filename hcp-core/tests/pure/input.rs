//! The forms in which people have their files, and the errors about them.

#![expect(clippy::unwrap_used, reason = "tests")]

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;

use hcp_core::Rule as _;
use hcp_core::input::{Document, Input, InputError, InputRule, MAX_BYTES};

fn file(bytes: impl Into<Vec<u8>>) -> Input {
    Input::from_bytes("f.yaml", bytes).unwrap()
}

/// Returns the kind of each object or the id of its error, each with its line.
fn found(input: &Input) -> String {
    let describe = |object: Result<Document, InputError>| match object {
        Ok(object) => format!("{}:{}", object.kind(), object.place().line),
        Err(error) => format!("{}:{}", error.rule.id(), error.place.line),
    };
    input.objects().map(describe).collect::<Vec<_>>().join(" ")
}

#[test]
fn every_form_is_read_in_every_encoding() {
    for (text, expected) in [
        ("", ""),
        ("kind: A\n---\n\u{feff}kind: B", "A:1 B:3"),
        ("%YAML 1.1\n---\nkind: A\n...\n%YAML 1.1\n--- {kind: B}", "A:3 B:6"),
        ("---\n# Source: empty.yaml\n---\n# Source: a.yaml\nkind: A\n", "A:5"),
        ("Pulled: a:1\nDigest: sha256:0\n---\nkind: A\n", "A:4"),
        ("NAME: a\nHOOKS:\nMANIFEST:\n---\nkind: A\n\nNOTES:\n1. Run: this: now\n", "A:5"),
        ("kind: List\nitems:\n- kind: A\n- {kind: BList, items: [{spec: 1}]}", "A:3 B:4"),
        ("{kind: AList, items: null, metadata: {continue: more}}", "incomplete-list:1"),
        ("[\n\t{\"kind\":\t\"A\"},\n\t{\"kind\":\"B\",\"a\":\"\\ud83d\\ude00\\/\"}\n]", "A:2 B:3"),
        ("{\"kind\": \"A\"}\n{\"kind\": \"B\"}\n{\"kind\"", "A:1 B:2 syntax:3"),
        ("kind: A\n---\na: b\n c: d\n---\nkind: B", "A:1 syntax:4 B:6"),
        ("kind: A\nkind: B", "no-separator:2"),
        ("kind: A\nname: {{ .Values.name }}", "complex-key:2"),
        ("&a [*a]", "aliases:1"),
        ("kind: \"it\\'s\"\n---\na: \"\\'\"\nkind: 'A\\'", "it's:1 A\\:3"),
        ("a: \"\\'\"\nkind: \"\\\\'\"\n---\nkind: \"\\'\\q\"", "\\':1 syntax:4"),
        (
            "kind: Template\nobjects:\n- kind: ${K}-${L}\nparameters: [{name: K, value: A}]",
            "A-${L}:3",
        ),
        ("kind: ManifestWork\nspec: {workload: {manifests: [{kind: A}, {kind: B}]}}", "A:2 B:2"),
        ("kind: ManifestWork\nspec: {workload: {manifests: [], manifests: []}}", "repeated-key:2"),
        (
            "kind: SyncSet\nspec: {resources: [{kind: A}], patches: [{kind: NodePool}]}",
            "A:2 wrapped:2",
        ),
        (
            "kind: Policy\nspec:\n  policy-templates:\n  - objectDefinition:\n      \
             kind: ConfigurationPolicy\n      spec:\n        object-templates:\n        \
             - {objectDefinition: {kind: A}}\n        \
             - {objectDefinition: {kind: B}, complianceType: mustnothave}",
            "A:8",
        ),
        (
            "kind: ConfigurationPolicy\nspec: {object-templates-raw: '{{ if }} NodePool'}",
            "wrapped:2",
        ),
        ("kind: Policy\nspec: {rules: []}", "Policy:1"),
        (
            "kind: Box\nspec:\n  in: {apiVersion: hypershift.openshift.io/v1beta1, kind: NodePool, spec: {}}",
            "Box:1 wrapped:3",
        ),
    ] {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        for text in [text, &windows] {
            let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect();
            for bytes in
                [text.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)]
            {
                assert_eq!(found(&file(bytes)), expected, "{text:?}");
            }
        }
    }
    for bytes in [&b"a: b\nc: \xe9"[..], b"a: b\n\0c: d"] {
        let error = Input::from_bytes("f.yaml", bytes).unwrap_err();
        assert_eq!((error.place.line, error.rule), (2, InputRule::Encoding));
    }
}

#[test]
fn a_directory_stands_for_the_objects_below_it() {
    let root = tempfile::tempdir().unwrap();
    assert_eq!(Input::read([&root]).unwrap_err().rule.id(), "nothing-found");
    fs::create_dir(root.path().join("a")).unwrap();
    for (name, text) in [
        ("b.json", r#"{"kind": "B"}"#),
        ("a/z.YML", "kind: A"),
        ("values.yaml", "replicas: 3"),
        (".hidden.yaml", "["),
        ("README.md", "["),
    ] {
        fs::write(root.path().join(name), text).unwrap();
    }
    let input = Input::read([&root]).unwrap();
    assert_eq!((&*found(&input), input.documents().count()), ("A:1 B:1", 3));

    let large = root.path().join("large.yaml");
    assert!(Input::read([&large]).unwrap_err().to_string().contains("large.yaml: "));
    fs::File::create(&large).unwrap().set_len(MAX_BYTES).unwrap();
    assert_eq!(Input::read([&root]).unwrap_err().rule, InputRule::TooLarge);
}

#[test]
fn errors_name_the_line_and_no_value() {
    for text in [
        "a: hunter2",
        "a: \"hunter2",
        "a: *hunter2",
        "a: hunter2: b",
        "a: 'hunter2, expected b'",
        "z: hunter2",
    ] {
        let input = file(format!("---\n---\nz: 1\n{text}"));
        let error =
            input.single().and_then(|only| only.parse::<BTreeMap<String, u8>>()).unwrap_err();
        let shown = format!("{error} {error:?} {input:?} {:?}", input.single());
        assert!(
            shown.starts_with("f.yaml, line 4, column ") && !shown.contains("hunter2"),
            "{shown}"
        );
    }
}

#[test]
fn an_embedded_text_has_the_lines_of_its_file() {
    for (text, place) in [
        ("\nconfig: |\n  a: 1\n  b: 2\n", "f.yaml, line 4"),
        ("config: |\n\n\n  a: 1\n  b: 2\n", "f.yaml, line 5"),
        ("\n\nconfig: \"a: 1\\nb: 2\"", "f.yaml, line 3, in its text, line 2"),
    ] {
        let inner = Input::embedded(&file(text).single().unwrap().get("config").unwrap()).unwrap();
        assert_eq!(inner.single().unwrap().get("b").unwrap().place().to_string(), place);
    }
}

#[test]
fn aliases_and_nesting_are_limited_but_a_fleet_fits() {
    let chain = |first: &str, levels, width| {
        (0..levels).fold(format!("- &a0 {first}\n"), |mut text, level| {
            writeln!(text, "- &a{} [{}]", level + 1, format!("*a{level},").repeat(width)).unwrap();
            text
        })
    };
    for (text, rule) in [
        (chain(&"x".repeat(100_000), 3, 30), InputRule::Aliases),
        (chain("[]", 30, 9), InputRule::Aliases),
        (chain("x", 200, 1), InputRule::TooDeep),
        ("[".repeat(100_000), InputRule::TooDeep),
        ("- ".repeat(129), InputRule::TooDeep),
    ] {
        assert_eq!(file(text).single().unwrap_err().rule, rule);
    }
    let clusters = "- {kind: HostedCluster, spec: *spec}\n".repeat(10_000);
    let fleet = file(format!("- spec: &spec [{}]\n{clusters}", "value,".repeat(80)));
    assert_eq!(fleet.objects().flatten().count(), 10_001);
}
