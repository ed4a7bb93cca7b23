//! Finds the texts in a Secret that configure jobs. No finding repeats a value of the Secret.

use std::io::Read as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::read::MultiGzDecoder;
use hcp_core::input::{Document, Input};

use super::keys::ListKey;

/// The limit for a text that is packed with gzip, as prometheus-operator packs its configuration.
const MAX_UNPACKED_BYTES: u64 = 64 << 20;

/// A value of a Secret that can configure jobs.
pub(super) enum SecretValue {
    Jobs(Input),
    /// The value is encrypted, a template, or too large.
    Unreadable(Document),
}

pub(super) fn values(secret: &Document) -> Vec<SecretValue> {
    let mut values = Vec::new();
    for (_, value) in secret.get("stringData").iter().flat_map(Document::entries) {
        let text = value.text().unwrap_or_default();
        if has_jobs(text) {
            values.extend(Input::embedded(&value).map(SecretValue::Jobs));
        } else if text.starts_with("ENC[") {
            values.push(SecretValue::Unreadable(value));
        }
    }
    for (_, value) in secret.get("data").iter().flat_map(Document::entries) {
        let name = format!("{}, in its decoded text", value.place());
        match decode(value.text().unwrap_or_default()) {
            Some(bytes) if !has_jobs(&String::from_utf8_lossy(&bytes)) => {}
            Some(bytes) => values.push(match Input::from_bytes(&name, bytes) {
                Ok(input) => SecretValue::Jobs(input),
                Err(_) => SecretValue::Unreadable(value),
            }),
            None => values.push(SecretValue::Unreadable(value)),
        }
    }
    values
}

fn has_jobs(text: &str) -> bool {
    text.contains("job_name") || ListKey::is_in(text)
}

fn decode(text: &str) -> Option<Vec<u8>> {
    let bytes = STANDARD.decode(text.split_ascii_whitespace().collect::<String>()).ok()?;
    if !bytes.starts_with(&[0x1f, 0x8b]) {
        return Some(bytes);
    }
    let mut unpacked = Vec::new();
    let mut decoder = MultiGzDecoder::new(&*bytes).take(MAX_UNPACKED_BYTES);
    decoder.read_to_end(&mut unpacked).ok()?;
    if decoder.limit() == 0 { None } else { Some(unpacked) }
}
