//! [`Play`]: a day in progress. Each action goes to the world and to the judge.

use std::collections::BTreeSet;

use super::dice::Dice;
use super::hosts::SpareHost;
use super::judge::Judge;
use super::ledger::StateId;
use super::{
    Answer, Change, Command, Day, DiskAction, Event, FIRST_HOST_SEED, Fault, FaultKind, Host,
    Readiness, Report, Settings, World,
};

/// An error is a fault after which the day cannot go on.
pub(super) type Played<T = ()> = Result<T, Fault>;

#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(super) struct Play<'a, W> {
    pub(super) world: &'a mut W,
    pub(super) settings: Settings,
    pub(super) judge: Judge,
    pub(super) dice: Dice,
    /// The hosts of the cluster, in ascending order.
    pub(super) hosts: Vec<Host>,
    pub(super) next_host: Host,
    /// The state in the copies of the disks.
    pub(super) copied: Option<StateId>,
    pub(super) is_protected: bool,
    /// `true` if late volumes have come, which may have no backup yet.
    pub(super) has_late_volumes: bool,
    /// `true` if the user sometimes types a line on the wrong host.
    pub(super) mixes_up_hosts: bool,
    /// `true` if a member has other addresses than in some backups.
    pub(super) has_moved_member: bool,
    pub(super) spare: SpareHost,
    /// The ids of the backups that old hosts have taken after a move.
    pub(super) of_old_hosts: BTreeSet<String>,
}

impl Day {
    /// Plays the day in a new world that has its settings.
    pub fn play(&self, world: &mut impl World) -> Report {
        let mut play = Play {
            world,
            settings: self.settings,
            judge: Judge::default(),
            dice: Dice(self.seed),
            hosts: (0..self.settings.members).collect(),
            next_host: self.settings.members,
            copied: None,
            is_protected: false,
            has_late_volumes: false,
            mixes_up_hosts: self.seed >= FIRST_HOST_SEED,
            has_moved_member: false,
            spare: SpareHost::Idle,
            of_old_hosts: BTreeSet::new(),
        };
        if let Err(fault) = play.all(self) {
            play.judge.report(fault.kind, fault.text);
        }
        let Judge { faults, restores, transcript, .. } = play.judge;
        Report { day: self.clone(), faults, restores, transcript }
    }
}

