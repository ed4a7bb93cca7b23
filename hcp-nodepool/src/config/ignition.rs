//! The fields of Ignition's specifications 3.0 to 3.5.
//!
//! Source: coreos/ignition, `config/v3_5/types/schema.go`.

use super::shape::Shape::{self, AbsolutePath, Fields, Flag, List, Number, Required, Text};

pub(super) const IGNITION: Shape = Fields(&[
    ("ignition", Required(&HEAD)),
    ("storage", STORAGE),
    ("systemd", Fields(&[("units", List(&UNIT))])),
    ("passwd", Fields(&[("users", List(&USER)), ("groups", List(&GROUP))])),
    ("kernelArguments", Fields(&[("shouldExist shouldNotExist", List(&Text))])),
]);

const HEAD: Shape = Fields(&[
    ("version", Required(&Text)),
    ("config", Fields(&[("merge", List(&RESOURCE)), ("replace", RESOURCE)])),
    ("proxy", Fields(&[("httpProxy httpsProxy", Text), ("noProxy", List(&Text))])),
    ("security", Fields(&[("tls", Fields(&[("certificateAuthorities", List(&RESOURCE))]))])),
    ("timeouts", Fields(&[("httpResponseHeaders httpTotal", Number)])),
]);
const RESOURCE: Shape = Fields(&[
    ("source compression", Text),
    ("httpHeaders", List(&Fields(&[("name value", Text)]))),
    ("verification", Fields(&[("hash", Text)])),
]);

const STORAGE: Shape = Fields(&[
    ("files", List(&FILE)),
    ("directories", List(&DIRECTORY)),
    ("links", List(&LINK)),
    ("disks", List(&DISK)),
    ("filesystems", List(&FILESYSTEM)),
    ("luks", List(&LUKS)),
    ("raid", List(&RAID)),
]);
const PATH: (&str, Shape) = ("path", Required(&AbsolutePath));
const OWNERS: (&str, Shape) = ("user group", Fields(&[("id", Number), ("name", Text)]));
const FILE: Shape = Fields(&[
    PATH,
    OWNERS,
    ("overwrite", Flag),
    ("mode", Number),
    ("contents", RESOURCE),
    ("append", List(&RESOURCE)),
]);
const DIRECTORY: Shape = Fields(&[PATH, OWNERS, ("overwrite", Flag), ("mode", Number)]);
const LINK: Shape = Fields(&[PATH, OWNERS, ("overwrite hard", Flag), ("target", Text)]);
const DISK: Shape =
    Fields(&[("device", Text), ("wipeTable", Flag), ("partitions", List(&PARTITION))]);
const PARTITION: Shape = Fields(&[
    ("label guid typeGuid", Text),
    ("number sizeMiB startMiB", Number),
    ("resize shouldExist wipePartitionEntry", Flag),
]);
const FILESYSTEM: Shape = Fields(&[
    ("device format label path uuid", Text),
    ("options mountOptions", List(&Text)),
    ("wipeFilesystem", Flag),
]);
const LUKS: Shape = Fields(&[
    ("name device label uuid", Text),
    ("options openOptions", List(&Text)),
    ("discard wipeVolume", Flag),
    ("keyFile", RESOURCE),
    ("clevis", CLEVIS),
    ("cex", Fields(&[("enabled", Flag)])),
]);
const CLEVIS: Shape = Fields(&[
    ("custom", Fields(&[("config pin", Text), ("needsNetwork", Flag)])),
    ("tang", List(&Fields(&[("url thumbprint advertisement", Text)]))),
    ("threshold", Number),
    ("tpm2", Flag),
]);
const RAID: Shape =
    Fields(&[("name level", Text), ("devices options", List(&Text)), ("spares", Number)]);

const UNIT: Shape = Fields(&[
    ("name", Required(&Text)),
    ("contents", Text),
    ("enabled mask", Flag),
    ("dropins", List(&Fields(&[("name", Required(&Text)), ("contents", Text)]))),
]);

const USER: Shape = Fields(&[
    ("name gecos homeDir passwordHash primaryGroup shell", Text),
    ("sshAuthorizedKeys groups", List(&Text)),
    ("noCreateHome noLogInit noUserGroup shouldExist system", Flag),
    ("uid", Number),
]);
const GROUP: Shape =
    Fields(&[("name passwordHash", Text), ("gid", Number), ("shouldExist system", Flag)]);
