//! Asks the API server what this client may do.

pub(super) use hcp_core::internal::access::Permission;
use kube::Client;

use super::discovery::{KubeError, answer};

/// Returns the permissions that the client lacks in a namespace.
pub(super) async fn denied<'a>(
    client: &Client,
    namespace: &str,
    needed: Vec<Permission<'a>>,
) -> Result<Vec<Permission<'a>>, KubeError> {
    let mut missing = Vec::new();
    for permission in needed {
        let namespace = if permission.resource == "persistentvolumes" { "" } else { namespace };
        if !answer("review a permission", permission.is_granted(client, namespace)).await? {
            missing.push(permission);
        }
    }
    Ok(missing)
}
