//! The user of `etcd restore`, who trusts every hint.

use std::collections::BTreeMap;

use super::answer::Advice;
use super::judge::Attempt;
use super::play::{Play, Played};
use super::{Answer, Command, FaultKind, Host, Mode, Pause, Restore, SPARE_HOST, World};

/// The number of visits to hosts after which the user gives up.
const VISITS: usize = 30;
/// The number of questions about the production that the user answers for one command.
const QUESTIONS: usize = 4;

impl<W: World> Play<'_, W> {
    /// Goes from host to host until a command says that all members are restored.
    pub(super) fn follow_hints(&mut self, mut flags: Restore) -> Played<Attempt> {
        let (wish, accepted) = (flags.choice.clone(), self.judge.acceptances);
        let mut host = self.dice.pick(&self.hosts);
        let mut answers = BTreeMap::new();
        let mut planned = None;
        let mut repeats = self.dice.percent(30);
        for _ in 0..VISITS {
            let is_planned = planned.as_ref() == Some(&flags);
            let answer = self.visit(host, is_planned, &flags)?;
            if !answer.is_success {
                self.answer_refusal(host, &answer, &mut flags)?;
            } else if answer.hosts("members: ") != self.hosts {
                flags.members.clone_from(&self.hosts);
            } else if !is_planned {
                planned = Some(flags.clone());
            } else {
                let missing = answer.hosts("Not restored yet: ");
                let is_complete = answer.text.contains("All members are restored");
                answers.entry(host).or_insert_with(Vec::new).push(answer);
                if repeats && self.dice.percent(60) {
                    repeats = false;
                } else if is_complete {
                    if let Some(host) = self.hosts.iter().find(|host| !answers.contains_key(host)) {
                        let text =
                            format!("all members are called restored, but nothing ran on m{host}");
                        return Err(FaultKind::FalseSuccess.because(text));
                    }
                    let has_accepted = self.judge.acceptances > accepted;
                    let choice = flags.choice;
                    return Ok(Attempt {
                        wish,
                        choice,
                        has_accepted,
                        reads_warnings: true,
                        answers,
                    });
                } else if missing.is_empty() {
                    return Err(FaultKind::NoRestore.because("the answer names no next host"));
                } else {
                    let next = self.dice.pick(&missing);
                    if self.mixes_up_hosts && self.dice.percent(25) {
                        self.type_on_wrong_host(next, host, &flags)?;
                    }
                    host = next;
                }
            }
        }
        Err(FaultKind::NoRestore
            .because(format!("{VISITS} commands have not finished the restore")))
    }

    /// Types the same line on each host, and reads only the answers that have failed.
    pub(super) fn follow_exit_statuses(&mut self, mut flags: Restore) -> Played<Attempt> {
        let (wish, accepted) = (flags.choice.clone(), self.judge.acceptances);
        flags.members.clone_from(&self.hosts);
        let hosts = self.dice.shuffled(&self.hosts);
        let mut answers = BTreeMap::new();
        let mut host = hosts[0];
        for _ in 0..VISITS {
            let answer =
                self.run_for_original(&Command::Restore(host, Mode::Run, flags.clone()))?;
            if !answer.is_success {
                let before = flags.clone();
                self.answer_refusal(host, &answer, &mut flags)?;
                if (&flags.choice, flags.anew) != (&before.choice, before.anew) {
                    answers.clear();
                }
                continue;
            }
            answers.insert(host, vec![answer]);
            let Some(next) = hosts.iter().find(|host| !answers.contains_key(host)) else {
                let has_accepted = self.judge.acceptances > accepted;
                let choice = flags.choice;
                return Ok(Attempt { wish, choice, has_accepted, reads_warnings: false, answers });
            };
            host = *next;
        }
        Err(FaultKind::NoRestore
            .because(format!("{VISITS} commands have not finished the restore")))
    }

    fn type_on_wrong_host(&mut self, member: Host, host: Host, flags: &Restore) -> Played {
        let answer = self.run(&Command::RestoreOnWrongHost(member, host, flags.clone()))?;
        if answer.is_success && !answer.hosts("Not restored yet: ").contains(&member) {
            let text = format!("m{member} is called restored, but its line was typed on m{host}");
            return Err(FaultKind::FalseSuccess.because(text));
        }
        Ok(())
    }

    /// Runs a command. If the product asks which etcd is the production, the user answers, and repeats the command.
    pub(super) fn run_for_original(&mut self, command: &Command) -> Played<Answer> {
        let mut answer = self.run(command)?;
        for _ in 0..QUESTIONS {
            if answer.is_success || !self.judge.has_backup_of_copy {
                break;
            }
            let is_stopped = matches!(command, Command::Restore(host, ..) if *host != SPARE_HOST);
            let mut question = answer.clone();
            if !is_stopped
                && self.own_among(&question)?.is_none()
                && !question.backups_to_accept().is_empty()
            {
                // The production has no backup yet, so the hint asks for one.
                question = self.run(&Command::Take)?;
            }
            let Some(own) = self.own_among(&question)? else { break };
            self.run_job(&Command::AcceptBranch(own))?;
            answer = self.run(command)?;
        }
        Ok(answer)
    }

    /// Returns the backup of the production among those that the hints offer to accept.
    fn own_among(&mut self, question: &Answer) -> Played<Option<String>> {
        let mut offered = question.backups_to_accept().into_iter().peekable();
        if offered.peek().is_some() {
            self.look()?;
        }
        Ok(offered.find(|id| self.judge.holdings.backups.iter().any(|(own, _)| own.id == *id)))
    }

    fn visit(&mut self, host: Host, is_planned: bool, flags: &Restore) -> Played<Answer> {
        let command = |mode| Command::Restore(host, mode, flags.clone());
        if !is_planned {
            return self.run_for_original(&command(Mode::Plan));
        } else if !self.dice.percent(15) {
            return self.run(&command(Mode::Run));
        }
        let progress = self.dice.pick(&[10, 30, 50, 70, 90]);
        let killed = self.run(&command(Mode::Killed(progress)))?;
        let mut answer = self.run(&command(Mode::Run))?;
        // The user has read the first plan, too. The second plan may not see the old data any more.
        if killed.named_data() == answer.named_data() {
            answer.text.extend(killed.warnings().flat_map(|warning| ["\n", warning]));
        }
        Ok(answer)
    }

    fn answer_refusal(&mut self, host: Host, refusal: &Answer, flags: &mut Restore) -> Played {
        // The `etcdutl` of a killed command can still hold the directory.
        if refusal.text.contains("wait until that restore has finished") {
            return Ok(self.world.pause(Pause::Period)?);
        }
        if refusal.named_data().is_some() {
            self.judge.report(FaultKind::LateRefusal, &refusal.text);
        }
        self.follow_one_hint(host, refusal, flags)
    }

    fn follow_one_hint(&mut self, host: Host, answer: &Answer, flags: &mut Restore) -> Played {
        // The user reads what each hint promises, and does not want an intended deletion undone.
        let has_data = self.judge.disks.contains_key(&host);
        let hints = answer.hints(|hint| {
            (!self.judge.has_cleaned_up || !hint.contains("mass deletion"))
                && (has_data || !hint.contains("if the member still has its data"))
        });
        if hints.is_empty() {
            return Err(
                FaultKind::NoRestore.because(format!("no hint to follow:\n{}", answer.text))
            );
        }
        // Most people take the first hint.
        let hint = if self.dice.percent(40) { hints[0].clone() } else { self.dice.pick(&hints) };
        for advice in hint {
            match advice {
                Advice::Choose(choice) => flags.choice = choice,
                Advice::Anew => flags.anew = true,
                Advice::IgnoreSurvivor => flags.ignore_survivor = true,
                Advice::OthersAreGone => flags.others_are_gone = true,
                Advice::ListMembers => flags.members.clone_from(&self.hosts),
                Advice::Accept => self.look().and_then(|_| self.accept())?,
                Advice::SaveSurvivor => self.save_survivor(host, flags)?,
            }
        }
        Ok(())
    }

    fn save_survivor(&mut self, host: Host, flags: &mut Restore) -> Played {
        flags.ignore_survivor = false;
        let saved = self.run(&Command::Restore(host, Mode::SaveSurvivor, flags.clone()))?;
        if !saved.is_success {
            return Err(FaultKind::NoRestore.because(format!("a hint has failed:\n{}", saved.text)));
        }
        self.judge.add_survivor(host, &self.world.inventory()?);
        self.follow_one_hint(host, &saved, flags)
    }
}
