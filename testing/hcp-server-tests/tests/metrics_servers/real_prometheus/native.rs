//! Protobuf with native histograms: Prometheus' own metrics, as `client_golang` writes them, and histograms with exemplars.

use bytes::Bytes;
use hcp_metrics::LabelCompat;
use hcp_testkit::Prometheus;

use super::bench::{self, Bench, Page};
use super::fixture::Exposition;
use super::{now, same_exemplars, same_series};
use crate::PROTOBUF;
use crate::encode::{HISTOGRAM, family, histogram};

const FILTERS: &str = r"
- {action: drop, source_labels: [__name__], regex: 'go_memstats_.*|only_classic|only_native_.*'}
- {action: drop, source_labels: [le], regex: '0\.1|1\.0|1e\+06'}
- {action: drop, source_labels: [quantile], regex: '0\.5'}
- {action: drop, source_labels: [path], regex: dropped}
";

const CHANGES: &str = r"
- {action: drop, source_labels: [path], regex: dropped}
- {source_labels: [__name__], regex: 'prometheus_(.*)', target_label: __name__, replacement: 'p.$1'}
- {action: labelmap, regex: '(handler|path)', replacement: 'http_$1'}
- {action: labeldrop, regex: handler|path}
- {action: hashmod, source_labels: [http_handler], modulus: 3, target_label: shard}
- {action: drop, source_labels: [le], regex: '0\.4'}
";

const NO_BUCKETS: &str = r"
- {action: drop, source_labels: [path], regex: dropped}
- {action: drop, source_labels: [__name__], regex: '.*_bucket'}
";

/// The kept series of a histogram or summary differ in more than their suffix and bound.
const APART: &str = r"
- {action: drop, source_labels: [path], regex: dropped}
- {action: drop, source_labels: [__name__], regex: '.*_sum'}
- {source_labels: [le, quantile], regex: '(0.*|;0.*)', target_label: low}
- {source_labels: [__name__], regex: '(go_.*|both.*)', target_label: __name__, replacement: '${1}_old'}
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask test --all"]
async fn real_prometheus_3_stores_the_same_native_histograms() {
    let program = bench::program(3);
    let own = Prometheus::start(&program, "").await.unwrap().own_metrics(PROTOBUF).await.unwrap();
    let now = now();
    let metrics = |later| {
        [
            histogram("path=a", &[0.5, 1.0], Some(now)),
            histogram("path=b", &[1.0], Some(later)),
            histogram("path=c", &[], Some(later)),
            histogram("path=d", &[0.5, 1.0, f64::INFINITY], None),
            histogram("path=dropped", &[0.5], Some(later)),
        ]
    };
    // Prometheus 3.16 skips exemplars of a native histogram that follows one without classic buckets: its parser does not reset
    // `exemplarPos`. The rules remove these buckets from `only_native`, so its later exemplars are too old to be compared.
    let families = [("both", now), ("only_classic", now), ("only_native", 1)]
        .map(|(name, later)| family(name, HISTOGRAM, &metrics(later)));
    let body = Bytes::from([own, families.concat()].concat());
    let pages = [
        ("filters", FILTERS, false),
        ("filters-classic", FILTERS, true),
        ("changes", CHANGES, false),
        ("changes-classic", CHANGES, true),
        ("apart-no-buckets", NO_BUCKETS, false),
        ("apart-no-buckets-classic", NO_BUCKETS, true),
        ("apart", APART, false),
        ("apart-classic", APART, true),
    ]
    .map(|(name, rules, classic)| Page {
        name,
        rules,
        interval: 3,
        exposition: Exposition::Protobuf { body: body.clone(), classic },
    });
    let bench = Bench::start(&program, LabelCompat::Prometheus3, &pages).await;
    for Page { name, .. } in pages {
        let series = same_series(&bench, name).await;
        let native = series.values().filter(|samples| samples[0].1.starts_with('{')).count();
        println!("{name}: {} series, {native} of them native histograms", series.len());
        assert!(native > 9, "{name}: {native}");
        // There, no native histogram keeps its classic buckets; see above.
        if !(name.starts_with("apart") && name.ends_with("classic")) {
            same_exemplars(&bench, name, now).await;
        }
    }
}
