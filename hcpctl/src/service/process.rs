//! `hcp_build_info`, and the `process_*` series that Prometheus' own client libraries have.

use std::{fmt, fs};

use hcp::etcd::{Clock as _, SystemClock};
use hcp::prometheus_client::collector::Collector;
use hcp::prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use hcp::prometheus_client::metrics::counter::ConstCounter;
use hcp::prometheus_client::metrics::family::Family;
use hcp::prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use hcp::prometheus_client::registry::Registry;

/// The unit of the times in `/proc`, on x86-64 and ARM.
const TICKS_PER_SECOND: f64 = 100.0;

/// Reads `/proc` for each scrape. A system without `/proc` has none of these series.
#[derive(Debug)]
struct ProcessCollector;

/// Returns a registry without a prefix that has the metrics of this process.
pub(crate) fn registry() -> Registry {
    let mut registry = Registry::default();
    let build = Family::<[(&str, &str); 2], Gauge>::default();
    let labels = [("version", env!("CARGO_PKG_VERSION")), ("commit", env!("HCPCTL_COMMIT"))];
    build.get_or_create(&labels).set(1);
    registry.register("hcp_build_info", "Always 1; the labels identify the program", build);
    let start = ConstGauge::new(SystemClock.now().as_second());
    registry.register("process_start_time_seconds", "The start, as a Unix time", start);
    registry.register_collector(Box::new(ProcessCollector));
    registry
}

impl Collector for ProcessCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        if let Some(seconds) = processor_seconds() {
            let help = "Processor time in user mode and in the kernel.";
            encode(&mut encoder, "process_cpu_seconds", help, &ConstCounter::new(seconds))?;
        }
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let limits = fs::read_to_string("/proc/self/limits").unwrap_or_default();
        let bytes = |key| Some(number_after(&status, key)? * 1024);
        for (name, help, value) in [
            ("process_resident_memory_bytes", "Resident memory.", bytes("VmRSS:")),
            ("process_virtual_memory_bytes", "Virtual memory.", bytes("VmSize:")),
            ("process_threads", "Threads.", number_after(&status, "Threads:")),
            ("process_open_fds", "Open file descriptors.", open_files()),
            (
                "process_max_fds",
                "The limit of open files.",
                number_after(&limits, "Max open files"),
            ),
        ] {
            if let Some(value) = value {
                encode(&mut encoder, name, help, &ConstGauge::new(value))?;
            }
        }
        Ok(())
    }
}

fn encode(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    metric: &impl EncodeMetric,
) -> fmt::Result {
    metric.encode(encoder.encode_descriptor(name, help, None, metric.metric_type())?)
}

fn number_after(text: &str, key: &str) -> Option<i64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(key))?;
    rest.split_whitespace().next()?.parse().ok()
}

fn processor_seconds() -> Option<f64> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // `utime` and `stime` are the fields 14 and 15. The second field is a name in parentheses.
    let ticks = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(2);
    Some(ticks.map(str::parse::<f64>).sum::<Result<f64, _>>().ok()? / TICKS_PER_SECOND)
}

fn open_files() -> Option<i64> {
    fs::read_dir("/proc/self/fd").ok()?.count().try_into().ok()
}
