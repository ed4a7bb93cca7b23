//! Reads an SRE configuration, and collects all its mistakes.

#[cfg(feature = "yaml")]
use hcp_core::input::{Document, Input, InputError, InputRule};
use hcp_core::{Finding, JsonPath, Severity};
use serde_json::{Map, Value};

use super::suggest::suggest;
use super::text::as_go_reads;
use super::{Component, SreConfig, SreConfigError};
use crate::lint::Lint;
use crate::relabel::{Action, FIELDS, Field, Rule, Rules, Spelling, key};

/// Reads one configuration.
#[derive(Debug, Default)]
pub(super) struct Reader {
    /// `true` to read names in any case, as Go does.
    compatible: bool,
    config: SreConfig,
}

impl Reader {
    pub(super) fn strict() -> Self {
        Self::default()
    }

    pub(super) fn compatible() -> Self {
        Self { compatible: true, ..Self::default() }
    }

    /// Reads a whole text in YAML or JSON.
    #[cfg(feature = "yaml")]
    pub(super) fn read(self, text: &str) -> Self {
        match Input::from_text(text).single() {
            Ok(document) => self.document(&document),
            Err(InputError { rule: InputRule::Nothing { .. }, .. }) => self.value(Value::Null),
            Err(InputError { rule, place, .. }) => {
                self.syntax(format!("{rule} at {place}, column {}", place.column))
            }
        }
    }

    /// Reads a whole text in JSON. Repeated keys go unnoticed.
    #[cfg(not(feature = "yaml"))]
    pub(super) fn read(self, text: &str) -> Self {
        match serde_json::from_str(text) {
            Ok(value) => self.value(value),
            Err(error) => self.syntax(error.to_string()),
        }
    }

    /// Reads a document, and warns where HyperShift gets something else than is written.
    #[cfg(feature = "yaml")]
    pub(super) fn document(mut self, document: &Document) -> Self {
        for repeated in document.repeated_keys() {
            self.find(Severity::Warning, &repeated.path, Lint::RepeatedKey);
        }
        self.unquoted(document, &JsonPath::root());
        self.value(document.to_json_lossy())
    }

    #[cfg(feature = "yaml")]
    fn unquoted(&mut self, value: &Document, path: &JsonPath) {
        if let Some(written) = value.text()
            && let Some(read) = as_go_reads(&value.to_json_lossy()).filter(|read| read != written)
        {
            self.find(Severity::Warning, path, Lint::Unquoted { read });
        }
        for (key, value) in value.entries().filter(|(key, _)| *key != "modulus") {
            self.unquoted(&value, &path.field(key));
        }
        for (index, item) in value.items().enumerate() {
            self.unquoted(&item, &path.index(index));
        }
    }

    fn syntax(mut self, message: String) -> Self {
        self.find(Severity::Refusal, &JsonPath::root(), Lint::Syntax { message });
        self
    }

    fn value(mut self, value: Value) -> Self {
        let path = JsonPath::root();
        match value {
            Value::Null => self.find(Severity::Warning, &path, Lint::NoRules { none: "{}" }),
            Value::Object(components) => self.components(&components),
            other => {
                let remedy = "write a line such as `etcd:`, and the rules of etcd below it";
                self.wrong_type(&path, &other, "a map of components", remedy);
            }
        }
        self
    }

    /// Returns the configuration, or an error if a finding has this severity or a higher one.
    pub(super) fn finish(self, limit: Severity) -> Result<SreConfig, SreConfigError> {
        if self.config.report.worst() >= Some(limit) {
            return Err(SreConfigError { report: self.config.report });
        }
        Ok(self.config)
    }

    fn find(&mut self, severity: Severity, path: &JsonPath, lint: Lint) {
        self.config.report.findings.push(Finding::new(severity, path.clone(), lint));
    }

    fn wrong_type(
        &mut self,
        path: &JsonPath,
        value: &Value,
        expected: &'static str,
        remedy: &'static str,
    ) {
        let found = type_name(value);
        self.find(Severity::Refusal, path, Lint::WrongType { found, expected, remedy });
    }

    fn components(&mut self, components: &Map<String, Value>) {
        for (key, list) in components {
            let path = JsonPath::root().field(key);
            let component = self.component(key, &path);
            let rules = self.list(list, &path);
            let Some(component) = component else { continue };
            if component.is_configurable() {
                self.config.lists.insert(component, rules);
            } else {
                self.find(Severity::Notice, &path, Lint::UnreadComponent);
            }
        }
    }

    fn component(&mut self, key: &str, path: &JsonPath) -> Option<Component> {
        let exact = Component::from_config_key(key);
        if exact.is_some() {
            return exact;
        }
        let mut known = Component::ALL.into_iter().filter_map(Component::config_key);
        let hint = suggest(key, known.clone());
        self.find(Severity::Warning, path, Lint::UnknownComponent { hint });
        let folded = known.find(|name| name.eq_ignore_ascii_case(key));
        folded.filter(|_| self.compatible).and_then(Component::from_config_key)
    }

