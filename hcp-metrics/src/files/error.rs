//! Files of rules and payloads that cannot be used.

use std::io;

use hcp_core::input::{InputError, Place};
use hcp_core::{Printable, Report, Rule as _};

use crate::exposition::ExpositionError;
use crate::lint::Lint;
use crate::relabel::{CompileError, RuleFileError};

/// A file that cannot be used. The message has the place, the cause and the remedy.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FileError {
    /// The text cannot be read, or has no rules.
    #[error(transparent)]
    Input(#[from] InputError),
    /// A list of rules cannot be read.
    #[error("{}: {}", Printable::new(file), Printable::new(&cause.to_string()))]
    Rules {
        /// The name of the file.
        file: String,
        /// The mistake.
        cause: Box<RuleFileError>,
    },
    /// The wanted list may be among those that are refused.
    #[error("{}", .0.to_string().trim_end())]
    Refused(Report<Lint>),
    /// Prometheus refuses a rule.
    #[error("{place}: {}", Printable::new(&cause.to_string()))]
    Compile {
        /// The place of the list.
        place: Place,
        /// The mistake.
        cause: Box<CompileError>,
    },
    /// No list, or more than one, has the wanted name.
    #[error("{matching} lists of rules match{}, but exactly one is needed; {} one \
        of these names: {}", wanted.as_ref().map_or_else(String::new, |name| format!(" {name:?}")),
        if wanted.is_some() { "replace that name in your arguments with" } else { "choose a list by" },
        Printable::new(&names.join(", ")))]
    Choice {
        /// The wanted name.
        wanted: Option<String>,
        /// The number of lists that match.
        matching: usize,
        /// The names of all lists.
        names: Vec<String>,
    },
    /// A payload cannot be read, or the output cannot be written.
    #[error("{}: {cause}", Printable::new(file))]
    Io {
        /// The name of the file.
        file: String,
        /// The error of the operating system or of gzip.
        cause: io::Error,
    },
    /// A payload has a form that cannot be used.
    #[error("{}: {form}; {}", Printable::new(file), form.remedy())]
    Form {
        /// The name of the file.
        file: String,
        /// The form.
        form: PayloadForm,
    },
    /// A line of a payload is malformed.
    #[error("{}: {cause}", Printable::new(file))]
    Malformed {
        /// The name of the file.
        file: String,
        /// The line and the mistake.
        cause: ExpositionError,
    },
    /// The output would overwrite the payload or the rules.
    #[error("{}: the output is also an input; write to another file", Printable::new(file))]
    SameFile {
        /// The name of the file.
        file: String,
    },
    /// All rules have a form that is not read.
    #[error(
        "cannot continue, because no usable relabel rules were found:\n{}",
        .0.to_string().trim_end()
    )]
    Unsupported(Report<Lint>),
    /// All lists are rules for targets.
    #[error(
        "there are no relabel rules for samples (such as metric_relabel_configs) to apply to a \
         payload, only rules for targets (relabel_configs or relabelings); you can lint those \
         rules without a payload"
    )]
    OnlyForTargets,
}

hcp_core::rules! {
    /// Forms of a saved payload that cannot be used.
    pub enum PayloadForm {
        /// The file has no bytes.
        Empty = "empty", "the payload is empty", "save it again with `curl --fail --output FILE`";
        /// A pipe delivers more than is kept in memory.
        TooLarge = "too-large", "the stream is larger than 1 GiB", "save it in a file";
        /// The text begins with a byte order mark.
        Bom = "bom", "Prometheus refuses a byte order mark (BOM)", "save the payload as UTF-8 without one";
        /// The text is UTF-16.
        Utf16 = "utf-16", "Prometheus refuses UTF-16", "save the payload with `curl --output FILE`";
        /// Lines end with a carriage return.
        Crlf = "crlf", "Prometheus refuses lines that end with CRLF or CR", "convert the line ends to LF";
        /// White space follows the last line of OpenMetrics.
        AfterEof = "after-eof", "OpenMetrics allows nothing after # EOF", "remove the empty lines and spaces at the end";
        /// The text begins with HTTP headers.
        Headers = "http-headers", "the payload begins with HTTP headers", "save only the body";
        /// The server sent a page or an object, such as a refusal.
        Page = "page", "this is HTML or JSON, not metrics", "check the URL and the credentials";
        /// The bytes are not text.
        Binary = "binary", "this is binary data, such as protobuf or zstd", "save the payload \
            again with the request header Accept: text/plain, either uncompressed or compressed \
            with gzip";
    }
}

impl FileError {
    pub(super) fn io(file: &str) -> impl Fn(io::Error) -> Self {
        move |cause| Self::Io { file: file.to_owned(), cause }
    }
}
