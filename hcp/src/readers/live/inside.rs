//! Reads the cluster operators, certificate requests and webhooks of a hosted cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::{Api, Client};
use serde_json::Value;

use super::objects::{each, resource, values};
use crate::incidents::webhooks::{Backend, Webhook};
use crate::readers::Error;
use crate::status::operands::Operands;

/// The number of Services that are read at the same time.
const PARALLEL: usize = 8;

pub(super) async fn operators(hosted: &Client) -> Result<Vec<Value>, Error> {
    all(hosted, "config.openshift.io/v1", "ClusterOperator").await
}

/// Reads the first hundred pods of each namespace, and its Warning events.
pub(super) async fn operands(
    hosted: &Client,
    namespaces: Vec<String>,
) -> Result<Arc<Operands>, Error> {
    let (mut found, events) = (Operands::default(), resource("v1", "Event"));
    let (first, warnings) =
        (ListParams::default().limit(100), ListParams::default().fields("type=Warning"));
    for namespace in &namespaces {
        let pods = Api::<Pod>::namespaced(hosted.clone(), namespace).list(&first).await?;
        found.add(namespace, &pods.items, SystemClock.now());
        each(hosted, Some(namespace), &events, &warnings, &mut |event| found.warnings.add(event))
            .await?;
    }
    Ok(Arc::new(found))
}

pub(super) async fn requests(hosted: &Client) -> Result<Vec<Value>, Error> {
    all(hosted, "certificates.k8s.io/v1", "CertificateSigningRequest").await
}

pub(super) async fn webhooks(hosted: &Client) -> Result<Vec<Webhook>, Error> {
    let mut webhooks = Vec::new();
    for kind in ["ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"] {
        let configurations = all(hosted, "admissionregistration.k8s.io/v1", kind).await?;
        webhooks.extend(configurations.iter().flat_map(Webhook::all_in));
    }
    let services: BTreeSet<_> = webhooks.iter().map(|webhook| webhook.service.clone()).collect();
    let questions: Vec<_> = services.into_iter().map(|service| backend(hosted, service)).collect();
    let backends: BTreeMap<_, _> = stream::iter(questions).buffered(PARALLEL).try_collect().await?;
    for webhook in &mut webhooks {
        webhook.backend = backends.get(&webhook.service).copied().unwrap_or(Backend::Unknown);
    }
    Ok(webhooks)
}

async fn backend(
    hosted: &Client,
    service: (String, String),
) -> Result<((String, String), Backend), Error> {
    // A tenant may write anything here, and it becomes a part of a path.
    let is_label = |text: &String| {
        !text.is_empty()
            && text.len() < 64
            && text.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-')
            && !text.starts_with('-')
            && !text.ends_with('-')
    };
    let (namespace, name) = &service;
    if !(is_label(namespace) && is_label(name)) {
        return Ok((service, Backend::Missing));
    }
    let named = ListParams::default().fields(&format!("metadata.name={name}"));
    let found = values(hosted, Some(namespace), &resource("v1", "Service"), &named).await?;
    let own = ListParams::default().labels(&format!("kubernetes.io/service-name={name}"));
    let slices = resource("discovery.k8s.io/v1", "EndpointSlice");
    let slices = values(hosted, Some(namespace), &slices, &own).await?;
    Ok((service, Backend::of(found.first(), &slices)))
}

async fn all(hosted: &Client, api_version: &str, kind: &str) -> Result<Vec<Value>, Error> {
    Ok(values(hosted, None, &resource(api_version, kind), &ListParams::default()).await?)
}