    fn list(&mut self, list: &Value, path: &JsonPath) -> Vec<Rule> {
        match list {
            Value::Array(rules) => {
                let rule = |(index, rule)| self.rule(rule, &path.index(index));
                return rules.iter().enumerate().filter_map(rule).collect();
            }
            Value::Null => self.find(Severity::Warning, path, Lint::NoRules { none: "[]" }),
            other => self.wrong_type(path, other, "a list of rules", "begin each rule with a dash"),
        }
        Vec::new()
    }

    fn rule(&mut self, value: &Value, path: &JsonPath) -> Option<Rule> {
        let Value::Object(fields) = value else {
            self.wrong_type(path, value, "a rule", "write action, sourceLabels and regex");
            return None;
        };
        let before = self.config.report.findings.len();
        let mut rule = Rule::default();
        for (written, value) in fields {
            let path = path.field(written);
            if let Some(field) = self.field(written, &path) {
                self.fill(&mut rule, field, value, &path);
            }
        }
        if self.config.report.findings.len() == before {
            self.compile(&rule, path);
        }
        Some(rule)
    }

    /// Returns the field with this name.
    fn field(&mut self, written: &str, path: &JsonPath) -> Option<Field> {
        let name = |field| key(field, Spelling::Operator);
        if let Some(field) = FIELDS.into_iter().find(|field| name(*field) == written) {
            return Some(field);
        }
        let hint = suggest(written, FIELDS.into_iter().map(name));
        self.find(Severity::Warning, path, Lint::UnknownField { hint });
        let folded = FIELDS.into_iter().find(|field| name(*field).eq_ignore_ascii_case(written));
        folded.filter(|_| self.compatible)
    }

    fn fill(&mut self, rule: &mut Rule, field: Field, value: &Value, path: &JsonPath) {
        match field {
            Field::SourceLabels => rule.source_labels = self.names(value, path),
            Field::Modulus => rule.modulus = self.modulus(value, path),
            _ => {
                let Some(text) = self.text(value, path) else { return };
                match field {
                    Field::Separator => rule.separator = Some(text),
                    Field::Replacement => rule.replacement = Some(text),
                    Field::TargetLabel => rule.target_label = text,
                    Field::Regex => rule.regex = self.regex(text, path),
                    _ => rule.action = self.action(text, path),
                }
            }
        }
    }

    fn text(&mut self, value: &Value, path: &JsonPath) -> Option<String> {
        let text = as_go_reads(value);
        if text.is_none() && !value.is_null() {
            self.wrong_type(path, value, "a text", "put the value in quotes");
        }
        text
    }

    fn names(&mut self, value: &Value, path: &JsonPath) -> Option<Vec<String>> {
        match value {
            Value::Array(names) => {
                return Some(names.iter().filter_map(|name| self.text(name, path)).collect());
            }
            Value::Null => {}
            other => self.wrong_type(path, other, "a list of label names", "write [\"__name__\"]"),
        }
        None
    }

    fn modulus(&mut self, value: &Value, path: &JsonPath) -> u64 {
        if !value.is_null() && !value.is_u64() {
            let remedy = "write the number of shards, such as 4";
            self.wrong_type(path, value, "a whole number of 0 or more", remedy);
        }
        value.as_u64().unwrap_or_default()
    }

    /// Returns `None` for an empty regex, because prometheus-operator treats it as a missing one.
    fn regex(&mut self, text: String, path: &JsonPath) -> Option<String> {
        if text.is_empty() {
            self.find(Severity::Warning, path, Lint::EmptyRegex);
            return None;
        }
        Some(text)
    }

    /// Parses an action.
    ///
    /// The CRD of prometheus-operator allows lower case and `CamelCase`. Prometheus itself ignores the case.
    fn action(&mut self, text: String, path: &JsonPath) -> Action {
        let action = text.parse::<Action>();
        let severity = match action {
            Ok(action) if text == action.name() || text == camel_case(action) => return action,
            Err(_) if !text.is_empty() => Severity::Refusal,
            _ => Severity::Warning,
        };
        let hint = suggest(&text, Action::ALL.map(Action::name));
        self.find(severity, path, Lint::UnknownAction { action: text, hint });
        action.unwrap_or_default()
    }

    /// Checks that Prometheus accepts the rule.
    fn compile(&mut self, rule: &Rule, path: &JsonPath) {
        if let Err(error) = Rules::compile(std::slice::from_ref(rule)) {
            let path = path.field(key(error.field, Spelling::Operator));
            let at = error.offset.map_or_else(String::new, |offset| format!(" (byte {offset})"));
            let (message, remedy) = (error.message + &at, error.remedy);
            self.find(Severity::Warning, &path, Lint::Refused { message, remedy });
        }
    }
}

/// Returns the type of a value, for people.
fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "nothing",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a text",
        Value::Array(_) => "a list",
        Value::Object(_) => "a map",
    }
}

/// Returns the second spelling of an action that the CRD of prometheus-operator allows.
const fn camel_case(action: Action) -> &'static str {
    match action {
        Action::Replace => "Replace",
        Action::Keep => "Keep",
        Action::Drop => "Drop",
        Action::KeepEqual => "KeepEqual",
        Action::DropEqual => "DropEqual",
        Action::HashMod => "HashMod",
        Action::LabelMap => "LabelMap",
        Action::LabelDrop => "LabelDrop",
        Action::LabelKeep => "LabelKeep",
        Action::Lowercase => "Lowercase",
        Action::Uppercase => "Uppercase",
    }
}
