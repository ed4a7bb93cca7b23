//! The secret with which scrapers authenticate.

use std::fmt;

use http::HeaderMap;
use http::header::AUTHORIZATION;
use subtle::ConstantTimeEq as _;

const MIN_LENGTH: usize = 16;

/// The secret that scrapers send as `Authorization: Bearer …`. `Debug` does not show it.
#[derive(Clone)]
pub struct BearerToken(String);

/// A text that cannot be a [`BearerToken`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a token needs at least {MIN_LENGTH} visible ASCII characters, on one line; \
     make one with `openssl rand -hex 32`"
)]
#[non_exhaustive]
pub struct WeakToken;

impl BearerToken {
    /// Takes the content of a file. White space around the token is ignored, as Prometheus does.
    ///
    /// # Errors
    ///
    /// Returns an error if the token is short, or cannot stand in a header.
    pub fn new(text: &str) -> Result<Self, WeakToken> {
        let text = text.trim();
        if text.len() < MIN_LENGTH || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(WeakToken);
        }
        Ok(Self(text.to_owned()))
    }

    pub(super) fn is_in(&self, headers: &HeaderMap) -> bool {
        let value = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        value.and_then(|value| value.split_once(' ')).is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer")
                && bool::from(token.as_bytes().ct_eq(self.0.as_bytes()))
        })
    }
}

impl fmt::Debug for BearerToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("BearerToken").finish()
    }
}
