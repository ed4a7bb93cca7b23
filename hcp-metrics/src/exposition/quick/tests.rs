use fearless_simd::{Level, Simd};
use proptest::prelude::*;

use super::{Quick, QuickLine, common_prefix, metadata};
use crate::exposition::Format;
use crate::exposition::lexer::{self, Line, LineKind, SampleTokens};
use crate::exposition::scan::with_level;

impl Quick {
    fn lex_best(&mut self, text: &[u8], start: usize, likely: &[u8]) -> Option<QuickLine> {
        with_level!(Level::new(), simd => self.lex(simd, text, start, likely))
    }
}

/// Returns the name and the end of each line, or `None` for a line that is left to the exact lexer.
fn lex(text: &str) -> Vec<Option<(&str, usize)>> {
    let mut quick = Quick::default();
    let mut start = 0;
    text.split_inclusive('\n')
        .map(|line| {
            let found = quick.lex_best(text.as_bytes(), start, b"");
            start += line.len();
            found.map(|line| (&text[line.name], line.end))
        })
        .collect()
}

#[test]
fn lines_as_exporters_write_them_are_read() {
    for line in [
        "a 1\n",
        "a:b_c9 -1.5e-05 1700000000000\n",
        "a{b=\"c\"} NaN\n",
        "a{b=\"\",_c=\"x y,}{=\"} +Inf\n",
        "a{b=\"\\\"\\\\\\n\"} 1.\n",
        "a{b=\"c\",} 1\n",
        "a{\"b.c\"=\"d\",e=\"f\"} 1\n",
        "a{\"{,}= \"=\"d\"} 1\n",
    ] {
        let name = line.split(['{', ' ']).next().unwrap();
        assert_eq!(lex(line), [Some((name, line.len()))], "{line}");
    }
}

#[test]
fn every_other_line_is_left_to_the_exact_lexer() {
    for line in [
        "a",
        "a 1",
        "a{b=\"c\"} 1",
        "\n",
        " a 1\n",
        "a  1\n",
        "1a 1\n",
        "a{} 1\n",
        "a{b=\"c\",,} 1\n",
        "a{,} 1\n",
        "a{\"b\"} 1\n",
        "a{\"\"=\"b\"} 1\n",
        "a{\"b\\\\\"=\"c\"} 1\n",
        "a{\"__name__\"=\"c\"} 1\n",
        "{\"\"} 1\n",
        "{\"a\\n\"} 1\n",
        "{\"a\"{b=\"c\"}} 1\n",
        "{b=\"c\",\"a\"} 1\n",
        "{\"a\" } 1\n",
        "{\"a\" 1\n",
        "a{b:c=\"d\"} 1\n",
        "a{b=\"c\"}1\n",
        "a {b=\"c\"} 1\n",
        "a{b = \"c\"} 1\n",
        "a{b=\"c\n\"} 1\n",
        "a{b=\"c\" d=\"e\"} 1\n",
        "a 0x1p3\n",
        "a 1e400\n",
        "a 1 -5\n",
        "a 1 1.5\n",
        "a 1 \n",
        "a +\n",
        "a 1e\n",
        "a 1 2 3\n",
        "a{b=\"c\"} 1 # {} 1\n",
        "a 1\r\n",
        "a{b=\"\\\n\"} 1\n",
    ] {
        assert_eq!(lex(line)[0], None, "{line:?}");
    }
}

#[test]
fn only_equal_bytes_of_the_previous_line_are_reused() {
    let text = "a_bucket{b=\"c\",le=\"1\"} 1\n\
                a_bucket{b=\"c\",le=\"10\"} 1\n\
                a_sum{b=\"c\"} 1\n\
                a_count{b=\"c\",le=\"1\"} 1\n\
                b{b=\"c\",le=\"1} 1\n\
                b 1\n\
                b{b=\"cc\"} 1\n";
    let mut quick = Quick::default();
    let mut start = 0;
    let mut seen = Vec::new();
    for line in text.split_inclusive('\n') {
        let read = quick.lex_best(text.as_bytes(), start, b"").is_some();
        let value = |name| String::from_utf8(quick.value(text.as_bytes(), name).collect()).unwrap();
        seen.push((read, value("b"), value("le")));
        start += line.len();
    }
    let expected = [
        (true, "c", "1"),
        (true, "c", "10"),
        (true, "c", ""),
        (true, "c", "1"),
        (false, "", ""),
        (true, "", ""),
        (true, "cc", ""),
    ];
    let seen: Vec<_> = seen.iter().map(|(read, b, le)| (*read, &**b, &**le)).collect();
    assert_eq!(seen, expected);
}

