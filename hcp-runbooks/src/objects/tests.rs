//! Tables for the rules of this module. `tests/dump/objects.rs` has the journeys on real servers.

use aes::cipher::{Array, BlockModeEncrypt as _, KeyIvInit as _};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};

use super::{
    KeyError, Keys, Note, Object, ObjectId, ObjectsError, Selector, Unreadable, diff, protobuf,
};

const KEY: &[u8; 32] = b"\n123456789abcdef0123456789abcd\xff ";

fn decode(bytes: &[u8]) -> Result<Object, Unreadable> {
    Object::decode(ObjectId::of_key(b"/registry/things/shop/a").unwrap(), bytes)
}

fn from_yaml(yaml: &str) -> Object {
    let mut content: Value = serde_saphyr::from_str(yaml).unwrap();
    content["metadata"]["name"] = "a".into();
    decode(content.to_string().as_bytes()).unwrap()
}

/// Encodes a protobuf field of less than 128 bytes.
fn field(number: u8, content: &[u8]) -> Vec<u8> {
    [&[(number << 3) | 2, content.len().try_into().unwrap()], content].concat()
}

fn stored(kind: &str, metadata: &[u8]) -> Vec<u8> {
    let header = [field(1, b"v1"), field(2, kind.as_bytes())].concat();
    [protobuf::MAGIC, &field(1, &header), &field(2, &field(1, metadata))].concat()
}

fn encrypted() -> Vec<u8> {
    let (mut block, iv) = (*b"k8s\0plain text\x02\x02", [9; 16]);
    let mut cipher = cbc::Encryptor::<aes::Aes256>::new_from_slices(KEY, &iv).unwrap();
    cipher.encrypt_blocks(Array::slice_as_chunks_mut(&mut block).0);
    [b"k8s:enc:aescbc:v1:key-1:".as_slice(), &iv, &block].concat()
}

/// Returns objects in protobuf, each with the JSON that Go writes for it.
fn written_by_go() -> Vec<(Vec<u8>, Value)> {
    let lines = include_str!("../../tests/data/objects/written-by-go.txt").lines();
    let pairs =
        lines.filter(|line| !line.starts_with('#')).map(|line| line.split_once(' ').unwrap());
    pairs
        .map(|(bytes, json)| (BASE64_STANDARD.decode(bytes).unwrap(), json.parse().unwrap()))
        .collect()
}

#[test]
fn keys_of_etcd_name_their_objects() {
    for (key, expected) in [
        ("/registry/pods/shop/a.b", Some("pods shop/a.b")),
        ("/kubernetes.io/minions/a", Some("nodes a")),
        ("/kubernetes.io/ingressclasses/a", Some("ingressclasses a")),
        ("/kubernetes.io/config.openshift.io/ingresses/a", Some("ingresses.config.openshift.io a")),
        ("/openshift.io/routes/shop/a", Some("routes shop/a")),
        ("/openshift.io/oauth/clients/console", Some("oauthclients console")),
        ("/openshift.io/useridentities/ldap:a", Some("identities ldap:a")),
        ("/registry/clusterroles/a\nb", Some(r"clusterroles a\nb")),
        ("/registry/ranges/serviceips", None),
        ("/registry/health", None),
        ("compact_rev_key", None),
    ] {
        assert_eq!(ObjectId::of_key(key.as_bytes()).map(|id| id.to_string()).as_deref(), expected);
    }
}

#[test]
fn resources_are_named_as_in_kubectl() {
    for (word, stored, expected) in [
        ("deployments.apps", "deployments", true),
        ("deploy.apps", "deployments", true),
        ("deployments.example.com", "deployments", false),
        ("NetworkPolicy", "networkpolicies", true),
        ("route.route.openshift.io", "routes", true),
        ("ingress", "config.openshift.io/ingresses", true),
        ("ingress.networking.k8s.io", "config.openshift.io/ingresses", false),
        ("gateway.example.com", "example.com/gateways", true),
        ("pod", "podtemplates", false),
    ] {
        let id = ObjectId::of_key(format!("/registry/{stored}/a").as_bytes()).unwrap();
        assert_eq!(Selector::of(word).matcher().matches(&id), expected, "{word}");
    }
}

#[test]
fn openshifts_kinds_are_printed_as_go_prints_them() {
    let samples = written_by_go();
    assert!(!samples.is_empty());
    for (bytes, expected) in samples {
        let object = decode(&bytes).unwrap();
        assert_eq!((object.content.to_string(), object.notes), (expected.to_string(), Vec::new()));
    }
}

