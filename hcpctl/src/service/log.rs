//! The logger. Notes, errors and the events of the libraries all leave through [`emit`].

use std::error::Error;
use std::fmt::{self, Display, Write as _};
use std::io::{self, Write};
use std::sync::OnceLock;

use hcp::core::redact;
use hcp::etcd::{Clock as _, SystemClock};
use serde_json::{Map, Value};
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets, filter_fn};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};
use tracing_subscriber::registry::{LookupSpan, Scope};
use tracing_subscriber::util::SubscriberInitExt as _;

use crate::colour::coloured;
use crate::exit::causes;
use crate::invocation::complete_commands;

/// The names of the events of `hcp-etcd` that a protector logs by default.
const MILESTONES: [&str; 4] =
    ["backup-taken", "backup-abandoned", "drill-passed", "writes-unrecorded"];

static FORMAT: OnceLock<LogFormat> = OnceLock::new();

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum LogFormat {
    Text,
    Json,
}

/// The kind of a command, which decides its default log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommandKind {
    /// Ends by itself, and logs only a few warnings.
    Task,
    /// Logs all events from the level `info`, with their modules.
    Server,
    /// Logs its backups, drills and problems, in short lines.
    Protector,
}

/// One event, ready to be written.
enum Entry {
    Text(String),
    Json(Map<String, Value>),
}

/// Turns the events of `tracing` into short lines, or into JSON.
struct EventLayer;

/// The fields of an event or a span.
#[derive(Default)]
struct Fields(Map<String, Value>);

/// Takes the lines of `tracing`'s own format, which writes each event at once.
struct LongLines;

/// Sets the logger up. Without a `level`, the kind of the command chooses the events.
pub(crate) fn install(kind: CommandKind, level: Option<LevelFilter>, format: LogFormat) {
    FORMAT.get_or_init(|| format);
    let (general, own) = match kind {
        CommandKind::Task => (LevelFilter::OFF, LevelFilter::WARN),
        CommandKind::Server => (LevelFilter::INFO, LevelFilter::INFO),
        CommandKind::Protector => (LevelFilter::OFF, LevelFilter::INFO),
    };
    // At the level `trace`, dependencies print the bytes on the wire, which include Secrets.
    let level = level.map(|level| level.min(LevelFilter::DEBUG));
    // Many commands take a backup, and all must name a member that it could not compare.
    let always = ["hcp_etcd::unchecked", "hcp_core::reload", "hcpctl"];
    let targets = Targets::new().with_default(level.unwrap_or(general));
    let targets = targets.with_targets(always.map(|target| (target, level.unwrap_or(own))));
    let has_milestones = kind == CommandKind::Protector && level.is_none();
    let filter = filter_fn(move |event: &Metadata<'_>| {
        targets.would_enable(event.target(), event.level())
            || (has_milestones && MILESTONES.contains(&event.name()))
    });
    let filter = filter.with_max_level_hint(level.unwrap_or(own));
    let logger = tracing_subscriber::registry().with(filter);
    if format == LogFormat::Json || kind == CommandKind::Protector {
        logger.with(EventLayer).init();
    } else {
        let layer = tracing_subscriber::fmt::layer().with_writer(|| LongLines);
        logger.with(layer.with_ansi(false).log_internal_errors(false)).init();
    }
}

/// Writes a message of this program. In JSON, `warning: ` and `error: ` become its level.
pub(crate) fn note(text: impl Display) {
    note_with_examples(&complete_commands(&text.to_string()));
}

/// Does the same as [`note`] for a mistake on the command line. Its examples get no flags.
pub(crate) fn note_with_examples(text: &str) {
    if !is_json() {
        return emit(Entry::Text(text.to_owned()));
    }
    let prefixes = [(Level::WARN, "warning: "), (Level::ERROR, "error: ")];
    let marked = prefixes.iter().find_map(|(level, word)| Some((*level, text.strip_prefix(word)?)));
    let (level, message) = marked.unwrap_or((Level::INFO, text));
    emit(entry(level, "hcpctl", message.trim_end(), Map::new()));
}

/// Does the same as [`note`], with the time. A program that runs for months needs it.
pub(crate) fn log(text: impl Display) {
    if is_json() {
        note(text);
    } else {
        note(format_args!("{:.0} {text}", SystemClock.now()));
    }
}

/// Writes one entry to standard error, without the logins of URLs. A lost entry must not stop a restore.
fn emit(entry: Entry) {
    let line = match entry {
        Entry::Text(text) => coloured(&redact::urls(text.trim_end()), &io::stderr()),
        Entry::Json(mut fields) => {
            for field in fields.values_mut() {
                if let Value::String(text) = field {
                    *text = redact::urls(text).into_owned();
                }
            }
            Value::Object(fields).to_string()
        }
    };
    let _ = io::stderr().write_all((line + "\n").as_bytes());
}

fn is_json() -> bool {
    FORMAT.get() == Some(&LogFormat::Json)
}

fn entry(level: Level, module: &str, message: &str, mut fields: Map<String, Value>) -> Entry {
    let now = SystemClock.now();
    if is_json() {
        fields.insert("time".to_owned(), format!("{now:.3}").into());
        fields.insert("level".to_owned(), level.as_str().to_ascii_lowercase().into());
        fields.insert("module".to_owned(), module.into());
        fields.insert("message".to_owned(), message.into());
        return Entry::Json(fields);
    }
    let prefix = match level {
        Level::ERROR => "error: ",
        Level::WARN => "warning: ",
        Level::INFO => "",
        _ => "debug: ",
    };
    let mut line = format!("{now:.0} {prefix}{message}");
    for (name, value) in fields {
        // Writing to a `String` cannot fail.
        let _ = write!(line, " {name}={value}");
    }
    Entry::Text(line)
}

impl<S: Subscriber + for<'a> LookupSpan<'a>> Layer<S> for EventLayer {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, context: Context<'_, S>) {
        let Some(span) = context.span(id) else { return };
        let mut fields = Fields::default();
        attributes.record(&mut fields);
        span.extensions_mut().insert(fields);
    }

    fn on_record(&self, id: &Id, values: &Record<'_>, context: Context<'_, S>) {
        if let Some(span) = context.span(id)
            && let Some(fields) = span.extensions_mut().get_mut::<Fields>()
        {
            values.record(fields);
        }
    }

    fn on_event(&self, event: &Event<'_>, context: Context<'_, S>) {
        let mut fields = Fields::default();
        for span in context.event_scope(event).into_iter().flat_map(Scope::from_root) {
            if let Some(Fields(of_span)) = span.extensions().get() {
                fields.0.extend(of_span.clone());
            }
        }
        event.record(&mut fields);
        let message = fields.0.remove("message").unwrap_or_default();
        let message = message.as_str().unwrap_or_default();
        emit(entry(*event.metadata().level(), event.metadata().target(), message, fields.0));
    }
}

impl Fields {
    fn set(&mut self, field: &Field, value: impl Into<Value>) {
        self.0.insert(field.name().to_owned(), value.into());
    }
}

impl Visit for Fields {
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.set(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.set(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.set(field, value);
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.set(field, value);
    }

    fn record_error(&mut self, field: &Field, value: &(dyn Error + 'static)) {
        self.set(field, complete_commands(&causes(value).join(": ")));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.set(field, complete_commands(&format!("{value:?}")));
    }
}

impl Write for LongLines {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        emit(Entry::Text(complete_commands(&String::from_utf8_lossy(event)).into_owned()));
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
