//! Names that `HyperShift` and Cluster API use, and the namespace of a control plane.

/// The annotation of a `NodePool` with the number of nodes, if `hcp-nodepool` creates the machines. `HyperShift` does not see them.
pub const OWN_REPLICAS: &str = "hcp-nodepool/replicas";

/// The annotation with the id of the restore, move or recovery that has created an object.
pub const RUN_ANNOTATION: &str = "hcp/run";
/// The node pool of an object: `NAMESPACE/NAME` as an annotation, and the name alone as a label.
pub const NODE_POOL: &str = "hypershift.openshift.io/nodePool";
/// The annotation that pauses an object of Cluster API. Its value does not matter.
pub const CAPI_PAUSED: &str = "cluster.x-k8s.io/paused";

/// A name or a namespace that a hosted cluster cannot have.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NameError {
    /// The name is not valid.
    #[error(
        "{field} \"{value}\" is not a DNS-1123 name; take it from the HostedCluster's metadata"
    )]
    Invalid {
        /// `namespace` or `name`.
        field: &'static str,
        /// The name.
        value: String,
    },
    /// The namespace of the control plane would be too long.
    #[error(
        "the name of the control plane namespace, \"{value}\", has {length} bytes, but at most 63 \
         are allowed; shorten the name of the HostedCluster or of its namespace",
        length = value.len()
    )]
    TooLong {
        /// The namespace.
        value: String,
    },
    /// The text does not have the form `NAMESPACE/NAME`.
    #[error("{value:?} is not a valid cluster name; write NAMESPACE/NAME")]
    NoNamespace {
        /// The text.
        value: String,
    },
}

/// Returns the namespace of a control plane: `<namespace>-<name>`, with dashes instead of dots.
///
/// Source: `HyperShift`, `manifests.HostedControlPlaneNamespace`.
///
/// # Errors
///
/// Returns an error if one of the names is not valid, or if the result is too long.
///
/// ```
/// assert_eq!(hcp_core::control_plane_namespace("clusters", "prod.eu.1")?, "clusters-prod-eu-1");
/// # Ok::<(), hcp_core::NameError>(())
/// ```
pub fn control_plane_namespace(namespace: &str, name: &str) -> Result<String, NameError> {
    let invalid = |field, value: &str| NameError::Invalid { field, value: value.to_owned() };
    if !is_dns_label(namespace) {
        return Err(invalid("namespace", namespace));
    }
    if name.len() > 253 || !name.split('.').all(is_dns_label) {
        return Err(invalid("name", name));
    }
    let value = unchecked_control_plane_namespace(namespace, name);
    if value.len() > 63 {
        return Err(NameError::TooLong { value });
    }
    Ok(value)
}

/// Returns the same as [`control_plane_namespace`], but does not check the names. Use it only for texts.
#[must_use]
pub fn unchecked_control_plane_namespace(namespace: &str, name: &str) -> String {
    format!("{namespace}-{}", name.replace('.', "-"))
}

/// Returns `true` for a DNS-1123 label: at most 63 characters of `a-z`, `0-9` and `-`, without `-` at the ends.
pub(crate) fn is_dns_label(text: &str) -> bool {
    text.len() <= 63 && is_dns_part(text)
}

/// Returns `true` for a DNS-1123 subdomain, the usual form of names: at most 253 characters, with dots between the parts.
#[cfg(feature = "api")]
pub(crate) fn is_dns_subdomain(text: &str) -> bool {
    text.len() <= 253 && text.split('.').all(is_dns_part)
}

fn is_dns_part(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    !text.is_empty() && text.bytes().all(allowed) && !text.starts_with('-') && !text.ends_with('-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dots_of_the_name_become_dashes_and_those_of_the_namespace_are_not_allowed() {
        assert_eq!(control_plane_namespace("clusters", "prod.eu.1").unwrap(), "clusters-prod-eu-1");
        let error = control_plane_namespace("a.b", "c").unwrap_err();
        assert_eq!(
            error.to_string(),
            "namespace \"a.b\" is not a DNS-1123 name; take it from the HostedCluster's metadata"
        );
    }

    #[test]
    fn what_kubernetes_would_refuse_is_refused() {
        for (namespace, name) in
            [("", "c"), ("ns", ""), ("ns", "a..b"), ("ns", "Upper"), ("-ns", "c"), ("ns", "c-")]
        {
            let error = control_plane_namespace(namespace, name).unwrap_err();
            assert!(matches!(error, NameError::Invalid { .. }), "{namespace}/{name}: {error}");
        }
        let error = control_plane_namespace(&"a".repeat(40), &"b".repeat(23)).unwrap_err();
        assert!(matches!(error, NameError::TooLong { .. }));
        assert!(control_plane_namespace(&"a".repeat(40), &"b".repeat(22)).is_ok());
    }
}
