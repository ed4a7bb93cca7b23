//! [`Images`]: the programs of this machine that stand for the images of pods.

use std::fmt;
use std::net::Ipv4Addr;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;

/// Tells the kubelet how to run pods without their images.
pub(crate) trait Images: fmt::Debug + Send + Sync {
    /// Returns the pod with commands that can run on this machine.
    fn adapt(&self, pod: Pod) -> Pod {
        pod
    }

    /// Returns a pod's own address. Members of etcd get theirs from their ordinal.
    fn address(&self, _: &Pod) -> Option<Ipv4Addr> {
        None
    }

    /// Returns more lines for `/etc/hosts`.
    fn hosts(&self) -> String {
        String::new()
    }

    /// Probes a running pod other than a member of etcd.
    fn is_ready(&self, _: &Pod) -> bool {
        true
    }

    /// Returns the pause between two rounds of the kubelet.
    fn round(&self) -> Duration {
        Duration::from_millis(300)
    }
}

/// The pods that this crate writes. They run as they are.
#[derive(Debug)]
pub(super) struct PlayedImages;

impl Images for PlayedImages {}
