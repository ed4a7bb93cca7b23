//! [`Settings`]: the flags and variables with which one pod of a `StatefulSet` starts etcd. Pure.

use k8s_openapi::api::core::v1::Container;

use super::environment::Environment;

/// The flags with which a shell runs its next argument.
const SCRIPT_FLAGS: [&str; 3] = ["-c", "-ec", "-ce"];

/// The command line and the environment of etcd in one pod.
pub(super) struct Settings {
    /// The command and its arguments. A script is split into words.
    words: Vec<String>,
    pub(super) environment: Environment,
}

impl Settings {
    pub(super) fn of(container: &Container, environment: Environment) -> Self {
        let line = container.command.iter().chain(&container.args).flatten();
        // A shell does not pass the arguments after its script to etcd.
        let script = line.clone().position(|word| SCRIPT_FLAGS.contains(&word.as_str()));
        let line = line.take(script.map_or(usize::MAX, |flag| flag + 2));
        let has_shell =
            script.is_some() || line.clone().next().is_some_and(|it| it.ends_with("sh"));
        let expand = |word: &String| {
            if has_shell { environment.expand_script(word) } else { environment.expand(word) }
        };
        let line = line.map(expand).collect::<Vec<_>>().join(" ");
        // In a script, a line break ends a command, as a semicolon does.
        let line = line.replace("\\\n", " ").trim().replace('\n', " ; ").replace(['"', '\''], "");
        Self { words: line.split_whitespace().map(str::to_owned).collect(), environment }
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
        let value =
            from_flag.or_else(|| self.environment.variables.get(&variable).map(String::as_str));
        value.filter(|value| !value.is_empty())
    }

    /// Returns `true` if the container starts etcd and nothing else, perhaps through a shell.
    pub(super) fn starts_only_etcd(&self) -> bool {
        // A variable may hide flags, and a comment may show flags that do not count.
        let is_script =
            |word: &String| word.contains([';', '&', '|', '`']) || word.starts_with(['$', '#']);
        program(&self.words) == Some("etcd") && !self.words.iter().any(is_script)
    }

    /// Returns `true` if the image alone decides what the container runs.
    #[cfg(feature = "backup")]
    pub(super) const fn runs_entry_point(&self) -> bool {
        self.words.is_empty()
    }

    /// Returns `true` if the container only creates directories, and changes owners or modes.
    #[cfg(feature = "backup")]
    pub(super) fn only_prepares_directories(&self) -> bool {
        let is_literal = |word: &String| !word.contains([';', '&', '|', '`', '$', '<', '>', '(']);
        self.words.split(|word| word == ";" || word == "&&").all(|command| {
            matches!(program(command), Some("mkdir" | "chown" | "chmod"))
                && command.iter().all(is_literal)
        })
    }
}

/// Returns the program of a command, without its directory and without a shell around it.
fn program(command: &[String]) -> Option<&str> {
    let mut names = command.iter().filter_map(|word| word.rsplit('/').next());
    names.find(|name| !["sh", "bash", "exec"].contains(name) && !SCRIPT_FLAGS.contains(name))
}
