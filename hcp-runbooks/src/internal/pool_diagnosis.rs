//! Removes secrets from the diagnosis of a node pool.

use hcp_nodepool::diagnosis::Diagnosis;
use serde_json::{Value, json};

use crate::internal::redact;

/// Providers and daemons may repeat a URL with a password, or a token, in their messages.
pub fn redacted(diagnosis: Diagnosis) -> Diagnosis {
    let mut fields = json!(diagnosis);
    for (list, field) in [("holds", "message"), ("unchecked", "why")] {
        for item in fields[list].as_array_mut().into_iter().flatten() {
            if let Some(Value::String(text)) = item.get_mut(field) {
                *text = redact::text(text).into_owned();
            }
        }
    }
    serde_json::from_value(fields)
        .unwrap_or_else(|error| Diagnosis::unknown(diagnosis.pool, error.to_string()))
}
