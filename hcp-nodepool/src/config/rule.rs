//! The rules of [`check_config`](super::check_config).

use hcp_core::JsonPath;

hcp_core::rules! {
    /// A mistake in a manifest for the nodes of a pool.
    pub enum ManifestRule {
        /// The kind has this field, but in another place.
        Misplaced {
            /// The nearest place that has such a field.
            belongs: JsonPath,
            /// The effect on the manifest.
            effect: &'static str,
        } = "field-misplaced", "the field is in the wrong place, so {effect}", "move it to {belongs}";
        /// The name of the field has the wrong case.
        Misspelt {
            /// The right name.
            name: &'static str,
            /// The effect on the manifest.
            effect: &'static str,
        } = "field-misspelt", "the name is misspelt, so {effect}", "write {name}";
        /// The kind has no such field, unless a newer release has added it.
        Unknown {
            /// The kind of the manifest.
            kind: &'static str,
            /// The effect on the manifest.
            effect: &'static str,
        } = "field-unknown",
            "this program knows no such field in {kind}; unless a newer release has added the \
             field, {effect}",
            "correct the name, or remove the field";
        /// The value has the wrong type or form.
        Value {
            /// A description of the right value.
            expected: &'static str,
        } = "field-value", "the field cannot have this value", "write {expected}";
        /// A required field is missing.
        Missing = "field-missing", "the field is missing", "add it";
        /// The configuration is for Ignition 2, whose fields are not known to this crate.
        OldIgnition = "ignition-2-unchecked",
            "the fields of Ignition 2 are not checked", "convert the configuration to version 3.2.0";
        /// HyperShift cannot use the text in the ConfigMap.
        Refused {
            /// The mistake, and its remedy.
            cause: String,
        } = "manifest-refused", "{cause}", "until this is corrected, a pool that uses this \
            ConfigMap gets no update";
    }
}
