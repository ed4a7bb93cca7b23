//! Cuts a long list into short lists. The parsed form of a list takes several times its size.

use std::ops::Range;

use hcp_core::input::Input;
use serde::de::IgnoredAny;

/// The size from which a batch is full.
const BYTES: usize = 256 << 10;

/// Passes the last items of a long list to `read`, as short lists, and removes them from `bytes`.
///
/// `read` also gets the number of lines that a short list lacks before its items. The items that
/// `read` rejects stay, with all earlier ones: they may need an anchor, and an error needs its line.
pub(super) fn drain(bytes: &mut Vec<u8>, mut read: impl FnMut(Vec<u8>, usize) -> bool) {
    let Ok(text) = str::from_utf8(bytes) else { return };
    let Some(batches) = of(text) else { return };
    let head = batches[0].start;
    let steps = batches.windows(2).scan(0, |lines, pair| {
        *lines += text[pair[0].start..pair[1].start].matches('\n').count();
        Some((pair[0].end, pair[1].clone(), *lines))
    });
    let mut steps: Vec<_> = steps.collect();
    while let Some((previous_end, batch, lines)) = steps.pop()
        && read([&bytes[..head], &bytes[batch.start..]].concat(), lines)
    {
        bytes.drain(previous_end..batch.end);
        bytes.shrink_to_fit();
    }
}

/// Returns the places of the batches, or `None` unless the text is a single long list.
fn of(text: &str) -> Option<Vec<Range<usize>>> {
    if text.len() < 2 * BYTES {
        return None;
    }
    let items = if text.starts_with('{') { json_items(text) } else { yaml_items(text) }?;
    let head = &text[..items.first()?.start];
    let tail = &text[items.last()?.end..];
    if head.len() + tail.len() > BYTES
        || Input::from_text(&[head, tail].concat()).objects().next().is_some()
    {
        return None;
    }
    let mut batches = Vec::<Range<usize>>::new();
    for item in items {
        match batches.last_mut().filter(|batch| batch.len() < BYTES) {
            Some(batch) => batch.end = item.end,
            None => batches.push(item),
        }
    }
    Some(batches)
}

fn json_items(text: &str) -> Option<Vec<Range<usize>>> {
    let mut rest = text.split_once("\"items\":")?.1.trim_start().strip_prefix('[')?;
    let mut items = Vec::new();
    loop {
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<IgnoredAny>();
        values.next()?.ok()?;
        let start = text.len() - rest.len();
        items.push(start..start + values.byte_offset());
        match rest[values.byte_offset()..].trim_start().strip_prefix(',') {
            Some(next) => rest = next,
            None => return Some(items),
        }
    }
}

fn yaml_items(text: &str) -> Option<Vec<Range<usize>>> {
    let (_, rest) = text.split_once("\nitems:")?.1.split_once('\n')?;
    let marker =
        rest.get(..rest.find(|letter| letter != ' ')? + 2).filter(|it| it.ends_with("- "))?;
    let mut items = Vec::new();
    let mut start = text.len() - rest.len();
    for line in rest.split_inclusive('\n') {
        if line.starts_with(marker) {
            items.push(start..start);
        } else if !line.starts_with([' ', '#', '\r', '\n']) {
            break;
        }
        start += line.len();
        items.last_mut()?.end = start;
    }
    Some(items)
}
