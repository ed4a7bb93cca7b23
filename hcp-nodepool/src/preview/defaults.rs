//! Spellings that mean the same to HyperShift. Only the preview uses them, because stored hashes must not change.
//!
//! Sources: HyperShift's `nodepool/aws.go` and its CRD; Kubernetes' `resource.Quantity`.

use serde_json::Value;

use crate::config::Object;

const QUANTITIES: [&str; 4] = [
    "/spec/platform/kubevirt/compute/memory",
    "/spec/platform/kubevirt/rootVolume/persistent/size",
    "/spec/containerRuntimeConfig/logSizeMax",
    "/spec/containerRuntimeConfig/overlaySize",
];

/// Fields, and the value that they have if they are missing.
const DEFAULTS: [(&str, &str); 11] = [
    ("/spec/arch", "amd64"),
    ("/spec/fips", "false"),
    ("/spec/platform/aws/imageType", "Linux"),
    ("/spec/platform/aws/rootVolume/type", "gp3"),
    ("/spec/platform/aws/rootVolume/iops", "0"),
    ("/spec/platform/aws/endpointAccess", "Public"),
    ("/spec/platform/kubevirt/attachDefaultNetwork", "true"),
    ("/spec/platform/kubevirt/compute/memory", "8Gi"),
    ("/spec/platform/kubevirt/compute/qosClass", "Burstable"),
    ("/spec/platform/kubevirt/networkInterfaceMultiqueue", "Enable"),
    ("/spec/platform/kubevirt/rootVolume/type", "Persistent"),
];

/// Annotations, and their only value with an effect.
const SWITCHES: [(&str, &str); 2] = [
    (
        "/metadata/annotations/hypershift.openshift.io~1ec2-instance-metadata-http-tokens",
        "required",
    ),
    ("/metadata/annotations/hypershift.openshift.io~1aws-machine-public-ips", "true"),
];

/// Writes quantities as Go does, and removes the values that change nothing.
pub(super) fn apply(object: &mut Object) {
    let text = |value: &mut Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    for pointer in QUANTITIES {
        if let Some(value) = object.value_mut(pointer)
            && let Some(quantity) = canonical(&text(value))
        {
            *value = quantity.into();
        }
    }
    if !matches!(&*object.key, "NodePool" | "HostedCluster") {
        return;
    }
    for (pointer, default) in DEFAULTS {
        if object.value_mut(pointer).is_some_and(|value| text(value) == default) {
            object.remove(pointer);
        }
    }
    for (pointer, on) in SWITCHES {
        if object.value_mut(pointer).is_some_and(|value| value != on) {
            object.remove(pointer);
        }
    }
}

/// Returns a whole number of bytes with its largest suffix, or `None` for other texts.
///
/// Go keeps binary and decimal suffixes apart. `1Ki` and `1024` therefore give different hashes, and roll the nodes.
fn canonical(quantity: &str) -> Option<String> {
    let number = quantity.trim_end_matches(char::is_alphabetic);
    let (base, suffixes) = if quantity.ends_with('i') {
        (1024_u128, ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"])
    } else {
        (1000, ["", "k", "M", "G", "T", "P", "E"])
    };
    let units = (0..7).map(|power| base.pow(power)).zip(suffixes);
    let (unit, _) = units.clone().find(|(_, suffix)| *suffix == &quantity[number.len()..])?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    // Go keeps some of these texts as they are written.
    let is_unusual = (whole != "0" && whole.starts_with(['0', '+']))
        || number.ends_with('.')
        || (base == 1000 && fraction.len() >= 3);
    let scaled = format!("{whole}{fraction}").parse::<u128>().ok()?.checked_mul(unit)?;
    let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    let bytes = (!is_unusual && scaled.is_multiple_of(scale)).then_some(scaled / scale)?;
    let (unit, suffix) =
        units.rev().find(|(unit, _)| *unit <= bytes.max(1) && bytes.is_multiple_of(*unit))?;
    Some(format!("{}{suffix}", bytes / unit))
}