impl<W: World> Play<'_, W> {
    fn all(&mut self, day: &Day) -> Played {
        self.announce("the morning".to_owned());
        self.start_empty()?;
        self.install()?;
        self.store_everything()?;
        for step in &day.steps {
            self.dice = Dice(step.seed);
            self.announce(format!("{}:{:?}", step.number, step.event));
            self.event(step.event)?;
            self.look()?;
        }
        self.dice = Dice(day.seed);
        self.announce("the evening".to_owned());
        if self.judge.loss.is_some() {
            self.event(Event::Restore)?;
        }
        self.store_everything()?;
        self.rehearse()
    }

    fn event(&mut self, event: Event) -> Played {
        if !self.is_possible(event) {
            self.judge.transcript.push("this event cannot happen now".to_owned());
            return Ok(());
        }
        match event {
            Event::Write => self.write_some(),
            Event::ReplaceKeys => self.replace_keys(),
            Event::Reinstall => self.install(),
            Event::Overtake => self.overtake(),
            Event::LeasesEnd => self.end_leases(),
            Event::Compact => self.compact(),
            Event::Backup => self.back_up(),
            Event::Prune => self.prune(),
            Event::Inspect => self.inspect(),
            Event::QuietWeek => self.week(false),
            Event::BusyWeek => self.week(true),
            Event::AddUser => self.add_user(),
            Event::ChangeMembers => self.change_members(),
            Event::RestartEtcd => self.stop().and_then(|()| self.start()),
            Event::KillProtector => self.protect(false),
            Event::Settle => self.settle(),
            Event::CopyDisks => self.copy_disks().and_then(|()| self.start()),
            Event::Emptied | Event::RolledBack | Event::VolumesLate | Event::MassDelete => {
                self.lose_data(event)
            }
            Event::VolumesBack => self.mount_volumes(),
            Event::Accept => self.back_up().and_then(|()| self.accept()),
            Event::RestoreWrongFirst => self.restore_wrong_first(),
            Event::MemberLost => self.lose_member(),
            Event::Rehearse => self.restore_copy(),
            Event::BackUpCopy => self.back_up_copy(),
            Event::RestoreByHand => self.restore_by_hand(),
            Event::CleanUpAndLoss => self.clean_up_and_lose(),
            Event::OldHostReturns => self.move_and_boot_old_hosts(),
            Event::Unmount => self.unmount_store(),
            Event::ForgetKey => self.forget_key(),
            Event::DeleteSegment => self.delete_segment(),
            Event::Restore
            | Event::Wiped
            | Event::MajorityWiped
            | Event::Corrupted
            | Event::HostsGone => self.crash(event),
        }
    }

    /// A shrunk day can lack the event that has prepared another one.
    fn is_possible(&self, event: Event) -> bool {
        let cause = self.judge.loss.map(|loss| loss.cause);
        match event {
            Event::Emptied
            | Event::VolumesLate
            | Event::CopyDisks
            | Event::ChangeMembers
            | Event::AddUser
            | Event::LeasesEnd
            | Event::Rehearse
            | Event::RestoreByHand
            | Event::OldHostReturns
            | Event::Inspect => cause.is_none(),
            Event::Unmount => cause.is_none() && W::HAS_FILES && !self.settings.is_s3,
            Event::ForgetKey => cause.is_none() && W::HAS_FILES && self.settings.is_encrypted,
            Event::DeleteSegment => cause.is_none() && self.settings.has_protector,
            Event::MemberLost => cause.is_none() && self.hosts.len() == 3,
            Event::BackUpCopy => cause.is_none() && self.spare != SpareHost::Idle,
            Event::RolledBack => cause.is_none() && self.copied.is_some(),
            Event::MassDelete | Event::CleanUpAndLoss => {
                cause.is_none() && self.judge.has_many_stored_keys()
            }
            Event::Reinstall => cause != Some(Event::MassDelete),
            Event::VolumesBack => cause == Some(Event::VolumesLate),
            Event::Accept => cause.is_some(),
            _ => true,
        }
    }

    fn announce(&mut self, step: String) {
        self.judge.transcript.push(format!("== {step}, at {:.3}", self.world.now()));
        self.judge.step = step;
    }

    pub(super) fn change(&mut self, change: &Change) -> Played {
        self.world.change(change)?;
        self.judge.ledger.record(change, self.world.now());
        Ok(())
    }

    pub(super) fn run(&mut self, command: &Command) -> Played<Answer> {
        let answer = self.world.run(command)?;
        let end = if answer.is_success { "" } else { "\n(failed)" };
        self.judge.transcript.push(format!("$ {command:?}\n{}{end}", answer.text.trim_end()));
        Ok(answer)
    }

    /// Shows the protector and the store to the judge.
    pub(super) fn look(&mut self) -> Played<Readiness> {
        let asked = self.world.now();
        let readiness =
            if self.is_protected { self.world.readiness()? } else { Readiness::default() };
        let mut inventory = self.world.inventory()?;
        inventory.backups.retain(|backup| !self.of_old_hosts.contains(&backup.id));
        self.judge.check_store(&inventory)?;
        self.judge.check_protector(&readiness, asked);
        Ok(readiness)
    }

    pub(super) fn protect(&mut self, is_on: bool) -> Played {
        if self.settings.has_protector && self.is_protected != is_on {
            self.is_protected = is_on;
            self.judge.has_run_protector |= is_on;
            self.world.protect(is_on)?;
        }
        Ok(())
    }

    /// Starts all members, which must then have the present state of the ledger.
    pub(super) fn start(&mut self) -> Played {
        self.world.start(&self.hosts)?;
        self.judge.disks.clear();
        for host in &self.hosts {
            let found = self.world.read(*host)?;
            let expected = self.judge.ledger.present();
            if found != *expected {
                return Err(
                    FaultKind::SetUp.because(format!("m{host} has {found:?}, not {expected:?}"))
                );
            }
        }
        Ok(())
    }

    pub(super) fn stop(&mut self) -> Played {
        self.look()?;
        self.stop_hosts(&self.hosts.clone())
    }

    pub(super) fn stop_hosts(&mut self, hosts: &[Host]) -> Played {
        self.world.stop(hosts)?;
        let head = self.judge.ledger.head();
        for host in hosts {
            self.judge.disks.entry(*host).or_insert(head);
        }
        Ok(())
    }

    pub(super) fn on_disks(&mut self, hosts: &[Host], action: DiskAction) -> Played {
        for host in hosts {
            self.world.disk(*host, action)?;
            self.judge.disks.remove(host);
        }
        Ok(())
    }
}
