//! Progress on standard error: lines, and on a terminal a bar below them.

use std::fmt::Display;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

use crate::output::note;

/// A spinner, which becomes a bar when the steps are known. Drop it before you print a result.
pub(crate) struct Bar {
    bar: ProgressBar,
    last_line: String,
}

impl Bar {
    pub(crate) fn new(work: impl Display) -> Self {
        let bar = ProgressBar::no_length()
            .with_style(style("{spinner} {elapsed_precise} {wide_msg}"))
            .with_message(work.to_string());
        if !bar.is_hidden() {
            bar.enable_steady_tick(Duration::from_millis(200));
        }
        Self { bar, last_line: String::new() }
    }

    /// Shows the number of finished steps.
    pub(crate) fn set(&self, done: usize, total: usize) {
        self.bar.set_length(total as u64);
        self.bar.set_position(done as u64);
        self.bar.set_style(style("{spinner} {elapsed_precise} [{bar:24}] {pos}/{len} {wide_msg}"));
    }

    /// Prints a line that stays, unless it repeats the last one.
    pub(crate) fn note(&mut self, line: String) {
        if line != self.last_line {
            self.bar.suspend(|| note(&line));
            self.last_line = line;
        }
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// Shows a spinner until the work has ended.
pub(crate) fn during<T>(
    name: &'static str,
    work: impl Future<Output = T>,
) -> impl Future<Output = T> {
    let work = Box::pin(work);
    async move {
        let _bar = Bar::new(name);
        work.await
    }
}

fn style(template: &str) -> ProgressStyle {
    let style = ProgressStyle::with_template(template).expect("a valid template");
    style.progress_chars("=> ").tick_chars(r"-\|/ ")
}
