//! Recognises the pods of a server.

use hcp_nodepool::k8s_openapi::api::core::v1::Pod;

/// Returns `true` if a container or its image has one of these names.
pub(super) fn runs(pod: &Pod, programs: &[&str]) -> bool {
    pod.spec.iter().flat_map(|spec| &spec.containers).any(|container| {
        let image = container
            .image
            .as_deref()
            .and_then(|image| image.rsplit('/').next()?.split([':', '@']).next());
        programs.iter().any(|program| container.name == *program || image == Some(program))
    })
}
