//! The `User-Agent` of all requests that the `hcp` crates send.
//!
//! By default, each crate sends its own name and version, such as `hcp-etcd/0.1.5`. A program can
//! [`install`] its name, as it installs its crypto provider. A `kube::Client` that you have built
//! yourself keeps its own headers.

use std::sync::OnceLock;

static INSTALLED: OnceLock<&'static str> = OnceLock::new();

/// The reason why a user agent was not installed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UserAgentError {
    /// The text cannot stand in a header.
    #[error("the user agent is not one line of ASCII; write NAME/VERSION")]
    Invalid,
    /// The process has a user agent already.
    #[error(
        "the user agent of this process is already set; call user_agent::install only once, \
        at the start of the program"
    )]
    Installed,
}

/// Names your program in all later requests, such as `my-operator/1.2.0`. Call it once, in `main`.
///
/// # Errors
/// [`UserAgentError`] if the text is invalid, or after an earlier call.
pub fn install(agent: &'static str) -> Result<(), UserAgentError> {
    if agent.is_empty() || !agent.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return Err(UserAgentError::Invalid);
    }
    INSTALLED.set(agent).map_err(|_| UserAgentError::Installed)
}

/// Returns the user agent that the program has installed. It is valid in a header.
#[must_use]
pub fn installed() -> Option<&'static str> {
    INSTALLED.get().copied()
}

/// Returns the [installed](crate::user_agent::install) user agent, or else the name and the version
/// of the calling crate.
///
/// ```
/// assert!(hcp_core::user_agent!().starts_with("hcp-core/"));
/// hcp_core::user_agent::install("my-operator/1.2.0")?;
/// assert_eq!(hcp_core::user_agent!(), "my-operator/1.2.0");
/// # Ok::<_, hcp_core::user_agent::UserAgentError>(())
/// ```
#[macro_export]
macro_rules! user_agent {
    () => {
        $crate::user_agent::installed().unwrap_or(concat!(
            env!("CARGO_PKG_NAME"),
            "/",
            env!("CARGO_PKG_VERSION")
        ))
    };
}
