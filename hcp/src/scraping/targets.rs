//! Finds the pods of each monitor, and their labels.
//!
//! Source: prometheus-operator, `pkg/prometheus/promcfg.go`. Unlike Prometheus, this follows the
//! selector of a Service, and not its Endpoints, in which anybody can write any address.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use hcp_metrics::monitors::{ID_LABEL, TargetPort};
use hcp_metrics::proxy::{ConfigError, Target, TargetTls};
use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::ResourceExt as _;

use super::certificates::Certificates;
use super::monitor::{Checked, Kind, Monitor};
use super::{Cause, Found, Gap, MAX_TARGETS, PodTarget};

/// The most monitors of a control plane, and the most Services of a monitor. They limit the work.
const MAX_MONITORS: usize = 32;
const MAX_SERVICES: usize = 8;

/// The objects of one namespace.
pub(super) struct Objects {
    pub(super) namespace: String,
    pub(super) monitors: Vec<Monitor>,
    pub(super) services: Vec<Service>,
    pub(super) pods: Vec<Pod>,
    pub(super) certificates: Certificates,
}

/// A port of a pod that a monitor selects.
struct Selected<'a> {
    service: Option<&'a Service>,
    pod: &'a Pod,
    /// `None` if no container declares the port.
    container: Option<&'a str>,
    address: SocketAddr,
}

impl Objects {
    pub(super) fn targets(&self) -> Found {
        let mut found = Found::default();
        let ours = self.monitors.iter().filter_map(|monitor| Some((monitor, monitor.component()?)));
        for (index, (monitor, component)) in ours.enumerate().take(MAX_MONITORS + 1) {
            let added = if index < MAX_MONITORS {
                self.add(monitor, &mut found.targets)
            } else {
                Err(Cause::TooMany)
            };
            let gap = |cause| Gap { component, monitor: monitor.name.clone(), cause };
            found.gaps.extend(added.err().map(gap));
        }
        found
    }

    /// Adds all targets of a monitor, or none.
    fn add(&self, monitor: &Monitor, all: &mut Vec<PodTarget>) -> Result<(), Cause> {
        let mut own = BTreeMap::new();
        for checked in monitor.endpoints(&self.namespace)? {
            let selected = self.select(monitor.kind, &checked)?;
            if all.len() + own.len() + selected.len() > MAX_TARGETS {
                return Err(Cause::TooMany);
            }
            if selected.is_empty() {
                continue;
            }
            let config = checked.endpoint.tls_config.clone().unwrap_or_default();
            let tls = checked.is_https.then(|| self.certificates.tls(&config)).transpose()?;
            for port in selected {
                let target = self.target(monitor, &checked, &port, tls.as_ref())?;
                own.insert(target.name.clone(), target);
            }
        }
        if own.is_empty() {
            return Err(Cause::NoPod);
        }
        all.extend(own.into_values());
        Ok(())
    }

