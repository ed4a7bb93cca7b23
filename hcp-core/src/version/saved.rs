//! Reads [`ClusterVersions`] from the saved output of kubectl.

use std::path::Path;

use serde_json::json;

use super::check::SkewRule;
use super::cluster::ClusterVersions;
use super::kubectl_text::KubectlText;
use crate::input::{Document, Input, InputError, InputRule, Place};
use crate::{Finding, JsonPath, Severity};

impl ClusterVersions {
    /// Reads the component versions from saved `kubectl` output.
    ///
    /// Each path is a file, a directory, or `-` for standard input. The files can contain the
    /// output of `kubectl version`, `kubectl get nodes`, `kubectl get pods,daemonsets -o json`,
    /// `kubectl cluster-info dump` or `/version`.
    ///
    /// [`Self::check`] later reports any input that was not understood, and refuses files that
    /// contradict each other.
    ///
    /// # Errors
    ///
    /// Returns an error if a file is unreadable or damaged. A damaged file in a directory causes an
    /// error only if the file seems to contain versions.
    pub fn from_files(
        paths: impl IntoIterator<Item = impl AsRef<Path>>,
    ) -> Result<Self, InputError> {
        let mut versions = Self::default();
        let (input, binary_files) = Input::read_with_texts(paths)?;
        for error in &binary_files {
            versions.skip_damaged(error);
        }
        for file in input.files() {
            versions.add_file(&file)?;
        }
        Ok(versions)
    }

    fn add_file(&mut self, file: &Input) -> Result<(), InputError> {
        let text = KubectlText::read(file.first_text());
        let place = |line| Place { file: file.name().into(), line, ..Place::default() };
        for (line, object) in &text.objects {
            self.merge(object, &place(*line));
        }
        let mut unread = text.unread;
        let mut is_empty = text.objects.is_empty() && unread.is_empty();
        // The sentences of a ticket around kubectl's text are seldom valid YAML.
        let is_prose = !text.objects.is_empty()
            && !["apiVersion", "{", "v1."].iter().any(|sign| text.rest.contains(sign));
        let is_needed = (file.is_named() && !is_prose) || may_hold_versions(&text.rest);
        for document in Input::from_named_text(file.name(), text.rest).documents() {
            is_empty = false;
            match document.and_then(|document| self.add_document(&document)) {
                Ok(lines) => unread.extend(lines),
                Err(error) if is_needed => return Err(error),
                Err(error) if is_prose => unread.push(error.place.line),
                Err(error) => self.skip_damaged(&error),
            }
        }
        if is_empty {
            self.skip(Severity::Notice, &place(0), "the file has no content");
        } else if let Some(line) = unread.into_iter().min() {
            let severity = if file.is_named() { Severity::Warning } else { Severity::Notice };
            self.skip(severity, &place(line), "it is not an object, a table of nodes or a version");
        }
        Ok(())
    }

    /// Returns the lines of the values that were not understood.
    fn add_document(&mut self, document: &Document) -> Result<Vec<usize>, InputError> {
        // Outputs in YAML that were joined without `---` are one document, with repeated keys.
        let mut has_version = false;
        for (key, value) in document.entries() {
            if ["serverVersion", "clientVersion", "gitVersion"].contains(&key) {
                self.merge(&json!({ key: value.to_json()? }), &value.place());
                has_version = true;
            }
        }
        let mut unread = Vec::new();
        for object in document.objects() {
            let object = object?;
            let has_answer = object.get("serverVersion").is_some() && !has_version;
            if has_answer || ["DaemonSet", "Node", "Pod"].contains(&object.kind()) {
                self.merge(&object.to_json_lossy(), &object.place());
            } else if object.kind().is_empty() && object.get("items").is_some() {
                // kubectl writes `kind` after `items`, so this list has lost its end.
                return Err(object.error(InputRule::Nothing { what: "kind of the list" }));
            } else if object.kind().is_empty() && !has_version {
                unread.push(object.place().line);
            }
        }
        Ok(unread)
    }

    fn skip_damaged(&mut self, error: &InputError) {
        let is_text = Path::new(&*error.place.file).extension().is_some_and(|it| it == "txt");
        let severity = if is_text { Severity::Notice } else { Severity::Warning };
        self.skip(severity, &error.place, &error.rule.to_string());
    }

    fn skip(&mut self, severity: Severity, place: &Place, cause: &str) {
        let rule = SkewRule::InputSkipped { cause: cause.to_owned() };
        self.skipped.push(Finding::new(severity, JsonPath::root(), rule).of(place.to_string()));
    }
}

/// Returns `true` if damage in this text could hide a component.
fn may_hold_versions(text: &str) -> bool {
    let has_kind = |kind: &str| {
        [format!("{kind}List"), format!("\"{kind}\""), format!("kind: {kind}\n")]
            .iter()
            .any(|word| text.contains(word))
    };
    let has_objects = has_kind("Node") || (has_kind("Pod") && text.contains("kube-system"));
    // Events name the kinds of the objects that they are about.
    let has_only_events = text.contains("involvedObject")
        && !text.contains("\"containers\"")
        && !text.contains(" containers:");
    text.contains("kubeletVersion")
        || text.contains("gitVersion")
        || (has_objects && !has_only_events)
}
