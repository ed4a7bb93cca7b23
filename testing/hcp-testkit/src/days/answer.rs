//! [`Answer`]: the output of a command, read as a person reads it.

use super::{Choice, Host};

/// The result of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// `true` for the exit code 0.
    pub is_success: bool,
    /// Standard output and standard error.
    pub text: String,
}

/// The data that a plan names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct NamedData {
    pub(super) revision: u64,
    pub(super) keys: usize,
}

/// One action that a hint asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Advice {
    Choose(Choice),
    Anew,
    SaveSurvivor,
    IgnoreSurvivor,
    OthersAreGone,
    ListMembers,
    Accept,
}

impl Answer {
    pub(super) fn named_data(&self) -> Option<NamedData> {
        let mut words = words(self.line("data: ")?.split_once("revision ")?.1);
        // The snapshot of an etcd without any write says 0, but etcd serves it as revision 1.
        let revision = words.next()?.parse::<u64>().ok()?.max(1);
        Some(NamedData { revision, keys: words.next()?.parse().ok()? })
    }

    /// Returns the hosts in the line with this label, in ascending order.
    pub(super) fn hosts(&self, label: &str) -> Vec<Host> {
        let words = words(self.line(label).unwrap_or_default());
        let mut hosts: Vec<_> =
            words.filter_map(|word| word.strip_prefix('m')?.parse().ok()).collect();
        hosts.sort_unstable();
        hosts
    }

    /// Returns the warnings. The remark that a backup has no keys says nothing about other data.
    pub(super) fn warnings(&self) -> impl Iterator<Item = &str> {
        let lines = self.text.lines().map(str::trim_start);
        lines
            .filter(|line| line.starts_with("warning:") || line.starts_with("WARNING:"))
            .filter(|line| !line.starts_with("warning: no keys"))
    }

    /// Returns `true` if the product says that it cannot tell whether some data continue other data.
    pub(super) fn has_doubt(&self) -> bool {
        states_doubt(&self.text)
    }

    /// Returns `true` if the command has failed, or has warned.
    pub(super) fn has_alarm(&self) -> bool {
        !self.is_success || self.warnings().next().is_some()
    }

    /// Returns `true` if the command has not succeeded because a person must decide about the data.
    pub(super) fn asks_for_decision(&self) -> bool {
        !self.is_success && self.hint_lines().any(|hint| hint.contains("backup accept"))
    }

    /// Returns the backups in the hints that declare one of two clusters to be the production.
    pub(super) fn backups_to_accept(&self) -> Vec<String> {
        self.hint_lines().filter_map(backup_to_accept).map(str::to_owned).collect()
    }

    /// Returns the value of a flag in the first line that has these words.
    pub(super) fn value_in_line(&self, words: &str, flag: &str) -> Option<String> {
        let line = self.text.lines().find(|line| line.contains(words))?;
        let mut rest = line.split([' ', '`']).skip_while(|word| *word != flag);
        rest.nth(1).map(str::to_owned)
    }

    /// Returns the actions of each hint that the user wants to follow.
    pub(super) fn hints(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<Vec<Advice>> {
        let hints = self.hint_lines();
        let hints = hints.filter(|hint| is_wanted(hint) && backup_to_accept(hint).is_none());
        hints.map(|hint| self.advice(hint)).filter(|advice| !advice.is_empty()).collect()
    }

    fn hint_lines(&self) -> impl Iterator<Item = &str> {
        let lines = self.text.lines().map(str::trim_start);
        lines.filter(|line| line.starts_with("hint:") || line.starts_with("next:"))
    }

    fn advice(&self, hint: &str) -> Vec<Advice> {
        let replacement = hint.split_once("replace ").and_then(|(_, rest)| rest.split_once(" by "));
        let added: Vec<_> = words(replacement.map_or(hint, |(_, new)| new)).chain([""]).collect();
        let advice = added.windows(2).filter_map(|pair| {
            Some(match (pair[0], pair[1]) {
                ("--at", "last-good") => Advice::Choose(Choice::LastGood),
                ("--at", "latest") => Advice::Choose(Choice::Latest),
                ("--at", time) if time.contains('T') => {
                    Advice::Choose(Choice::Time(time.parse().ok()?))
                }
                ("--at", number) => Advice::Choose(Choice::Revision(number.parse().ok()?)),
                ("--backup", "ID") => {
                    let id = words(&self.text).find(|word| word.contains("Z-"))?;
                    Advice::Choose(Choice::Backup(id.to_owned()))
                }
                ("--backup", id) => Advice::Choose(Choice::Backup(id.to_owned())),
                ("--anew", _) => Advice::Anew,
                ("--save-survivor", _) => Advice::SaveSurvivor,
                ("--ignore-survivor", _) => Advice::IgnoreSurvivor,
                ("--others-are-gone", _) => Advice::OthersAreGone,
                ("--initial-cluster", _) => Advice::ListMembers,
                ("backup", "accept") => Advice::Accept,
                _ => return None,
            })
        });
        advice.collect()
    }

    fn line(&self, label: &str) -> Option<&str> {
        self.text.lines().find_map(|line| line.strip_prefix(label))
    }
}

/// Returns `true` if the text says that some data may or may not continue other data.
pub(super) fn states_doubt(text: &str) -> bool {
    text.contains("not proved")
        || text.contains("or come from a diverged history, and the store cannot tell which")
}

fn backup_to_accept(hint: &str) -> Option<&str> {
    let (_, arguments) = hint.split_once("backup accept")?;
    words(arguments).skip_while(|word| *word != "--backup").nth(1)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split([' ', '\n', ',', ';', '=', '`', '"', '<', '>']);
    words.map(|word| word.trim_end_matches(['.', ':'])).filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(text: &str) -> Answer {
        Answer { is_success: true, text: text.to_owned() }
    }

    #[test]
    fn a_general_remark_is_no_warning() {
        let plan = answer(
            "data: main at noon: revision 7, 1 key, 0 MB\n  warning: no keys\n\
             members: m2=http://a:1,m0=http://b:1\nAll later writes are lost.",
        );
        assert_eq!(plan.named_data(), Some(NamedData { revision: 7, keys: 1 }));
        assert_eq!(plan.hosts("members: "), [0, 2]);
        assert_eq!(plan.warnings().count(), 0);
    }

    #[test]
    fn a_replaced_flag_is_no_advice() {
        let saved =
            answer("next: replace --save-survivor and any --at by --backup b --anew; do so");
        assert_eq!(
            saved.hints(|_| true),
            [[Advice::Choose(Choice::Backup("b".to_owned())), Advice::Anew]]
        );
    }
}
