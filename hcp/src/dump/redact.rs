//! Removes secrets from objects, texts and logs.
//!
//! Three things give a secret away: the type of the object (`Secret`), the name of a field (`password`), and the form of a text
//! (private keys, tokens, signed URLs, passwords in URLs). When in doubt, the value is removed.
//!
//! A [`Dump`](super::Dump) also reads the `Secret`s of the cluster first, and removes their passwords and tokens from all other objects and
//! from the logs. The dump reads fields of up to 192 KiB, and takes values of 8 to 4,096 bytes that have the name of a secret.
//! It also takes whole fields of 20 to 128 characters of base64 that mix digits with upper and lower case. Short words are left out.
//! Any other secret stays if its form is not known here, for example in a sentence, a script or a rare file format.
//! So give a dump only to people whom you trust.
//!
//! ```
//! use hcp::dump::redact;
//!
//! let text = redact::text("cannot reach https://admin:hunter2@db:5432/prod");
//! assert_eq!(text, "cannot reach https://<redacted>@db:5432/prod");
//! ```

pub use hcp_core::redact::{LogRedactor, object, text};
pub(super) use hcp_core::redact::{REDACTED, is_random, is_secret_name, settings};
