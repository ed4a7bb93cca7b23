//! Targets, releases and deadlines as a custom resource has them.
//!
//! The schemas have patterns, because one object that cannot be read stops the watch of all others.

use std::borrow::Cow;
use std::time::Duration;

use jiff::SignedDuration;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Release, Target};

const VERSION: &str = r"[0-9]+\.[0-9]+\.[0-9]+([-+][-+.0-9A-Za-z]+)?";

impl Serialize for Target {
    /// Writes the text that `FromStr` reads. `Display` leaves the image out.
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Release(release) => to.serialize_str(&with_image(release)),
            other => to.collect_str(other),
        }
    }
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(D::Error::custom)
    }
}

impl JsonSchema for Target {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Target".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let pattern = format!(r"^([0-9]+\.[0-9]+|{VERSION}(=\S+)?)$");
        json_schema!({ "type": "string", "pattern": pattern })
    }
}

pub(super) fn write_releases<S: Serializer>(all: &[Release], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(all.iter().map(with_image))
}

pub(super) fn read_releases<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Release>, D::Error> {
    let release = |target| match target {
        Target::Release(release) => Ok(release),
        other => Err(D::Error::custom(format!("{other} has no image; write VERSION=IMAGE"))),
    };
    Vec::<Target>::deserialize(from)?.into_iter().map(release).collect()
}

pub(super) fn releases_schema(_: &mut SchemaGenerator) -> Schema {
    let pattern = format!(r"^{VERSION}=\S+$");
    json_schema!({ "type": "array", "items": { "type": "string", "pattern": pattern } })
}

pub(super) fn write_duration<S: Serializer>(duration: &Duration, to: S) -> Result<S::Ok, S::Error> {
    let duration = SignedDuration::try_from(*duration).unwrap_or(SignedDuration::MAX);
    to.collect_str(&format_args!("{duration:#}"))
}

pub(super) fn read_duration<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    crate::parse_duration(&String::deserialize(from)?)
        .ok_or_else(|| D::Error::custom("write a duration such as 30m or 48h"))
}

pub(super) fn duration_schema(_: &mut SchemaGenerator) -> Schema {
    let pattern = r"^([0-9]{1,6}h)?((\b )?[0-9]{1,6}m)?((\b )?[0-9]{1,6}s)?$";
    json_schema!({ "type": "string", "minLength": 2, "pattern": pattern })
}

fn with_image(release: &Release) -> String {
    format!("{}={}", release.version(), release.image())
}