#[test]
fn damaged_values_give_an_error_or_an_object() {
    let (samples, mut random) = (written_by_go(), fastrand::Rng::with_seed(1));
    let mut errors = 0;
    for _ in 0..hcp_testkit::repeats(300, 10_000) {
        let mut bytes = random.choice(&samples).unwrap().0.clone();
        *random.choice(&mut bytes).unwrap() = random.u8(..);
        match decode(&bytes) {
            Ok(object) => {
                assert!(object.to_yaml().unwrap().contains("kind: "));
                match object.for_apply() {
                    Ok(object) => assert!(object.to_yaml().unwrap().contains("kind: ")),
                    Err(error) => assert!(matches!(error, ObjectsError::UnknownField { .. })),
                }
            }
            Err(_) => errors += 1,
        }
    }
    assert!(errors > 0);
    for bytes in ["", "k8s\0", "[]", "1", r#"{"kind":"A","metadata":1}"#] {
        assert!(matches!(decode(bytes.as_bytes()), Err(Unreadable::Malformed { .. })), "{bytes}");
    }
}

#[test]
fn unknown_fields_and_kinds_are_reported() {
    let [old, new] =
        [b"old", b"new"].map(|value| decode(&stored("Secret", &field(15, value))).unwrap());
    let refusal = old.clone().for_apply().unwrap_err();
    assert!(matches!(refusal, ObjectsError::UnknownField { .. }), "{refusal}");
    let mut in_status = old.clone();
    for note in &mut in_status.notes {
        if let Note::UnknownField(field) = note {
            field.parent = hcp_core::JsonPath::fields("status.loadBalancer");
        }
    }
    in_status.for_apply().unwrap();
    let yaml = old.to_yaml().unwrap();
    assert!(yaml.starts_with("# INCOMPLETE: protobuf field 15 of metadata is unknown"), "{yaml}");
    assert_eq!(diff::compare(&old, &old, false), None);
    assert_eq!(
        json!(diff::compare(&old, &new, false)),
        json!({ "change": "modified", "fields": [], "unknown_fields": [{ "parent": "metadata", "number": 15 }] })
    );
    assert!(matches!(decode(&stored("Future", b"")), Err(Unreadable::UnknownKind { .. })));
}

#[test]
fn a_string_that_was_cut_within_a_character_is_read() {
    let object = decode(&stored("Event", &field(1, b"a\xe4\xbd"))).unwrap();
    assert_eq!(object.content["metadata"]["name"], "a\u{fffd}\u{fffd}");
}

#[test]
fn a_key_is_read_in_each_form() {
    let key = BASE64_STANDARD.encode(KEY);
    let secret = json!({ "kind": "Secret", "data": { "key": key } });
    let providers =
        json!([{ "identity": {} }, { "aescbc": { "keys": [{ "name": "a", "secret": key }] } }]);
    let config =
        json!({ "kind": "EncryptionConfiguration", "resources": [{ "providers": providers }] })
            .to_string();
    let texts = [
        format!("{key}\r\n"),
        format!("\u{feff}kind: Namespace\n---\nkind: Secret\ndata:\n  key: {key}\n"),
        json!({ "kind": "List", "items": [secret] }).to_string(),
        json!({ "kind": "Secret", "data": { "config.yaml": BASE64_STANDARD.encode(&config) } })
            .to_string(),
        config,
    ];
    for input in texts
        .map(String::into_bytes)
        .into_iter()
        .chain([KEY.to_vec(), [KEY.as_slice(), b"\n"].concat()])
    {
        let keys = Keys::parse(&input).unwrap();
        assert_eq!(*keys.decrypt("", &encrypted()).unwrap(), *b"k8s\0plain text");
        assert_eq!(format!("{keys:?}"), "Keys { .. }");
    }
}

#[test]
fn bad_key_files_are_refused() {
    assert!(matches!(Keys::parse(b""), Err(KeyError::UnknownForm)));
    assert!(matches!(Keys::parse(b"kind: Secret\ndata: {key: "), Err(KeyError::Syntax(2))));
    assert!(matches!(Keys::parse(b"kind: Secret"), Err(KeyError::NoKey)));
    assert!(matches!(Keys::parse(b"kind: Secret\ndata: {key: YQ==}"), Err(KeyError::BadKey(_))));
}

#[test]
fn a_wrong_key_is_noticed_even_if_the_padding_fits() {
    let mut random = fastrand::Rng::with_seed(1);
    let keys = Keys((0..2_000).map(|_| random.u128(..).to_le_bytes().repeat(2)).collect());
    assert_eq!(keys.decrypt("", &encrypted()), Err(Unreadable::WrongKey { name: "key-1".into() }));
}