    fn select(&self, kind: Kind, checked: &Checked) -> Result<Vec<Selected<'_>>, Cause> {
        let named = checked.endpoint.port.clone().map(TargetPort::Name);
        let of_pod = checked.endpoint.target_port.clone();
        if kind == Kind::Pod {
            let pods = self.pods.iter().filter(|pod| has(pod.labels(), &checked.selector));
            let port = named.or(of_pod);
            return Ok(pods.filter_map(|pod| Selected::new(None, pod, port.as_ref()?)).collect());
        }
        let services = self.services.iter().filter(|one| has(one.labels(), &checked.selector));
        if services.clone().count() > MAX_SERVICES {
            return Err(Cause::TooMany);
        }
        let mut selected = Vec::new();
        for service in services {
            let selector = service.spec.as_ref().and_then(|spec| spec.selector.as_ref());
            let Some(selector) = selector.filter(|labels| !labels.is_empty()) else { continue };
            let port = match &checked.endpoint.port {
                Some(name) => port_behind(service, name),
                None => of_pod.clone(),
            };
            let Some(port) = port else { continue };
            // A pod that is not ready is scraped, but one that ends has left the Endpoints.
            let pods = self.pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none());
            let pods = pods.filter(|pod| has(pod.labels(), selector));
            let ports = pods.filter_map(|pod| Selected::new(Some(service), pod, &port));
            // Only the port of a Service can do without a container that declares it.
            selected.extend(ports.filter(|port| named.is_some() || port.container.is_some()));
        }
        Ok(selected)
    }

    fn target(
        &self,
        monitor: &Monitor,
        checked: &Checked,
        port: &Selected<'_>,
        tls: Option<&TargetTls>,
    ) -> Result<PodTarget, Cause> {
        let pod = port.pod.name_any();
        if port.pod.spec.as_ref().is_some_and(|spec| spec.host_network == Some(true)) {
            return Err(Cause::HostNetwork(pod));
        }
        let invalid = |error: ConfigError| Cause::Unreadable(error.to_string());
        let scheme = if tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://{}{}", port.address, checked.path);
        let mut target =
            Target::new(&url).map_err(invalid)?.with_name(format!("{}/{pod}", self.namespace));
        if let Some(tls) = tls {
            target = target.with_tls(tls.clone());
            let config = checked.endpoint.tls_config.as_ref();
            if let Some(name) = config.and_then(|config| config.server_name.as_deref()) {
                target = target.with_server_name(name).map_err(invalid)?;
            }
        }
        let source = port.service.map_or_else(|| monitor.name.clone(), Service::name_any);
        Ok(PodTarget {
            component: checked.component,
            name: format!("{source}/{pod}{}", checked.path),
            labels: self.labels(monitor, checked, port),
            interval: checked.endpoint.interval.clone(),
            pod,
            target,
        })
    }

    fn labels(
        &self,
        monitor: &Monitor,
        checked: &Checked,
        port: &Selected<'_>,
    ) -> BTreeMap<String, String> {
        let service = port.service.map(Service::name_any);
        let job = service.clone().unwrap_or_else(|| format!("{}/{}", self.namespace, monitor.name));
        let endpoint = match (&checked.endpoint.port, &checked.endpoint.target_port) {
            (Some(name), _) | (_, Some(TargetPort::Name(name))) => name.clone(),
            _ => port.address.port().to_string(),
        };
        let labels = [
            ("container", port.container.map(str::to_owned)),
            ("endpoint", Some(endpoint)),
            ("instance", Some(port.address.to_string())),
            ("job", Some(job)),
            ("namespace", Some(self.namespace.clone())),
            ("pod", Some(port.pod.name_any())),
            ("service", service),
            (ID_LABEL, checked.cluster_id.clone().filter(|id| !id.is_empty())),
        ];
        labels.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }
}

impl<'a> Selected<'a> {
    /// Returns `None` if the pod has ended, or has no address or no such port.
    fn new(service: Option<&'a Service>, pod: &'a Pod, wanted: &TargetPort) -> Option<Self> {
        let status = pod.status.as_ref()?;
        if matches!(status.phase.as_deref(), Some("Failed" | "Succeeded")) {
            return None;
        }
        let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
        let mut declared = containers.flat_map(|container| {
            container.ports.iter().flatten().map(move |port| (container.name.as_str(), port))
        });
        let (container, number) = match wanted {
            TargetPort::Name(name) => {
                let (container, port) =
                    declared.find(|(_, port)| port.name.as_ref() == Some(name))?;
                (Some(container), port.container_port.try_into().ok()?)
            }
            TargetPort::Number(number) => {
                let found = declared.find(|(_, port)| port.container_port == i32::from(*number));
                (found.map(|(container, _)| container), *number)
            }
            _ => return None,
        };
        let address = SocketAddr::new(status.pod_ip.as_ref()?.parse().ok()?, number);
        Some(Self { service, pod, container, address })
    }
}

/// Returns the port of the pods to which a port of a Service leads.
fn port_behind(service: &Service, name: &str) -> Option<TargetPort> {
    let ports = service.spec.as_ref()?.ports.as_ref()?;
    let port = ports.iter().find(|port| port.name.as_deref() == Some(name))?;
    match port.target_port.clone().unwrap_or(IntOrString::Int(port.port)) {
        IntOrString::String(name) => Some(TargetPort::Name(name)),
        IntOrString::Int(number) => number.try_into().ok().map(TargetPort::Number),
    }
}

fn has(labels: &BTreeMap<String, String>, wanted: &BTreeMap<String, String>) -> bool {
    wanted.iter().all(|(name, value)| labels.get(name) == Some(value))
}
