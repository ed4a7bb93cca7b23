//! The entries of bucket `alarm`. They name members of the old cluster, so a restore leaves them out.

use std::fs::{self, File};
use std::path::Path;

use crate::health::{Alarm, AlarmKind};
use crate::topology::MemberId;

use super::bucket::{Leaves, buckets, each_row};
use super::builder::Builder;
use super::error::{Fault, SnapshotError};
use super::key::varint;
use super::open;

pub(super) const ALARMS: &[u8] = b"alarm";

/// Returns the alarms in a snapshot or database.
pub(crate) fn alarms(path: &Path) -> Result<Vec<Alarm>, SnapshotError> {
    let (file, length) = open(path)?;
    read(&file, length).map_err(|fault| fault.in_file(path))
}

/// Writes a database that `etcdutl` has made again, without its alarms.
pub(super) fn remove_alarms(path: &Path) -> Result<(), SnapshotError> {
    let (file, length) = open(path)?;
    let rewrite = || {
        fs::remove_file(path)?;
        let output = File::create_new(path)?;
        let mut builder = Builder::new(&output)?;
        for name in buckets(&file, length)? {
            if name != ALARMS {
                each_row(&file, length, &name, |name, row| Ok(builder.add(name, row)?))?;
            }
            builder.end_bucket(&name)?;
        }
        builder.finish()?;
        Ok(())
    };
    rewrite().map_err(|fault: Fault| fault.in_file(path))
}

fn read(file: &File, length: u64) -> Result<Vec<Alarm>, Fault> {
    let (mut alarms, mut leaves) = (Vec::new(), Leaves::open(file, length, ALARMS)?);
    while let Some(mut leaf) = leaves.next()? {
        while leaf.next_element(file)?.is_some() {
            alarms.push(parse(leaf.key()));
        }
    }
    Ok(alarms)
}

/// Parses an `etcdserverpb.AlarmMember`. Both its fields are numbers, and are left out if they are zero.
fn parse(mut key: &[u8]) -> Alarm {
    let mut alarm = Alarm::new(MemberId::new(0), AlarmKind::Other(0));
    while let Some((tag, rest)) = varint(key)
        && let Some((value, rest)) = varint(rest)
    {
        match (tag >> 3, value) {
            (1, id) => alarm.member_id = MemberId::new(id),
            (2, 1) => alarm.kind = AlarmKind::NoSpace,
            (2, 2) => alarm.kind = AlarmKind::Corrupt,
            (2, code) => alarm.kind = AlarmKind::Other(code.try_into().unwrap_or_default()),
            _ => {}
        }
        key = rest;
    }
    alarm
}
