//! The places in which people keep relabel rules.

use std::collections::BTreeMap;

use hcp_core::input::{Document, Input, InputRule};
use hcp_core::{Finding, JsonPath, Severity};

use super::error::FileError;
use super::list::{RuleFiles, RuleList};
use crate::lint::Lint;
use crate::relabel::{FIELDS, Rule, Spelling, key};
use crate::sets::{Component, SreConfig, SreSource};

/// The keys of lists, and their spelling.
const KEYS: [(&str, Spelling); 4] = [
    ("metricRelabelings", Spelling::Operator),
    ("writeRelabelConfigs", Spelling::Operator),
    ("metric_relabel_configs", Spelling::Prometheus),
    ("write_relabel_configs", Spelling::Prometheus),
];
/// The keys of the lists whose items can have rules.
const SECTIONS: [&str; 5] =
    ["endpoints", "podMetricsEndpoints", "remoteWrite", "scrape_configs", "remote_write"];
const KINDS: [&str; 6] =
    ["ServiceMonitor", "PodMonitor", "Probe", "ScrapeConfig", "Prometheus", "PrometheusAgent"];

impl RuleFiles {
    /// Finds lists alone, in SRE configurations, in `prometheus.yml`, in the ConfigMaps of both, and in objects of
    /// prometheus-operator, such as a ServiceMonitor or a PodMonitor. Other documents are ignored.
    ///
    /// # Errors
    ///
    /// Returns an error if a text cannot be read, or if there are no rules. Other mistakes are findings of [`Self::lint`].
    pub fn find(input: &Input) -> Result<Self, FileError> {
        let mut finder = Finder::default();
        let mut has_rules = false;
        for file in input.files() {
            for document in file.documents() {
                finder.document(&document?)?;
            }
            if std::mem::take(&mut finder.has_found) {
                has_rules = true;
            } else {
                finder.found.passed_over.push(file.name().to_owned());
            }
        }
        if !has_rules {
            return Err(input.lacks("list of relabel rules for samples").into());
        }
        Ok(finder.found)
    }

    /// Does the same as [`Self::find`], but takes a single document of no other known form for an SRE configuration. A list
    /// alone gets a finding, because HyperShift cannot read it.
    ///
    /// # Errors
    ///
    /// The same as for [`Self::find`].
    pub fn find_sre(input: &Input) -> Result<Self, FileError> {
        let is_known = |document: Document| {
            ["kind"].iter().chain(&SECTIONS).any(|key| document.get(key).is_some())
        };
        match input.single() {
            Ok(only) if is_rules(&only) => {
                let mut found = Self::find(input)?;
                // With this key, the author has probably forgotten the component.
                let is_suspect = only.items().any(|rule| rule.get("sourceLabels").is_some());
                let severity = if is_suspect { Severity::Warning } else { Severity::Notice };
                let finding = Finding::new(severity, JsonPath::root(), Lint::NoComponent);
                found.report.findings.push(finding.of(only.place().to_string()));
                Ok(found)
            }
            Ok(only) if !only.items().chain([only.clone()]).any(is_known) => {
                let mut finder = Finder::default();
                finder.sre(&only);
                Ok(finder.found)
            }
            _ => Self::find(input),
        }
    }
}

#[derive(Default)]
struct Finder {
    found: RuleFiles,
    /// `true` if the present file has rules, or an SRE configuration without lists.
    has_found: bool,
    names: BTreeMap<String, usize>,
}

