//! The metrics of the requests to the API server.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use http::{Method, StatusCode};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

type SecondsCounter = Counter<f64, AtomicU64>;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RequestLabels {
    method: String,
    code: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct WaitLabels {
    work: &'static str,
}

pub(super) struct RequestMetrics {
    requests: Family<RequestLabels, Counter>,
    durations: Histogram,
    waits: Family<WaitLabels, SecondsCounter>,
}

impl RequestMetrics {
    pub(super) fn register(registry: &mut Registry, requests_per_second: u32) -> Self {
        let metrics = Self {
            requests: Family::default(),
            durations: Histogram::new([0.005, 0.025, 0.1, 0.25, 1.0, 2.5, 10.0, 60.0]),
            waits: Family::default(),
        };
        let help = "Requests to the API server. Without an answer, the code is `error`";
        registry.register("api_requests", help, metrics.requests.clone());
        let help = "Duration of requests to the API server, without the time that they waited for \
            the client-side rate limit";
        registry.register_with_unit("api_request", help, Unit::Seconds, metrics.durations.clone());
        let help = "Time spent waiting for the client-side request limit. Its rate is the average \
            number of waiting requests";
        registry.register_with_unit("api_limit_wait", help, Unit::Seconds, metrics.waits.clone());
        let limit: Gauge = Gauge::default();
        limit.set(requests_per_second.into());
        let help = "The client-side rate limit: the most requests a second that this process \
            sends to the management cluster's API server, in total. Requests for Leases do not \
            count";
        registry.register("api_request_limit", help, limit);
        metrics
    }

    pub(super) fn answered(&self, method: &Method, code: Option<StatusCode>, took: Duration) {
        let code = code.as_ref().map_or("error", StatusCode::as_str).to_owned();
        self.requests.get_or_create(&RequestLabels { method: method.to_string(), code }).inc();
        self.durations.observe(took.as_secs_f64());
    }

    pub(super) fn waited(&self, work: &'static str, time: Duration) {
        self.waits.get_or_create(&WaitLabels { work }).inc_by(time.as_secs_f64());
    }
}
