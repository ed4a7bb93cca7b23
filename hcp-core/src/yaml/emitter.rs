//! Lays out the events of `serde_json` as YAML. A type therefore has the same shape in both formats.

use std::io::{self, Write};

use serde_json::ser::{CharEscape, Formatter};

use super::text;

/// YAML needs `?` before a key of more than 1024 characters.
const LONG_KEY: usize = 1000;

/// A list or a map that is being written.
struct Open {
    indent: usize,
    is_map: bool,
    is_empty: bool,
}

#[derive(Default)]
pub(super) struct Emitter {
    yaml: String,
    open: Vec<Open>,
    /// The text that is being received.
    text: Option<String>,
    is_key: bool,
}

impl Emitter {
    pub(super) fn finish(self) -> String {
        self.yaml + "\n"
    }

    fn indent(&self) -> usize {
        self.open.last().map_or(0, |open| open.indent)
    }

    fn new_line(&mut self, indent: usize) {
        self.yaml.push('\n');
        self.yaml.extend(std::iter::repeat_n(' ', indent));
    }

    fn push(&mut self, part: &str) {
        self.text.as_mut().unwrap_or(&mut self.yaml).push_str(part);
    }

    fn begin(&mut self, is_map: bool) {
        let indent = match self.open.last() {
            None => 0,
            Some(parent) if parent.is_map && !is_map => parent.indent,
            Some(parent) => parent.indent + 2,
        };
        self.open.push(Open { indent, is_map, is_empty: true });
    }

    fn begin_entry(&mut self) {
        let Some((open, parents)) = self.open.split_last_mut() else { return };
        let (is_first, is_map) = (std::mem::take(&mut open.is_empty), open.is_map);
        let follows_key = is_first && parents.last().is_some_and(|parent| parent.is_map);
        if follows_key {
            self.yaml.pop(); // the space after the colon
        }
        if follows_key || !is_first {
            self.new_line(self.indent());
        }
        self.is_key = is_map;
        self.push(if is_map { "" } else { "- " });
    }

    fn end(&mut self) {
        if let Some(Open { is_empty: true, is_map, .. }) = self.open.pop() {
            self.push(if is_map { "{}" } else { "[]" });
        }
    }

    fn end_text(&mut self) {
        let text = self.text.take().unwrap_or_default();
        if std::mem::take(&mut self.is_key) {
            self.key(&text::inline(&text));
        } else if text::fits_block(&text) {
            self.push(if text.ends_with('\n') { "|" } else { "|-" });
            for line in text.lines() {
                self.new_line(if line.is_empty() { 0 } else { self.indent() + 2 });
                self.push(line);
            }
        } else {
            self.push(&text::inline(&text));
        }
    }

    fn key(&mut self, key: &str) {
        if key.len() > LONG_KEY {
            self.yaml.extend(["? ", key]);
            self.new_line(self.indent());
        } else {
            self.push(key);
        }
        self.push(": ");
    }
}

fn unescape(escape: &CharEscape) -> char {
    match *escape {
        CharEscape::Quote => '"',
        CharEscape::ReverseSolidus => '\\',
        CharEscape::Solidus => '/',
        CharEscape::Backspace => '\u{8}',
        CharEscape::FormFeed => '\u{c}',
        CharEscape::LineFeed => '\n',
        CharEscape::CarriageReturn => '\r',
        CharEscape::Tab => '\t',
        CharEscape::AsciiControl(byte) => byte.into(),
    }
}

/// Defines methods of [`Formatter`] that do not use its writer.
macro_rules! events {
    ($this:ident; $( $name:ident($($argument:tt: $type:ty)?) => $action:expr; )+) => {$(
        fn $name<W: Write + ?Sized>(&mut $this, _: &mut W $(, $argument: $type)?) -> io::Result<()> {
            $action;
            Ok(())
        }
    )+};
}

impl Formatter for &mut Emitter {
    events! {
        self;
        write_null() => self.push("null");
        write_bool(value: bool) => self.push(&value.to_string());
        write_i8(value: i8) => self.push(&value.to_string());
        write_i16(value: i16) => self.push(&value.to_string());
        write_i32(value: i32) => self.push(&value.to_string());
        write_i64(value: i64) => self.push(&value.to_string());
        write_i128(value: i128) => self.push(&value.to_string());
        write_u8(value: u8) => self.push(&value.to_string());
        write_u16(value: u16) => self.push(&value.to_string());
        write_u32(value: u32) => self.push(&value.to_string());
        write_u64(value: u64) => self.push(&value.to_string());
        write_u128(value: u128) => self.push(&value.to_string());
        write_f32(value: f32) => self.push(&format!("{value:?}"));
        write_f64(value: f64) => self.push(&format!("{value:?}"));
        write_number_str(value: &str) => self.push(value);
        write_raw_fragment(json: &str) => self.push(&json.replace(['\n', '\r', '\t'], " "));
        begin_string() => self.text = Some(String::new());
        write_string_fragment(part: &str) => self.push(part);
        write_char_escape(escape: CharEscape) => self.push(unescape(&escape).encode_utf8(&mut [0; 4]));
        end_string() => self.end_text();
        begin_array() => self.begin(false);
        begin_array_value(_: bool) => self.begin_entry();
        end_array() => self.end();
        begin_object() => self.begin(true);
        begin_object_key(_: bool) => self.begin_entry();
        end_object() => self.end();
    }
}
