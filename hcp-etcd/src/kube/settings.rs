//! [`Settings`]: the flags and variables with which one pod of a `StatefulSet` starts etcd. Pure.

use k8s_openapi::api::core::v1::Container;

/// Stands for a value that is not in the template, such as one of a ConfigMap.
const UNKNOWN: &str = "$(?)";
/// The flags with which a shell runs its next argument.
const SCRIPT_FLAGS: [&str; 3] = ["-c", "-ec", "-ce"];

/// The command line and the environment of etcd in one pod.
pub(super) struct Settings {
    /// The command and its arguments. A script is split into words.
    words: Vec<String>,
    variables: Vec<(String, String)>,
}

impl Settings {
    pub(super) fn of(container: &Container, namespace: &str, pod: &str) -> Self {
        let mut variables = vec![("HOSTNAME".to_owned(), pod.to_owned())];
        for variable in container.env.iter().flatten() {
            let field = variable.value_from.as_ref().map(|source| {
                source.field_ref.as_ref().map_or("", |field| field.field_path.as_str())
            });
            let value = match field {
                None => expand(variable.value.as_deref().unwrap_or_default(), &variables),
                Some("metadata.name") => pod.to_owned(),
                Some("metadata.namespace") => namespace.to_owned(),
                Some(_) => UNKNOWN.to_owned(),
            };
            variables.retain(|(name, _)| *name != variable.name);
            variables.push((variable.name.clone(), value));
        }
        let line = container.command.iter().chain(&container.args).flatten();
        // A shell does not pass the arguments after its script to etcd.
        let script = line.clone().position(|word| SCRIPT_FLAGS.contains(&word.as_str()));
        let line = line.take(script.map_or(usize::MAX, |flag| flag + 2));
        let line = line.map(|word| expand(word, &variables)).collect::<Vec<_>>().join(" ");
        // In a script, a line break ends a command, as a semicolon does.
        let line = line.replace("\\\n", " ").trim().replace('\n', " ; ").replace(['"', '\''], "");
        Self { words: line.split_whitespace().map(str::to_owned).collect(), variables }
    }

    /// Returns the value of a flag such as `data-dir`, or else that of its variable.
    pub(super) fn get(&self, flag: &str) -> Option<&str> {
        let from_flag = self.words.iter().enumerate().rev().find_map(|(index, word)| {
            match word.strip_prefix('-')?.trim_start_matches('-').strip_prefix(flag)? {
                "" => {
                    let next = self.words.get(index + 1).filter(|next| !next.starts_with('-'));
                    Some(next.map_or("true", String::as_str))
                }
                rest => rest.strip_prefix('='),
            }
        });
        let variable = format!("ETCD_{}", flag.to_uppercase().replace('-', "_"));
        let from_variable = self.variables.iter().find(|(name, _)| *name == variable);
        let value = from_flag.or_else(|| from_variable.map(|(_, value)| value.as_str()));
        value.filter(|value| !value.is_empty())
    }

    /// Returns `true` if the container starts etcd and nothing else, perhaps through a shell.
    pub(super) fn starts_only_etcd(&self) -> bool {
        let is_wrapper =
            |word: &&str| ["sh", "bash", "exec"].contains(word) || SCRIPT_FLAGS.contains(word);
        let mut programs = self.words.iter().filter_map(|word| word.rsplit('/').next());
        // A variable may hide flags, and a comment may show flags that do not count.
        let is_script =
            |word: &String| word.contains([';', '&', '|', '`']) || word.starts_with(['$', '#']);
        programs.find(|word| !is_wrapper(word)) == Some("etcd") && !self.words.iter().any(is_script)
    }
}

/// Replaces variables, as Kubernetes does with `$(NAME)`, and a shell with `${NAME}`.
fn expand(text: &str, variables: &[(String, String)]) -> String {
    variables.iter().fold(text.to_owned(), |text, (name, value)| {
        text.replace(&format!("$({name})"), value).replace(&format!("${{{name}}}"), value)
    })
}