#[test]
fn repeated_and_reserved_labels_are_left_to_the_exact_lexer() {
    let mut quick = Quick::new(["pod".to_owned()]);
    for (line, read) in [
        ("a{b=\"1\",c=\"1\",b=\"1\"} 1\n", false),
        ("a{b=\"1\",c=\"1\",d=\"1\"} 1\n", true),
        ("a{pod=\"1\"} 1\n", false),
        ("a{pods=\"1\"} 1\n", true),
    ] {
        assert_eq!(quick.lex_best(line.as_bytes(), 0, b"").is_some(), read, "{line}");
        quick.reset();
    }
    let many: Vec<_> = (0..=2 * super::MOST_LABELS).map(|i| format!("l{i}=\"\",")).collect();
    let many = many.concat();
    assert_eq!(quick.lex_best(format!("a{{{many}}} 1\n").as_bytes(), 0, b""), None);
}

#[test]
fn a_value_that_is_not_utf8_is_left_to_the_exact_lexer() {
    for before in 0..20 {
        for bad in [&b"\xff"[..], b"\\\xff", b"\xc3", b"\\\xc3x"] {
            let line = [b"a{b=\"", &*b"x".repeat(before), bad, b"\"} 1\n"].concat();
            assert_eq!(Quick::default().lex_best(&line, 0, b""), None, "{}", line.escape_ascii());
        }
    }
}

#[test]
fn names_in_quotes_are_read() {
    let text = "{\"a.b\"} 1\n\
                {\"a.b\",} 1\n\
                {\"a.b\",\"c.d\"=\"e\\n\"} 1\n\
                {\"a.b\",\"c.d\"=\"e\",f=\"g\",} 1\n\
                a{\"c.d\"=\"e\",f=\"h\"} 1\n\
                {\"a\",\"c.d\"=\"e\",f=\"h\"} 1\n\
                {\"c.d\",f=\"h\"} 1\n";
    let mut quick = Quick::default();
    let mut start = 0;
    let mut seen = Vec::new();
    for line in text.split_inclusive('\n') {
        let read = quick.lex_best(text.as_bytes(), start, b"").unwrap();
        assert_eq!(read.end, start + line.len());
        let value = |name| String::from_utf8(quick.value(text.as_bytes(), name).collect()).unwrap();
        seen.push((&text[read.name], value("c.d"), value("f")));
        start = read.end;
    }
    let expected = [
        ("a.b", "", ""),
        ("a.b", "", ""),
        ("a.b", "e\n", ""),
        ("a.b", "e", "g"),
        ("a", "e", "h"),
        ("a", "e", "h"),
        ("c.d", "", "h"),
    ];
    let seen: Vec<_> = seen.iter().map(|(name, value, f)| (*name, &**value, &**f)).collect();
    assert_eq!(seen, expected);
}

#[test]
fn labels_are_not_reused_if_only_one_of_the_names_is_quoted() {
    let read = |text| lex(text).into_iter().map(|line| line.is_some()).collect::<Vec<_>>();
    assert_eq!(read("t{a=\"\"} 1\n{\"b\"{a=\"\"} 1\n"), [true, false]);
    assert_eq!(read("{\"b\",a=\"\"} 1\nt,a=\"\"} 1\n"), [true, false]);
    assert_eq!(read("{\"b\",a=\"\"} 1\nt{a=\"\"} 1\n{\"b\",a=\"\"} 1\n"), [true, true, true]);
}

const LINES: &[&str] = &[
    "# HELP a_bucket What it is.\n",
    "# TYPE a_bucket histogram\n",
    "# TYPE a counter\n",
    "{\"a.b\",\"c.d\"=\"e\",f=\"g\\\"h\"} 1\n",
    "{\"a.b\",\"c.d\"=\"ef\",f=\"g\",} 1\n",
    "{\"a\"} 1.5 7\n",
    "a_bucket{b=\"c\",le=\"0.5\"} 12\n",
    "a_bucket{b=\"c\",le=\"+Inf\"} 12\n",
    "a_sum{b=\"c\"} 1.5e-05\n",
    "a{b=\"c\\\\d\\\"\"} NaN 1700000000000\n",
    "a:b +Inf\n",
    "a{b=\"\",c=\"\u{e9}\"} -12 5\n",
];
const PIECES: &[&str] = &[
    " ",
    "\"",
    "\\",
    "\n",
    "{",
    "}",
    ",",
    "=",
    "#",
    "\0",
    "1",
    ".",
    "e",
    "-",
    "_",
    "a",
    ":",
    "\t",
    "\u{e9}",
    "__name__=\"x\",",
    "\\\n",
    ",b=\"x\"",
    "999999999999999999999",
    " # {} 1",
];

