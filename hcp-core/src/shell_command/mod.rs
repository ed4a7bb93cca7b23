//! [`ShellCommand`]: a command that a message asks a person to run.

mod find;
#[cfg(test)]
mod tests;

use std::fmt;
use std::path::Path;

/// A program and its words. `Display` quotes the words for a POSIX shell.
///
/// The commands in the messages of `hcp` name no kubeconfig and no context, because a
/// `kube::Client` knows neither. Add yours before you print a message. Otherwise, a pasted command
/// acts on the reader's current context, which may be another cluster.
///
/// ```
/// use hcp_core::ShellCommand;
///
/// let message = "node a is cordoned; uncordon the node\n    kubectl uncordon a";
/// let printed = ShellCommand::replace_in(message, |command| command.on_cluster(None, Some("prod")));
/// assert!(printed.ends_with("    kubectl --context prod uncordon a"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct ShellCommand {
    /// The first word is the program.
    words: Vec<CommandWord>,
}

/// A cluster on which a command acts, other than the management cluster of the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OtherCluster {
    /// The management cluster on which a move or a recovery ends.
    Destination,
    /// The hosted cluster itself.
    Hosted,
    /// The hub of MCE or ACM.
    Hub,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum CommandWord {
    Text(String),
    /// The description of a value that the reader must fill in. A shell refuses its brackets.
    Placeholder(String),
}

impl ShellCommand {
    /// Begins a command with fixed words, which spaces separate: `hcpctl etcd repair`.
    pub fn new(words: &str) -> Self {
        Self { words: Vec::new() }.words(words)
    }

    /// Begins a command of `kubectl` for the objects in a namespace.
    pub fn kubectl(namespace: impl fmt::Display) -> Self {
        Self::new("kubectl").flag("-n", namespace)
    }

    /// Adds fixed words, which spaces separate.
    pub fn words(self, words: &str) -> Self {
        words.split_whitespace().fold(self, Self::arg)
    }

    /// Adds one word, which may have any characters.
    pub fn arg(mut self, word: impl fmt::Display) -> Self {
        self.words.push(CommandWord::Text(word.to_string()));
        self
    }

    /// Adds a flag and its value. No value is taken for another flag.
    pub fn flag(self, name: &str, value: impl fmt::Display) -> Self {
        let value = value.to_string();
        if value.starts_with('-') {
            return self.arg(format_args!("{name}={value}"));
        }
        self.arg(name).arg(value)
    }

    /// Adds `<description>` for a value that only the reader knows.
    pub fn placeholder(mut self, description: &str) -> Self {
        self.words.push(CommandWord::Placeholder(description.replace(['<', '>'], "")));
        self
    }

    /// Replaces each placeholder with this description by these words, which may be none.
    pub fn fill(mut self, description: &str, values: &[&str]) -> Self {
        let open = CommandWord::Placeholder(description.to_owned());
        while let Some(place) = self.words.iter().position(|word| *word == open) {
            let texts = values.iter().map(|value| CommandWord::Text((*value).to_owned()));
            self.words.splice(place..=place, texts);
        }
        self
    }

    /// Adds all words of another command, such as a list of flags.
    pub fn append(mut self, other: Self) -> Self {
        self.words.extend(other.words);
        self
    }

    /// Returns the program and its words, without quotes. A placeholder gives its description.
    pub fn arguments(&self) -> impl Iterator<Item = &str> {
        self.words.iter().map(|(CommandWord::Text(text) | CommandWord::Placeholder(text))| &**text)
    }

    /// Returns `true` if the command has this flag, such as `--store`.
    #[must_use]
    pub fn has_flag(&self, name: &str) -> bool {
        self.arguments().any(|word| word.split('=').next() == Some(name))
    }

    /// Adds the kubeconfig and the context, unless the command names its cluster already.
    pub fn on_cluster(self, kubeconfig: Option<&Path>, context: Option<&str>) -> Self {
        if self.has_flag("--kubeconfig") {
            return self;
        }
        let mut flags = Self::new("");
        if let Some(file) = kubeconfig {
            flags = flags.flag("--kubeconfig", file.display());
        }
        if let Some(name) = context.filter(|_| !self.has_flag("--context")) {
            flags = flags.flag("--context", name);
        }
        self.with_cluster_flags(flags)
    }

    /// Adds a placeholder for the flag that names this cluster.
    pub fn on_other_cluster(self, cluster: OtherCluster) -> Self {
        self.with_cluster_flags(cluster.placeholder())
    }

    /// Returns the command without the placeholder for this cluster, or `None` if the command acts
    /// elsewhere. If you know that cluster, call [`Self::on_cluster`] next.
    #[must_use]
    pub fn without_placeholder(&self, cluster: OtherCluster) -> Option<Self> {
        let marker = cluster.placeholder().words;
        let start = self.words.windows(marker.len()).position(|words| words == marker)?;
        let mut rest = self.clone();
        rest.words.drain(start..start + marker.len());
        Some(rest)
    }

    /// A command of `kubectl` acts at once, so a copy that lacks its end must still name the cluster.
    fn with_cluster_flags(mut self, flags: Self) -> Self {
        let is_ours = self.arguments().next() == Some("hcpctl");
        let place = if is_ours { self.words.len() } else { self.words.len().min(1) };
        self.words.splice(place..place, flags.words);
        self
    }
}

impl OtherCluster {
    fn placeholder(self) -> ShellCommand {
        let (flag, value) = match self {
            Self::Destination => ("--context", "CONTEXT of the destination"),
            Self::Hosted => ("--kubeconfig", "FILE of the hosted cluster"),
            Self::Hub => ("--context", "CONTEXT of the hub"),
        };
        ShellCommand::new(flag).placeholder(value)
    }
}

/// Returns `true` for a character that no shell treats specially within a word.
fn is_plain(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "-_./:=,@+%".contains(letter)
}

impl fmt::Display for ShellCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, word) in self.words.iter().enumerate() {
            if index > 0 {
                f.write_str(" ")?;
            }
            word.fmt(f)?;
        }
        Ok(())
    }
}

impl fmt::Display for CommandWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Placeholder(description) => write!(f, "<{description}>"),
            // zsh expands `=` at the beginning of a word.
            Self::Text(text)
                if text.is_empty() || text.starts_with('=') || !text.chars().all(is_plain) =>
            {
                write!(f, "'{}'", text.replace('\'', r"'\''"))
            }
            Self::Text(text) => f.write_str(text),
        }
    }
}
