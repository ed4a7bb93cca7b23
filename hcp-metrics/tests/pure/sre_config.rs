//! SRE configurations: the example of the documentation, and invalid ones.
#![cfg(feature = "yaml")]

use hcp_core::{Rule as _, Severity};
use hcp_metrics::lint::lint_sre_text;
use hcp_metrics::relabel::{Action, Rule};
use hcp_metrics::sets::{
    Component, ConfigHash, Edition, MetricSets, MetricsSet, SreConfig, SreError, SreSource,
};
use std::collections::BTreeMap;

const EXAMPLE: &str = include_str!("../data/sre-metric-set.yaml");

#[test]
fn the_documented_example_is_accepted_whole() {
    let config = SreConfig::parse(EXAMPLE).unwrap();
    // The findings are about lists of bounds that Prometheus 3 writes differently.
    let report = config.lint();
    assert_eq!(report, lint_sre_text(EXAMPLE));
    let found: Vec<_> = report.findings.iter().map(|f| (f.rule.id(), f.path.to_string())).collect();
    let at = |component| ("bound-form", format!("{component}.regex"));
    assert_eq!(found, [at("kubeAPIServer[10]"), at("openshiftAPIServer[3]")]);
    let counts: Vec<_> = config.components().map(|c| (c.name(), config.rules(c).len())).collect();
    let expected = [
        ("kube-apiserver", 11),
        ("kube-controller-manager", 3),
        ("openshift-apiserver", 4),
        ("openshift-controller-manager", 1),
        ("openshift-route-controller-manager", 1),
        ("cluster-version-operator", 1),
        ("olm-operator", 1),
        ("catalog-operator", 1),
    ];
    assert_eq!(counts, expected);
    assert_eq!(SreConfig::parse_compatible(EXAMPLE).unwrap(), config);
}

/// The example drops what a stand-alone 4.15 cluster drops, except for two underscores in the expressions.
#[test]
fn the_documented_example_nearly_equals_the_set_all_of_its_release() {
    let sets = MetricSets::new(Edition::V4_15).with_sre(SreConfig::parse(EXAMPLE).unwrap());
    let mut differences = Vec::new();
    for component in Component::ALL {
        let sre = sets.rules(component, MetricsSet::Sre).unwrap();
        let all = sets.rules(component, MetricsSet::All).unwrap();
        assert_eq!(sre.len(), all.len(), "{component}");
        for (sre, all) in sre.into_iter().zip(all).filter(|(sre, all)| sre != all) {
            differences.push((component, sre.regex.unwrap(), all.regex.unwrap()));
        }
    }
    let differ = |name: &str| {
        let base = format!("apiserver_admission_{name}_admission_latencies_seconds");
        (Component::KubeApiServer, format!("{base}.*"), format!("{base}_.*"))
    };
    assert_eq!(differences, [differ("controller"), differ("step")]);
}

#[test]
fn everything_wrong_is_said_at_once() {
    let text = "\
kubeApiServer:
- {action: drop, regex: 'a.*', sourceLabels: [__name__]}
etcd:
- {action: dorp, regex: 'a', sourceLabels: [__name__]}
- {action: drop, regex: 'a(b', sourceLabels: [__name__]}
- {action: hashmod, sourceLabels: [a], targetLabel: b, modulus: -1}
- {action: drop, regex: '', sourceLabels: [__name__]}
- {action: dRoP, regex: 5, source_labels: [__name__]}
- nonsense
olm:
cvo: {action: drop}
controlPlaneOperator: []
konnectivity: []
";
    insta::assert_snapshot!(SreConfig::parse(text).unwrap_err().report);
}

#[test]
fn the_compatible_reading_accepts_what_hypershift_accepts() {
    let text = "\
kubeapiserver: [{Action: Drop, REGEX: 'a(b', sourceLabels: [__name__], comment: none}]
konnectivity: 5
etcd:
etcd: [{action: keep, regex: ''}]
";
    assert!(SreConfig::parse(text).is_err());
    // HyperShift accepts any value for an unknown key. This reading accepts only a list.
    let config = SreConfig::parse_compatible(&text.replace("konnectivity: 5", "konnectivity: []"));
    let config = config.unwrap();
    let rule = Rule::drop_names("a(b");
    assert_eq!(config.rules(Component::KubeApiServer), [rule]);
    assert_eq!(config.rules(Component::Etcd), [Rule::new(Action::Keep)]);
    assert!(config.lint().findings.iter().all(|finding| finding.severity == Severity::Warning));
}

#[test]
fn a_text_that_is_not_a_map_is_broken_in_both_readings() {
    for text in ["[]", "5", "etcd", "a: [", "etcd: [[]]", "etcd: 5", "etcd: [{modulus: 1.5}]"] {
        for result in [SreConfig::parse(text), SreConfig::parse_compatible(text)] {
            let error = result.unwrap_err();
            assert!(!error.report.is_allowed(), "{text}");
            assert!(
                error.to_string().starts_with("failed to unmarshal metrics set configuration: ")
            );
        }
    }
    assert!(SreConfig::parse("").is_err());
    assert_eq!(SreConfig::parse_compatible("").unwrap().components().count(), 0);
    assert_eq!(SreConfig::parse("{}").unwrap(), SreConfig::unfiltered());
}

#[test]
fn missing_fields_differ_from_empty_ones() {
    let text = r#"{"etcd": [{"separator": "", "replacement": "", "targetLabel": "x"}, {"targetLabel": "y"}]}"#;
    let config = SreConfig::parse(text).unwrap();
    let rule = |target| Rule::new(Action::Replace).with_target_label(target);
    let expected = [rule("x").with_separator("").with_replacement(""), rule("y")];
    assert_eq!(config.rules(Component::Etcd), expected);
}

#[test]
fn a_missing_config_map_and_a_missing_key_are_different_errors() {
    let mut data = BTreeMap::new();
    assert_eq!(SreSource::from_data(None).read(), Err(SreError::NoConfigMap));
    assert_eq!(SreSource::from_data(None).hash(), None);
    assert_eq!(SreSource::from_data(Some(&data)).read(), Err(SreError::NoKey));
    data.insert("config".to_owned(), EXAMPLE.to_owned());
    let source = SreSource::from_data(Some(&data));
    assert_eq!(source.read().unwrap().rules(Component::OlmOperator).len(), 1);
    assert_eq!(source.hash(), Some(ConfigHash::of(EXAMPLE)));
}

/// The expected hashes are those that the authors of the algorithm published.
#[test]
fn the_hash_is_fnv_1a() {
    for (text, hash) in [("", "811c9dc5"), ("a", "e40c292c"), ("foobar", "bf9cf968")] {
        assert_eq!(ConfigHash::of(text).to_string(), hash);
    }
}
