//! The secret with which scrapers authenticate.

use std::path::Path;
use std::sync::Arc;
use std::{fmt, fs, io};

use hcp_core::Reloading;
use http::HeaderMap;
use http::header::AUTHORIZATION;
use subtle::ConstantTimeEq as _;

const MIN_LENGTH: usize = 16;

/// The secret that scrapers send as `Authorization: Bearer …`. `Debug` does not show it.
#[derive(Clone)]
pub struct BearerToken(Reloading<Arc<[String]>, io::Error>);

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
    /// Each line is a valid token, so that scrapers can change from the old token to the new token without a gap.
    ///
    /// # Errors
    ///
    /// Returns an error if the token is short, or cannot stand in a header.
    pub fn new(text: &str) -> Result<Self, WeakToken> {
        Self::parse(text).map(|tokens| Self(Reloading::fixed(tokens)))
    }

    /// Reads a file as [`new`](Self::new) does, and follows its changes.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be read, or has a [`WeakToken`].
    pub fn from_file(file: impl AsRef<Path>) -> io::Result<Self> {
        let source = file.as_ref().to_owned();
        let load = move || Self::parse(&fs::read_to_string(&source)?).map_err(io::Error::other);
        Reloading::load("the token for scrapers", [file], load).map(Self)
    }

    fn parse(text: &str) -> Result<Arc<[String]>, WeakToken> {
        let tokens: Vec<_> = text
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect();
        let is_strong = |token: &String| {
            token.len() >= MIN_LENGTH && token.bytes().all(|byte| byte.is_ascii_graphic())
        };
        if tokens.is_empty() || !tokens.iter().all(is_strong) {
            return Err(WeakToken);
        }
        Ok(tokens.into())
    }

    /// Returns `true` if the header `Authorization` has one of the present tokens.
    #[must_use]
    pub fn is_in(&self, headers: &HeaderMap) -> bool {
        let value = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        value.and_then(|value| value.split_once(' ')).is_some_and(|(scheme, token)| {
            scheme.eq_ignore_ascii_case("bearer")
                && self
                    .0
                    .current()
                    .iter()
                    .any(|valid| token.as_bytes().ct_eq(valid.as_bytes()).into())
        })
    }
}

impl fmt::Debug for BearerToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("BearerToken").finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_is_a_token() {
        let [old, new, other] = ["a", "b", "c"].map(|letter| letter.repeat(MIN_LENGTH));
        let tokens = BearerToken::new(&format!("{old}\r\n\n{new}\n")).unwrap();
        for (token, is_valid) in [(&*old, true), (&new, true), (&other, false), ("", false)] {
            let header = (AUTHORIZATION, format!("Bearer {token}").parse().unwrap());
            assert_eq!(tokens.is_in(&HeaderMap::from_iter([header])), is_valid);
        }
        assert!(
            BearerToken::new(&format!("{old}\nshort")).is_err() && BearerToken::new("\n").is_err()
        );
    }
}
