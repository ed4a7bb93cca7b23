//! Errors in an exposition, with their place and a remedy.

/// An error in an exposition.
///
/// The message does not quote the exposition, which can contain text that must not be logged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {}; {}", kind.rule(), kind.remedy())]
#[non_exhaustive]
pub struct ExpositionError {
    /// The line, counted from 1. Newlines within quotes count, too.
    pub line: u64,
    /// The byte in the line, counted from 1.
    pub column: u64,
    /// The kind of error.
    pub kind: ErrorKind,
}

impl ExpositionError {
    /// Creates an error about `buffer[at]`. The buffer begins with the line number `first`.
    pub(crate) fn at(buffer: &[u8], at: usize, first: u64, kind: ErrorKind) -> Self {
        let before = &buffer[..at];
        let newlines = memchr::memchr_iter(b'\n', before).count();
        let column = memchr::memrchr(b'\n', before).map_or(at, |newline| at - newline - 1);
        let count = |length: usize| u64::try_from(length).unwrap_or(u64::MAX);
        Self { line: first + count(newlines), column: count(column) + 1, kind }
    }
}

/// The kinds of errors in an exposition. Source: Prometheus, `promlex.l` and `openmetricslex.l`; `scrape/scrape.go` for names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A line that begins with an invalid character.
    InvalidStart,
    /// A NUL outside a label value, a help text or a comment.
    NulByte,
    /// `HELP`, `TYPE` or `UNIT` without a metric name.
    ExpectedMetadataName,
    /// A `HELP`, `TYPE` or `UNIT` line that ends after the name.
    ExpectedMetadataText,
    /// A metric type that the format does not have.
    UnknownType,
    /// A unit that is not the end of the family's name.
    UnitNotSuffix,
    /// Text that is not UTF-8.
    InvalidUtf8,
    /// A missing label name.
    ExpectedLabelName,
    /// A label name without `=` after it.
    ExpectedEqual,
    /// A label without a quoted value.
    ExpectedLabelValue,
    /// A label value without `,` or `}` after it.
    ExpectedCommaOrBrace,
    /// A second metric name in a sample.
    SecondName,
    /// A sample without a metric name.
    NoName,
    /// A quote that is not closed.
    UnclosedQuote,
    /// A newline within quotes that the format does not allow, or a newline after a backslash.
    NewlineInQuotes,
    /// A sample without a value.
    ExpectedValue,
    /// A value that is not a number.
    InvalidValue,
    /// An invalid timestamp.
    InvalidTimestamp,
    /// Text after the value that is neither a timestamp nor an exemplar.
    ExpectedLineEnd,
    /// A `#` after the value without a valid exemplar.
    InvalidExemplar,
    /// Text after `# EOF`.
    DataAfterEof,
    /// `OpenMetrics` without `# EOF`, which means that the body was cut off.
    MissingEof,
    /// A line longer than the limit.
    LineTooLong,
    /// Metadata and comments before a sample that are longer than the limit.
    HeldTooLong,
    /// A series without a metric name, for example because a rule removed it.
    MissingName,
    /// A series that has a label with an empty name after the rules.
    EmptyLabelName,
    /// A series that has two labels with the same name after the rules. Prometheus rejects the whole scrape for this.
    DuplicateLabel,
    /// A series with more than 1,000 labels, if rules change labels.
    TooManyLabels,
    /// More input series than [`Sums::with_max_inputs`](super::Sums::with_max_inputs) allows.
    TooManySumInputs,
}

impl ErrorKind {
    /// Returns a description of the error.
    #[must_use]
    pub const fn rule(self) -> &'static str {
        match self {
            Self::InvalidStart => "a line must begin with a metric name, a brace or a hash",
            Self::NulByte => "a NUL is allowed only in label values, help texts and comments",
            Self::ExpectedMetadataName => "a metric name must follow HELP, TYPE and UNIT",
            Self::ExpectedMetadataText => {
                "in a HELP, TYPE or UNIT line, a space and then the \
                help text, the type or the unit must follow the metric name"
            }
            Self::UnknownType => {
                "the metric type is not valid in the format in which the metrics \
                are read"
            }
            Self::UnitNotSuffix => {
                "the metric name in a UNIT line must end with an underscore \
                and the unit"
            }
            Self::InvalidUtf8 => "text must be UTF-8",
            Self::ExpectedLabelName => "expected a label name or a closing brace",
            Self::ExpectedEqual => "an equals sign must follow a label name",
            Self::ExpectedLabelValue => "a quoted value must follow the equals sign",
            Self::ExpectedCommaOrBrace => "a comma or a closing brace must follow a label value",
            Self::SecondName => "the sample has two metric names",
            Self::NoName => "the sample has no metric name",
            Self::UnclosedQuote => "a quote is not closed",
            Self::NewlineInQuotes => "a newline in quotes must be written as \\n here",
            Self::ExpectedValue => "a value must follow the series",
            Self::InvalidValue => {
                "the sample's value must be a number, such as 12, 1.5e3, NaN or \
                +Inf"
            }
            Self::InvalidTimestamp => {
                "a timestamp must be a whole number of milliseconds in text and a finite number of seconds in OpenMetrics"
            }
            Self::ExpectedLineEnd => {
                "only a timestamp and, in OpenMetrics, an exemplar can follow the value"
            }
            Self::InvalidExemplar => {
                "an exemplar must be labels in braces, a value and an optional timestamp"
            }
            Self::DataAfterEof => "nothing can follow # EOF",
            Self::MissingEof => "OpenMetrics must end with # EOF",
            Self::LineTooLong => "the line is longer than the limit, which is 1 MiB by default",
            Self::HeldTooLong => {
                "the metadata and comments before a sample are together longer than the limit for \
                 one line, which is 1 MiB by default"
            }
            Self::MissingName => "missing metric name (__name__ label)",
            Self::EmptyLabelName => "a label name is empty",
            Self::DuplicateLabel => "the series has two labels with the same name",
            Self::TooManyLabels => {
                "rules that change labels accept at most 1,000 labels per series"
            }
            Self::TooManySumInputs => {
                "the number of series to sum exceeds the limit, which is \
                1,000,000 by default"
            }
        }
    }

    /// Returns an instruction for the user.
    #[must_use]
    pub const fn remedy(self) -> &'static str {
        match self {
            Self::TooManySumInputs => {
                "sum fewer metric families; a program that uses the library \
                can also raise the limit with Sums::with_max_inputs"
            }
            Self::MissingEof => "the body was truncated: scrape again",
            Self::LineTooLong | Self::HeldTooLong => {
                "shorten the text at its source; a program that uses the library can also raise \
                 max_line_bytes in its FilterOptions"
            }
            Self::MissingName | Self::EmptyLabelName => {
                "fix the rule that removes or renames the label"
            }
            Self::UnknownType => {
                "correct the TYPE line: the Prometheus text format allows only counter, gauge, \
                 histogram, summary and untyped; OpenMetrics has unknown in place of untyped, and \
                 more types; a file is read as OpenMetrics if it ends with # EOF, and a response \
                 if its Content-Type says so"
            }
            Self::InvalidStart => {
                "fix the target, or check that its Content-Type names the right format"
            }
            Self::InvalidValue | Self::ExpectedLineEnd => {
                "fix the program that exposes these metrics; if the line looks right, check that it ends with LF and not with \
                 CRLF"
            }
            _ => {
                "fix the target, or remove the line from a saved payload; the standalone metrics \
                proxy and the library also have an option to skip malformed lines"
            }
        }
    }
}
