//! Decides which query parameters of a scrape reach the target.

use std::sync::Once;

/// Returns the query for the target, or the name of a refused parameter. Without a list, all parameters are ignored.
///
/// Prometheus shows only the status of a refusal, so the log names the parameter, once.
pub(super) fn forwarded<'q>(
    query: &'q str,
    allowed: Option<&[String]>,
    component: &str,
    warning: &Once,
) -> Result<&'q str, &'q str> {
    let Some(name) = refused(query, allowed.unwrap_or_default()) else {
        return Ok(if allowed.is_some() { query } else { "" });
    };
    // A word without a value can be a token.
    let shown = if query.contains(&format!("{name}=")) { decoded(name) } else { "…".to_owned() };
    warning.call_once(|| {
        let effect = match allowed {
            Some(_) => {
                "is refused, so the scrape fails; remove it from params in the scrape \
                 configuration, or restart the proxy with this name in its option \
                 `parameter` (in the library: Endpoint::with_parameters)"
            }
            None => "is ignored; remove it from the scrape",
        };
        tracing::warn!(component, "the query parameter {shown:?} {effect}");
    });
    allowed.map_or(Ok(""), |_| Err(name))
}

/// Returns the name of the first parameter that is not allowed, as the query spells it.
fn refused<'q>(query: &'q str, allowed: &[String]) -> Option<&'q str> {
    // Older servers also split a query at a semicolon.
    let pairs = query.split(['&', ';']).filter(|pair| !pair.is_empty());
    pairs
        .map(|pair| pair.split_once('=').map_or(pair, |(name, _)| name))
        .find(|name| !allowed.contains(&decoded(name)))
}

fn decoded(name: &str) -> String {
    let brackets = [("%5B", "["), ("%5b", "["), ("%5D", "]"), ("%5d", "]")];
    brackets.iter().fold(name.to_owned(), |name, (code, text)| name.replace(code, text))
}
