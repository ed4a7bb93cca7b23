//! The hot path, on the 81,707 series of a real kube-apiserver: `cargo bench -p hcp-metrics`.
//!
//! The inputs are in `benches/` of the repository. `cargo xtask bench relabel` compares the same
//! work with Prometheus and VictoriaMetrics.

use std::hint::black_box;
use std::io::Read;
use std::path::Path;

use criterion::{Criterion, SamplingMode, Throughput};
use flate2::read::GzDecoder;
use hcp_metrics::exposition::{Filter, FilterOptions, Format, ProtobufFilter, samples};
use hcp_metrics::relabel::{Rule, Rules, Verdict};
use hcp_metrics::{Labels, LabelsView};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const SERIES: u64 = 81_707;
/// A scrape arrives in chunks of this size.
const CHUNK: usize = 64 << 10;

fn main() -> Result<()> {
    let text = unpack("data/kube-apiserver.prom.gz")?;
    // The same series, converted with `go run -C benches/peers . protobuf`.
    let protobuf = unpack("data/kube-apiserver.pb.gz")?;
    let keep_most = rules("peers/testdata/seed-kube-apiserver.yaml")?;
    let keep_few = rules("rules/three-families.yaml")?;
    let rewrite = rules("rules/rewrite-labels.yaml")?;
    let criterion = &mut Criterion::default().configure_from_args();

    rules_alone(criterion, &label_sets(&text)?, &keep_most, &rewrite);
    let mut out = Vec::new();
    for (name, rules, kept) in [
        ("keep_most", &keep_most, 77_072),
        ("keep_few", &keep_few, 1_267),
        ("rewrite_labels", &rewrite, SERIES),
    ] {
        measure(criterion, ["text", name], size(&text), kept, || {
            filter_text(rules, &text, &mut out)
        });
    }
    measure(criterion, ["protobuf", "keep_most"], size(&protobuf), 77_072, || {
        filter_protobuf(&keep_most, &protobuf, &mut out)
    });
    criterion.final_summary();
    Ok(())
}

/// Measures a pass over all series, which must keep `kept` series.
fn measure(
    criterion: &mut Criterion,
    [group, name]: [&str; 2],
    throughput: Throughput,
    kept: u64,
    mut pass: impl FnMut() -> Result<u64>,
) {
    let mut group = criterion.benchmark_group(group);
    // A pass takes milliseconds, which is too long for linear sampling.
    group.sampling_mode(SamplingMode::Flat).throughput(throughput);
    group.bench_function(name, |bencher| {
        bencher.iter(|| assert_eq!(pass().expect("the input is valid"), kept));
    });
}

/// Measures the rules on labels that are already parsed.
fn rules_alone(criterion: &mut Criterion, sets: &[Labels], keep_most: &Rules, rewrite: &Rules) {
    let pairs: Vec<Vec<_>> = sets.iter().map(|labels| labels.iter().collect()).collect();
    let mut applier = keep_most.applier();
    // The filters keep more series, because they read `le="3"` as `3.0`, like Prometheus 3.
    measure(criterion, ["rules", "keep_most"], Throughput::Elements(SERIES), 72_437, || {
        let kept = pairs.iter().filter(|pairs| applier.keep(&LabelsView::from(pairs.as_slice())));
        Ok(kept.count() as u64)
    });

    let mut applier = rewrite.applier();
    let mut labels = Labels::new();
    measure(criterion, ["rules", "rewrite_labels"], Throughput::Elements(SERIES), SERIES, || {
        let mut kept = 0;
        for set in sets {
            labels.clone_from(set);
            kept += u64::from(applier.apply(&mut labels) == Verdict::Keep);
            black_box(&labels);
        }
        Ok(kept)
    });
}

fn filter_text(rules: &Rules, payload: &[u8], out: &mut Vec<u8>) -> Result<u64> {
    let mut filter = Filter::new(rules.clone(), FilterOptions::default());
    for chunk in payload.chunks(CHUNK) {
        out.clear();
        filter.push(chunk, out)?;
        black_box(&out);
    }
    Ok(filter.finish(out)?.samples_kept)
}

fn filter_protobuf(rules: &Rules, payload: &[u8], out: &mut Vec<u8>) -> Result<u64> {
    let mut filter = ProtobufFilter::new(rules.clone(), &FilterOptions::default());
    for chunk in payload.chunks(CHUNK) {
        out.clear();
        filter.push(chunk, out)?;
        black_box(&out);
    }
    Ok(filter.finish()?.samples_kept)
}

fn size(payload: &[u8]) -> Throughput {
    Throughput::ElementsAndBytes { elements: SERIES, bytes: payload.len() as u64 }
}

fn label_sets(text: &[u8]) -> Result<Vec<Labels>> {
    let mut sets = Vec::new();
    for sample in samples(str::from_utf8(text)?, Format::Text) {
        let sample = sample?;
        let mut labels: Labels = sample.labels().collect();
        labels.set("__name__", sample.name());
        sets.push(labels);
    }
    Ok(sets)
}

fn rules(file: &str) -> Result<Rules> {
    Ok(Rules::compile(&Rule::list_from_yaml(str::from_utf8(&read(file)?)?)?)?)
}

fn unpack(file: &str) -> Result<Vec<u8>> {
    let mut payload = Vec::new();
    GzDecoder::new(read(file)?.as_slice()).read_to_end(&mut payload)?;
    Ok(payload)
}

fn read(file: &str) -> Result<Vec<u8>> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../benches").join(file);
    let remedy = "run the benchmark in a clone of the repository";
    std::fs::read(&path).map_err(|error| format!("{}: {error}; {remedy}", path.display()).into())
}
