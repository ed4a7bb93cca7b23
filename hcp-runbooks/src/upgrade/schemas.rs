//! The schemas of the fields that [`written`](super::written) reads.
//!
//! They are strict, because one object that cannot be read stops the watch of all others.

use schemars::{Schema, SchemaGenerator, json_schema};

/// A duration as people write it, such as `1h 30m`, or as in ISO 8601.
const DURATION: &str = concat!(
    r"^(([0-9]{1,6}h)?((\b )?[0-9]{1,6}m)?((\b )?[0-9]{1,6}s)?",
    r"|PT[0-9]{1,6}(H([0-9]{1,6}M)?([0-9]{1,6}S)?|M([0-9]{1,6}S)?|S))$",
);

pub(super) fn soak(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "minLength": 2, "pattern": DURATION })
}

pub(super) fn windows(_: &mut SchemaGenerator) -> Schema {
    let days = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
    let start = "^([01][0-9]|2[0-3]):[0-5][0-9](:[0-5][0-9])?$";
    json_schema!({
        "type": "array",
        "items": {
            "type": "object",
            "required": ["start", "length"],
            "properties": {
                "days": { "type": "array", "items": { "type": "string", "enum": days } },
                "start": { "type": "string", "pattern": start },
                // The second pattern refuses a length of zero.
                "length": { "type": "string", "pattern": DURATION, "allOf": [{ "pattern": "[1-9]" }] },
            },
        },
    })
}

pub(super) fn selector(_: &mut SchemaGenerator) -> Schema {
    let operators = ["In", "NotIn", "Exists", "DoesNotExist"];
    let values_fit =
        "(has(self.values) && size(self.values) > 0) == (self.operator in ['In', 'NotIn'])";
    json_schema!({
        "type": "object",
        "properties": {
            "matchLabels": { "type": "object", "additionalProperties": { "type": "string" } },
            "matchExpressions": {
                "type": "array",
                "items": {
                    "type": "object",
                    "required": ["key", "operator"],
                    "properties": {
                        "key": { "type": "string" },
                        "operator": { "type": "string", "enum": operators },
                        "values": { "type": "array", "items": { "type": "string" } },
                    },
                    "x-kubernetes-validations": [
                        { "rule": values_fit, "message": "In and NotIn need values; the others have none" },
                    ],
                },
            },
        },
    })
}