/// Checks each line: if the quick lexer reads it, the exact lexer must read the same.
fn agree(simd: impl Simd, format: Format, text: &str) -> Result<(), TestCaseError> {
    let mut quick = Quick::default();
    let mut tokens = SampleTokens::default();
    let mut start = 0;
    while start < text.len() {
        let exact = lexer::lex(format, text.as_bytes(), start, true, &mut tokens);
        if let Some(line) = metadata(simd, text.as_bytes(), start, b"a") {
            let Ok(Line { kind, end }) = exact else { panic!("{exact:?}") };
            let (name, found) = match kind {
                LineKind::About(name) => (name, None),
                LineKind::Type(name, kind) => (name, Some(kind)),
                _ => panic!("{kind:?}"),
            };
            prop_assert_eq!((end, found), (line.end, line.kind));
            prop_assert_eq!(&name.text(text.as_bytes()), &text[line.name]);
        }
        let head = quick.head(text.as_bytes());
        let alike = head.and_then(|head| super::alike(simd, head, text.as_bytes(), start));
        prop_assert!(alike.is_none_or(|line| quick.follow(start, line).is_some()));
        let last = quick.labels.last().copied();
        let found =
            quick.lex(simd, text.as_bytes(), start, if alike.is_some() { b"" } else { b"a" });
        if let Some(alike) = alike {
            let found = found.as_ref().expect("a line that is alike is a line");
            prop_assert!(found.same_name);
            prop_assert_eq!((alike.series, alike.end), (found.series, found.end));
            prop_assert_eq!(last, quick.labels.last().copied());
            let value =
                &text.as_bytes()[quick.start + quick.block..][last.expect("a label").value()];
            let bytes = value.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
            prop_assert_eq!(alike.value, bytes);
        }
        if let Some(line) = &found {
            prop_assert_eq!(line.series, tokens.series.end);
            prop_assert_eq!(exact, Ok(Line { kind: LineKind::Sample, end: line.end }));
            prop_assert_eq!(&tokens.name.text(text.as_bytes()), &text[line.name.clone()]);
            prop_assert_eq!(quick.labels.len(), tokens.labels.len());
            for (label, token) in quick.labels.iter().zip(&tokens.labels) {
                let value = &text[quick.start + quick.block..][label.value()];
                let name = &text[quick.start + quick.block..][label.name()];
                prop_assert_eq!(name, token.name.text(text.as_bytes()));
                prop_assert_eq!(value.as_bytes(), token.value.span.of(text.as_bytes()));
                prop_assert_eq!(label.escaped, token.value.escaped);
            }
        }
        start = exact.map_or_else(
            |_| text[start..].find('\n').map_or(text.len(), |at| start + at + 1),
            |line| line.end,
        );
    }
    Ok(())
}

proptest! {
    #![proptest_config(crate::test_size::sized(4000))]

    #[test]
    fn escapes_across_blocks_agree_with_the_exact_lexer(
        values in prop::collection::vec(r#"(x{1,9}|\\\\|\\"|\\n|é){0,30}["\\\n]?"#, 1..4)
    ) {
        let lines: Vec<_> = values.iter().map(|value| format!("a{{b=\"{value}\",c=\"d\"}} 1\n")).collect();
        for level in [Level::baseline(), Level::new()] {
            with_level!(level, simd => agree(simd, Format::Text, &lines.concat()))?;
        }
    }

    #[test]
    fn common_prefixes_are_exact(a in "[ab]{0,70}", cut in 0_usize..70, tail in "[ab]{0,40}") {
        let b = format!("{}{tail}", &a[..cut.min(a.len())]);
        let text = format!("{a}{b}");
        let rest = text.bytes().zip(b.bytes()).take(a.len());
        let expected = rest.take_while(|(x, y)| x == y).count();
        let (text, b) = (text.as_bytes(), b.as_bytes());
        prop_assert_eq!(with_level!(Level::new(), simd => common_prefix(simd, text, b, a.len())), expected);
    }

    #[test]
    fn the_quick_lexer_agrees_with_the_exact_one(
        lines in prop::collection::vec(
            prop::sample::select(LINES).prop_flat_map(|line| {
                (Just(line), 0..line.len(), prop::sample::select(PIECES), any::<bool>())
            }),
            1..6,
        )
    ) {
        let mut text = String::new();
        for (line, at, piece, change) in lines {
            let at = line.floor_char_boundary(at);
            text.push_str(&line[..at]);
            text.push_str(if change { piece } else { "" });
            text.push_str(&line[at..]);
        }
        for format in [Format::Text, Format::OpenMetrics] {
            for level in [Level::baseline(), Level::new()] {
                with_level!(level, simd => agree(simd, format, &text))?;
            }
        }
    }

    #[test]
    fn the_previous_lines_do_not_change_the_result(
        lines in prop::collection::vec("([ab]_?(\\{([ab]=\"[ab\\\\\"]{0,3}\",?){0,3}\\})?|\\{\"[ab]\"(,\"?[ab]\"?=\"[ab]{0,3}\"){0,2},?\\}) [01.]{1,2}\n", 1..8)
    ) {
        let text = lines.concat();
        let together = lex(&text);
        let mut start = 0;
        for (line, found) in lines.iter().zip(together) {
            let alone = Quick::default().lex_best(text.as_bytes(), start, b"");
            prop_assert_eq!(found.map(|(_, end)| end), alone.map(|found| found.end), "{}", line);
            start += line.len();
        }
    }
}
