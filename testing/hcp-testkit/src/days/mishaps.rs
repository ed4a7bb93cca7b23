//! The events after which a command must not exit with 0, although nothing fails.

use super::hosts::KEY_OF_COPY;
use super::play::{Play, Played};
use super::{Change, Command, DiskAction, Event, FaultKind, Pause, Restore, StoreAction, World};

/// The number of periods in which a protector must notice that its store is gone.
const PERIODS_WITHOUT_STORE: usize = 16;

impl<W: World> Play<'_, W> {
    pub(super) fn move_and_boot_old_hosts(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.back_up()?;
        self.protect(false)?;
        self.stop()?;
        self.judge.disasters += 1;
        self.judge.disks.clear();
        let old = std::mem::replace(&mut self.hosts, vec![self.next_host]);
        self.next_host += 1;
        self.on_disks(&self.hosts.clone(), DiskAction::Wipe)?;
        self.recover(Restore::default())?;
        self.write_some()?;
        if self.dice.percent(70) {
            self.store_everything()?;
        }

        // A world has one running cluster, so the production pauses while the old hosts run.
        let was_protected = self.is_protected;
        self.protect(false)?;
        self.stop()?;
        self.world.start(&old)?;
        old.iter().try_for_each(|host| self.world.read(*host).map(drop))?;
        if self.dice.percent(50) {
            let value = self.judge.ledger.fresh_number();
            self.world.change(&Change::Put(KEY_OF_COPY..KEY_OF_COPY + 1, value))?;
        }
        let known = self.world.inventory()?.backups;
        // Nobody reads the result of a job on a host that should be off.
        self.run(&Command::Take)?;
        let mut new = self.world.inventory()?.backups;
        new.retain(|backup| known.iter().all(|known| known.id != backup.id));
        self.of_old_hosts.extend(new.into_iter().map(|backup| backup.id));
        self.judge.has_backup_of_copy = true;
        self.world.stop(&old)?;
        self.start()?;
        self.protect(was_protected)
    }

    pub(super) fn unmount_store(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.world.store(StoreAction::Unmount)?;
        self.put(self.new_key())?;
        if self.run(&Command::Take)?.is_success {
            self.judge.report(FaultKind::FalseSuccess, "a backup has succeeded without its store");
        }
        if self.is_protected {
            (0..PERIODS_WITHOUT_STORE).try_for_each(|_| self.world.pause(Pause::Period))?;
            if self.world.readiness()?.is_ready {
                self.judge.report(FaultKind::FalseReadiness, "it is ready without its store");
            }
        }
        if !self.world.inventory()?.backups.is_empty() {
            self.judge.report(FaultKind::FalseSuccess, "a backup is below the mount point");
        }
        self.world.store(StoreAction::Mount)?;
        if self.is_protected { self.settle() } else { self.back_up() }
    }

    pub(super) fn forget_key(&mut self) -> Played {
        self.back_up_late_volumes()?;
        let taken = self.run(&Command::TakeWithoutKey)?;
        self.look()?;
        if taken.is_success {
            return Ok(());
        }
        if !taken.text.contains("add --recipients-file") {
            self.judge.report(FaultKind::NoProtection, &taken.text);
        }
        self.back_up()
    }

    pub(super) fn delete_segment(&mut self) -> Played {
        self.back_up_late_volumes()?;
        self.settle()?;
        self.put(self.new_key())?;
        self.settle()?;
        self.world.stop_protector()?;
        self.is_protected = false;
        self.look()?;
        self.world.store(StoreAction::DeleteNewestSegment)?;
        self.judge.note_deleted_file();
        if self.dice.percent(25) {
            self.back_up()?;
        } else {
            let disaster = self.dice.pick(&[Event::Wiped, Event::Restore]);
            self.crash(disaster)?;
        }
        self.judge.deleted = None;
        Ok(())
    }
}