impl Finder {
    fn document(&mut self, document: &Document) -> Result<(), FileError> {
        if is_rules(document) {
            let file = document.place().file.to_string();
            let rules = Rule::list_from_document(document, None)
                .map_err(|cause| FileError::Rules { file, cause: Box::new(cause) })?;
            self.add(RuleList {
                name: "rules".to_owned(),
                rules,
                path: JsonPath::root(),
                written: document.clone(),
                is_sre: false,
            });
            return Ok(());
        }
        for object in document.objects() {
            let object = object?;
            match (object.kind(), object.get("spec")) {
                ("ConfigMap", _) => self.config_map(&object)?,
                ("", _) if is_sre(&object) => self.sre(&object),
                ("", _) => self.sections(&object, &JsonPath::root(), &[])?,
                (kind, Some(spec)) if KINDS.contains(&kind) => {
                    let name =
                        ["metadata.namespace", "metadata.name"].map(|field| object.text_at(field));
                    self.sections(&spec, &JsonPath::fields("spec"), &name)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn config_map(&mut self, map: &Document) -> Result<(), FileError> {
        let text = |key| Input::embedded(&map.get("data")?.get(key)?);
        let config = text(SreSource::KEY).map(|text| text.single());
        if map.text_at("metadata.name") == Some(SreSource::CONFIG_MAP) {
            self.sre(
                &config.ok_or_else(|| {
                    map.error(InputRule::Nothing { what: "text in data.config" })
                })??,
            );
        } else if let Some(config) = config.and_then(Result::ok).filter(is_sre) {
            self.sre(&config);
        }
        for text in ["prometheus.yml", "prometheus.yaml"].into_iter().filter_map(text) {
            self.sections(&text.single()?, &JsonPath::root(), &[])?;
        }
        Ok(())
    }

    fn sre(&mut self, document: &Document) {
        self.has_found = true;
        let (config, report) = SreConfig::from_document(document);
        for component in config.components() {
            let name = component.config_key().unwrap_or_else(|| component.name());
            let entry = document.entries().filter(|(key, _)| key.eq_ignore_ascii_case(name)).last();
            let written = entry.map_or_else(|| document.clone(), |(_, list)| list);
            let rules = config.rules(component).to_vec();
            self.add(RuleList {
                name: name.to_owned(),
                rules,
                path: JsonPath::fields(name),
                written,
                is_sre: true,
            });
        }
        for finding in report.findings {
            let place = document.place_of(&finding.path);
            self.found.report.findings.push(finding.of(place.to_string()));
        }
    }

    /// Adds the lists of a value, and those of its endpoints or jobs.
    fn sections(
        &mut self,
        parent: &Document,
        path: &JsonPath,
        name: &[Option<&str>],
    ) -> Result<(), FileError> {
        let before = self.found.lists.len();
        self.lists(parent, path, name);
        for section in SECTIONS {
            for (index, item) in parent.get(section).iter().flat_map(Document::items).enumerate() {
                self.lists(&item, &path.field(section).index(index), name);
            }
        }
        // A repeated key can hide a list.
        let repeated =
            parent.repeated_keys().into_iter().next().filter(|_| self.found.lists.len() > before);
        repeated.map_or(Ok(()), |error| Err(error.into()))
    }

    fn lists(&mut self, parent: &Document, path: &JsonPath, name: &[Option<&str>]) {
        let own = ["job_name", "name", "port", "targetPort"]
            .into_iter()
            .find_map(|key| parent.text_at(key));
        let parts: Vec<_> = name.iter().copied().chain([own]).flatten().collect();
        for (key, spelling) in KEYS {
            let Some(written) = parent.get(key).filter(|list| !list.is_null()) else { continue };
            let name = if parts.is_empty() { key.to_owned() } else { parts.join("/") };
            let path = path.field(key);
            match Rule::list_from_document(&written, Some(spelling)) {
                Ok(rules) => self.add(RuleList { name, rules, path, written, is_sre: false }),
                Err(error) => {
                    let below = |path: JsonPath| {
                        let rule = error.rule.iter().fold(path, |path, rule| path.index(*rule));
                        error.key.iter().fold(rule, |path, key| path.field(key))
                    };
                    let (path, place) = (below(path), written.place_of(&below(JsonPath::root())));
                    let lint = Lint::Unreadable { message: error.message, remedy: error.remedy };
                    self.found
                        .report
                        .findings
                        .push(Finding::refusal(path, lint).of(place.to_string()));
                    self.has_found = true;
                }
            }
        }
    }

    fn add(&mut self, mut list: RuleList) {
        let count = self.names.entry(list.name.clone()).or_default();
        *count += 1;
        if *count > 1 {
            list.name = format!("{}#{count}", list.name);
        }
        self.found.lists.push(list);
        self.has_found = true;
    }
}

/// Tells a list of rules from a list of objects, of jobs, or of anything else.
fn is_rules(document: &Document) -> bool {
    let keys =
        FIELDS.map(|field| [key(field, Spelling::Prometheus), key(field, Spelling::Operator)]);
    let is_rule =
        |item: Document| item.entries().any(|(key, _)| keys.as_flattened().contains(&key));
    document.is_list() && (document.items().next().is_none() || document.items().any(is_rule))
}

fn is_sre(document: &Document) -> bool {
    let is_component = |key: &str| {
        Component::ALL
            .into_iter()
            .filter_map(Component::config_key)
            .any(|name| name.eq_ignore_ascii_case(key))
    };
    document.entries().any(|(key, value)| value.is_list() && is_component(key))
}
