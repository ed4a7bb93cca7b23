//! The samples of an exposition, borrowed from its text.

use std::borrow::Cow;

use super::lexer::{self, LabelTokens, LineKind, SampleTokens, Span, Stop};
use super::{ErrorKind, ExpositionError, Format, MetricKind, number};

/// Returns the samples of an exposition, in order.
///
/// The iterator returns an error and ends at the first malformed line, or at the end of `OpenMetrics` without `# EOF`.
///
/// ```
/// use hcp_metrics::exposition::{Format, samples};
///
/// let text = "requests_total{code=\"200\"} 40\nrequests_total{code=\"500\"} 2\n";
/// let mut total = 0.0;
/// for sample in samples(text, Format::Text) {
///     total += sample?.value();
/// }
/// assert_eq!(total, 42.0);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
pub fn samples(text: &str, format: Format) -> Samples<'_> {
    Samples {
        text,
        format,
        at: 0,
        tokens: SampleTokens::default(),
        family: Cow::Borrowed(""),
        kind: MetricKind::Unknown,
        state: State::Body,
    }
}

/// The samples of an exposition. Created by [`samples`].
#[derive(Clone, Debug)]
pub struct Samples<'a> {
    text: &'a str,
    format: Format,
    at: usize,
    tokens: SampleTokens,
    /// The name in the last `TYPE` line.
    family: Cow<'a, str>,
    /// The type in the last `TYPE` line.
    kind: MetricKind,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Body,
    /// `# EOF` has been read.
    Eof,
    Done,
}

/// One sample of an exposition.
#[derive(Clone, Debug)]
pub struct Sample<'a> {
    text: &'a str,
    format: Format,
    line: Span,
    name: Cow<'a, str>,
    series: Span,
    value: Span,
    timestamp: Option<Span>,
    exemplar: Option<Span>,
    kind: MetricKind,
}

impl<'a> Sample<'a> {
    /// Returns the metric name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the labels of the line, without the metric name. They are in their original order, with escapes replaced. Empty and
    /// repeated labels are included.
    pub fn labels(&self) -> impl Iterator<Item = (Cow<'a, str>, Cow<'a, str>)> + use<'a> {
        let buffer = self.text.as_bytes();
        LabelTokens::new(self.format, buffer, self.series)
            .map(|label| (label.name.text(buffer), label.value.text(buffer)))
    }

    /// Returns the value as it is written.
    #[must_use]
    pub fn value_text(&self) -> &'a str {
        self.slice(self.value)
    }

    /// Returns the value as a number.
    #[must_use]
    pub fn value(&self) -> f64 {
        number::parse_value(self.value.of(self.text.as_bytes())).unwrap_or(f64::NAN)
    }

    /// Returns the timestamp as it is written: in milliseconds in the text format, in seconds in `OpenMetrics`.
    #[must_use]
    pub fn timestamp_text(&self) -> Option<&'a str> {
        self.timestamp.map(|span| self.slice(span))
    }

    /// Returns the timestamp in milliseconds since 1970, as Prometheus stores it.
    #[must_use]
    pub fn timestamp(&self) -> Option<i64> {
        let text = self.timestamp_text()?;
        match self.format {
            Format::Text => text.parse().ok(),
            #[expect(clippy::cast_possible_truncation, reason = "as Go does it, but saturating")]
            Format::OpenMetrics => {
                number::parse_value(text.as_bytes()).map(|seconds| (seconds * 1000.0) as i64)
            }
        }
    }

    /// Returns the exemplar as it is written: labels in braces, a value, and an optional timestamp. Only `OpenMetrics` has exemplars.
    #[must_use]
    pub fn exemplar(&self) -> Option<&'a str> {
        self.exemplar.map(|span| self.slice(span))
    }

    /// Returns the whole line, including its newline if it has one.
    #[must_use]
    pub fn line(&self) -> &'a str {
        self.slice(self.line)
    }

    /// Returns the type of the sample's family: the type in the last `TYPE` line if the sample belongs to that family, or else
    /// [`MetricKind::Unknown`].
    #[must_use]
    pub const fn kind(&self) -> MetricKind {
        self.kind
    }

    fn slice(&self, span: Span) -> &'a str {
        self.text.get(span.start..span.end).unwrap_or_default()
    }
}

impl<'a> Iterator for Samples<'a> {
    type Item = Result<Sample<'a>, ExpositionError>;

    fn next(&mut self) -> Option<Self::Item> {
        let buffer = self.text.as_bytes();
        while self.state != State::Done && self.at < buffer.len() {
            if self.state == State::Eof {
                return Some(Err(self.fail(self.at, ErrorKind::DataAfterEof)));
            }
            let start = self.at;
            let line = match lexer::lex(self.format, buffer, start, true, &mut self.tokens) {
                Ok(line) => line,
                Err(Stop::Malformed { at, kind, .. }) => return Some(Err(self.fail(at, kind))),
                Err(Stop::NeedMore) => break,
            };
            self.at = line.end;
            match line.kind {
                LineKind::Sample => return Some(Ok(self.sample(Span { start, end: line.end }))),
                LineKind::Type(name, kind) => (self.family, self.kind) = (name.text(buffer), kind),
                LineKind::Eof => self.state = State::Eof,
                LineKind::About(_) | LineKind::Comment | LineKind::Blank => {}
            }
        }
        let cut_off = self.format == Format::OpenMetrics && self.state == State::Body;
        let error = cut_off.then(|| self.fail(buffer.len(), ErrorKind::MissingEof));
        self.state = State::Done;
        error.map(Err)
    }
}

impl<'a> Samples<'a> {
    fn sample(&self, line: Span) -> Sample<'a> {
        let name = self.tokens.name.text(self.text.as_bytes());
        let is_in_family = self.kind.has_sample(self.family.as_bytes(), name.as_bytes());
        Sample {
            text: self.text,
            format: self.format,
            line,
            series: self.tokens.series,
            value: self.tokens.value,
            timestamp: self.tokens.timestamp,
            exemplar: self.tokens.exemplar,
            kind: if is_in_family { self.kind } else { MetricKind::Unknown },
            name,
        }
    }

    fn fail(&mut self, at: usize, kind: ErrorKind) -> ExpositionError {
        self.state = State::Done;
        ExpositionError::at(self.text.as_bytes(), at, 1, kind)
    }
}

impl std::iter::FusedIterator for Samples<'_> {}
