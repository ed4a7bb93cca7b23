//! Writes the same measurements with four metrics libraries, in each of their formats, into the present directory.

use std::fs;

use metrics_exporter_prometheus::{Matcher, PrometheusBuilder};
use opentelemetry::KeyValue;
use opentelemetry::metrics::MeterProvider as _;
use opentelemetry_sdk::metrics::SdkMeterProvider;
use prometheus::Encoder as _;
use prometheus_client::encoding::{prometheus_protobuf, text};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::{Histogram, NativeHistogramConfig};

type Result = std::result::Result<(), Box<dyn std::error::Error>>;

const BOUNDS: [f64; 3] = [0.5, 1.0, 10.0];
/// The path and the duration of each request.
const REQUESTS: [(&str, f64); 4] = [("/a", 0.25), ("/a", 3.0), ("/größe", 0.75), ("/debug", 20.0)];

fn main() -> Result {
    with_prometheus()?;
    with_prometheus_client()?;
    with_metrics()?;
    with_opentelemetry()
}

fn with_prometheus() -> Result {
    let names = ["path", "pod"];
    let requests = prometheus::register_counter_vec!("requests_total", "Requests", &names)?;
    let latency =
        prometheus::register_histogram_vec!("latency_seconds", "Latency", &names, BOUNDS.into())?;
    for (path, seconds) in REQUESTS {
        requests.with_label_values(&[path, "p"]).inc();
        latency.with_label_values(&[path, "p"]).observe(seconds);
    }
    write_registry("prometheus", prometheus::default_registry())
}

fn write_registry(library: &str, registry: &prometheus::Registry) -> Result {
    let file = |format: &str| fs::File::create(format!("{library}.{format}"));
    prometheus::TextEncoder::new().encode(&registry.gather(), &mut file("text")?)?;
    Ok(prometheus::ProtobufEncoder::new().encode(&registry.gather(), &mut file("protobuf")?)?)
}

fn with_prometheus_client() -> Result {
    type Labels = [(&'static str, &'static str); 2];
    let requests = Family::<Labels, Counter>::default();
    let latency = Family::<Labels, Histogram>::new_with_constructor(|| Histogram::new(BOUNDS));
    let native = Family::<Labels, Histogram>::new_with_constructor(|| {
        Histogram::new_classic_and_native(BOUNDS, NativeHistogramConfig::new(1.1))
    });
    for (path, seconds) in REQUESTS {
        let labels = [("path", path), ("pod", "p")];
        requests.get_or_create(&labels).inc();
        latency.get_or_create(&labels).observe(seconds);
        native.get_or_create(&labels).observe(seconds);
    }
    let mut registry = prometheus_client::registry::Registry::default();
    registry.register("requests", "Requests", requests);
    registry.register("latency_seconds", "Latency", latency);
    registry.register("native_seconds", "Latency", native);
    let mut body = String::new();
    text::encode(&mut body, &registry)?;
    fs::write("prometheus-client.openmetrics", body)?;
    Ok(fs::write("prometheus-client.protobuf", prometheus_protobuf::encode_to_vec(&registry)?)?)
}

fn with_metrics() -> Result {
    let native = metrics_exporter_prometheus::NativeHistogramConfig::new(1.1, 160, 1e-9)?;
    let handle = PrometheusBuilder::new()
        .set_buckets_for_metric(Matcher::Prefix("latency".into()), &BOUNDS)?
        .set_native_histogram_for_metric(Matcher::Prefix("native".into()), native)
        .install_recorder()?;
    for (path, seconds) in REQUESTS {
        let labels = [("path", path), ("pod", "p")];
        metrics::counter!("requests_total", &labels).increment(1);
        for name in ["latency_seconds", "native_seconds", "summary_seconds"] {
            metrics::histogram!(name, &labels).record(seconds);
        }
    }
    fs::write("metrics.text", handle.render())?;
    Ok(fs::write("metrics.protobuf", handle.render_protobuf())?)
}

fn with_opentelemetry() -> Result {
    let registry = prometheus::Registry::new();
    let exporter = opentelemetry_prometheus::exporter().with_registry(registry.clone()).build()?;
    let provider = SdkMeterProvider::builder().with_reader(exporter).build();
    let meter = provider.meter("server");
    let requests = meter.u64_counter("requests").build();
    let latency =
        meter.f64_histogram("latency").with_unit("s").with_boundaries(BOUNDS.into()).build();
    for (path, seconds) in REQUESTS {
        let labels = [KeyValue::new("path", path), KeyValue::new("pod", "p")];
        requests.add(1, &labels);
        latency.record(seconds, &labels);
    }
    write_registry("opentelemetry", &registry)
}
