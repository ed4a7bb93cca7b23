//! A target whose series appear, vanish, return and reset, as a seed decides.

use std::fmt::Write as _;

use fastrand::Rng;
use hcp_metrics::exposition::Format;

pub(crate) const RULES: &str = r#"[{"action": "labeldrop", "regex": "path"}]"#;
pub(crate) const FAMILIES: &str = "calls|seconds";

/// The samples of each input: the name, `le` in the text format and in OpenMetrics, and the
/// multiple of the input's count.
const SAMPLES: [(&str, [&str; 2], u32); 6] = [
    ("calls_total", ["", ""], 1),
    ("seconds_bucket", ["0.5", "0.5"], 1),
    ("seconds_bucket", ["1", "1.0"], 2),
    ("seconds_bucket", ["+Inf", "+Inf"], 3),
    ("seconds_sum", ["", ""], 5),
    ("seconds_count", ["", ""], 3),
];

pub(crate) struct ChangingTarget {
    rng: Rng,
    inputs: Vec<CountedPath>,
    /// Returns the first count of an input after so many resets.
    first_count: fn(u32) -> u32,
}

struct CountedPath {
    code: u32,
    resets: u32,
    count: u32,
    is_exposed: bool,
}

/// A sample, with the facts that only the target knows.
#[derive(Clone, Debug)]
pub(crate) struct TrueSample {
    pub(crate) name: &'static str,
    pub(crate) code: u32,
    pub(crate) path: usize,
    pub(crate) le: [&'static str; 2],
    pub(crate) resets: u32,
    pub(crate) value: u32,
}

impl ChangingTarget {
    pub(crate) fn new(seed: u64, first_count: fn(u32) -> u32) -> Self {
        let input = |path: u32| CountedPath {
            code: 200 + path % 2,
            resets: 0,
            count: first_count(0) + 40_000,
            is_exposed: true,
        };
        Self { rng: Rng::with_seed(seed), inputs: (0..10).map(input).collect(), first_count }
    }

    pub(crate) fn grow(&mut self) {
        for input in self.inputs.iter_mut().filter(|input| input.is_exposed) {
            input.count += self.rng.u32(5..15);
        }
    }

    /// Lets an input appear, vanish, return or reset, or restarts the target.
    pub(crate) fn change(&mut self) {
        let first_count = self.first_count;
        let reset = |input: &mut CountedPath| {
            input.resets += 1;
            input.count = first_count(input.resets);
        };
        let hidden = self.inputs.iter().position(|input| !input.is_exposed);
        let any = self.rng.usize(..self.inputs.len());
        match (self.rng.u8(..10), hidden) {
            (0 | 1, _) => {
                let code = 200 + self.rng.u32(..2);
                self.inputs.push(CountedPath {
                    code,
                    resets: 0,
                    count: first_count(0),
                    is_exposed: true,
                });
            }
            (2, _) => reset(&mut self.inputs[any]),
            (3, _) => self.inputs.iter_mut().for_each(reset),
            (4 | 5, Some(hidden)) => self.inputs[hidden].is_exposed = true,
            (6, Some(hidden)) => {
                self.inputs[hidden].is_exposed = true;
                reset(&mut self.inputs[hidden]);
            }
            _ => self.inputs[any].is_exposed = false,
        }
    }

    /// Returns the exposed samples, family by family.
    pub(crate) fn samples(&self) -> Vec<TrueSample> {
        let mut samples = Vec::new();
        for family in [&SAMPLES[..1], &SAMPLES[1..]] {
            for (path, input) in self.inputs.iter().enumerate().filter(|(_, one)| one.is_exposed) {
                for &(name, le, factor) in family {
                    let CountedPath { code, resets, count, .. } = *input;
                    let value = count * factor;
                    samples.push(TrueSample { name, code, path, le, resets, value });
                }
            }
        }
        samples
    }
}

/// Writes samples. The formats differ in the name of the counter, in `le`, and in the order of labels.
pub(crate) fn exposition(samples: &[TrueSample], format: Format) -> String {
    let is_text = format == Format::Text;
    let mut text = format!("# TYPE {} counter\n", if is_text { "calls_total" } else { "calls" });
    let mut is_counter = true;
    for TrueSample { name, code, path, le, value, .. } in samples {
        if is_counter && name.starts_with("seconds") {
            is_counter = false;
            text += "# TYPE seconds histogram\n";
        }
        let mut labels = vec![format!("code=\"{code}\""), format!("path=\"/{path}\"")];
        if !le[0].is_empty() {
            labels.push(format!("le=\"{}\"", le[usize::from(!is_text)]));
        }
        if !is_text {
            labels.reverse();
        }
        writeln!(text, "{name}{{{}}} {value}", labels.join(",")).expect("memory");
    }
    text + if is_text { "" } else { "# EOF\n" }
}