#[test]
fn other_ciphertexts_are_named() {
    for (value, expected) in [
        ("k8s:enc:kms:v2:awskmskey-1:x", r#"KMS plugin "awskmskey-1""#),
        ("k8s:enc:future:v1:a:x", r#""future", but only aescbc"#),
        ("k8s:enc:aesgcm:v1:a:x", "too short"),
        ("k8s:enc:aescbc:v1:a:x", "whole blocks"),
    ] {
        let error =
            Keys::parse(KEY).unwrap().decrypt("", value.as_bytes()).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn secrets_are_hidden_in_objects_and_diffs() {
    for yaml in [
        "{kind: Secret, data: {a: PRIVATE}}",
        "{kind: Secret, data: {hidden: PRIVATE}}",
        "{kind: Secret, metadata: {annotations: {openshift.io/token-secret.value: PRIVATE}}}",
        "{kind: Route, spec: {tls: {key: PRIVATE}}}",
        r#"{kind: Route, metadata: {annotations: {applied: '{"kind":"Route","spec":{"tls":{"key":"PRIVATE"}}}'}}}"#,
        "{kind: OAuthClient, secret: PRIVATE, additionalSecrets: [PRIVATE]}",
        "{kind: BuildConfig, spec: {triggers: [{type: GitHub, github: {secret: PRIVATE}}]}}",
        "{kind: Template, objects: [{kind: Secret, stringData: {a: PRIVATE}}]}",
    ] {
        let mut object = from_yaml(yaml);
        assert!(!format!("{object:?}").contains("PRIVATE"));
        for other in [from_yaml("kind: Empty"), from_yaml(&yaml.replace("PRIVATE", "PRIVATE2"))] {
            for show in [false, true] {
                let change = diff::compare(&object, &other, show).unwrap();
                assert_eq!(json!(change).to_string().contains("PRIVATE"), show, "{yaml}");
                assert!(!format!("{change:?}").contains("PRIVATE"));
            }
        }
        object.hide_secrets();
        assert!(!json!(object).to_string().contains("PRIVATE"), "{yaml}");
        assert!(object.for_apply().is_err(), "{yaml}");
    }
    let mut binding = from_yaml("{kind: Binding, spec: {from: {kind: Secret, name: login}}}");
    binding.hide_secrets();
    assert_eq!(binding.notes, []);
}

#[test]
fn the_form_for_apply_names_what_it_removes() {
    for (kind, stored, expected, notes) in [
        ("Pod", "metadata: {uid: u, ownerReferences: [{}]}, status: {}", "", 1),
        ("Pod", "spec: {nodeName: a, ephemeralContainers: [{}]}", "spec: {nodeName: a}", 1),
        ("Service", "spec: {clusterIP: 10.0.0.9, clusterIPs: [10.0.0.9]}", "spec: {}", 2),
        ("Service", "spec: {clusterIP: None}", "spec: {clusterIP: None}", 0),
        (
            "PersistentVolume",
            "spec: {claimRef: {name: a, uid: u}}",
            "spec: {claimRef: {name: a}}",
            1,
        ),
        (
            "PersistentVolumeClaim",
            "metadata: {annotations: {pv.kubernetes.io/bind-completed: 'yes'}}",
            "",
            1,
        ),
        ("PersistentVolumeClaim", "spec: {volumeName: a}", "spec: {volumeName: a}", 1),
        ("Secret", "data: {token: a}", "data: {token: a}", 0),
    ] {
        let object = |fields| from_yaml(&format!("{{apiVersion: v1, kind: {kind}, {fields}}}"));
        let applied = object(stored).for_apply().unwrap();
        assert_eq!((applied.content, applied.notes.len()), (object(expected).content, notes));
    }
}

#[test]
fn the_conversion_webhook_of_a_definition_gets_its_place_in_v1() {
    let object = from_yaml(
        "{apiVersion: apiextensions.k8s.io/v1beta1, kind: CustomResourceDefinition, \
         spec: {conversion: {webhookClientConfig: {url: u}, conversionReviewVersions: [v1]}}}",
    );
    let webhook = json!({ "clientConfig": { "url": "u" }, "conversionReviewVersions": ["v1"] });
    assert_eq!(object.content["spec"]["conversion"], json!({ "webhook": webhook }));
}

#[test]
fn pushed_tags_of_an_image_stream_are_not_dropped_in_silence() {
    for (spec, is_named) in
        [("[]", true), ("[{name: a}]", true), ("[{name: a, from: {name: b}}]", false)]
    {
        let stream = from_yaml(&format!(
            "{{apiVersion: image.openshift.io/v1, kind: ImageStream, spec: {{tags: {spec}}}, status: {{tags: [{{tag: a}}]}}}}"
        ));
        let yaml = stream.for_apply().unwrap().to_yaml().unwrap();
        assert_eq!(yaml.contains("# removed status.tags: PUSHED TAGS"), is_named, "{yaml}");
    }
}
