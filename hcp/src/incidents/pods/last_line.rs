//! Chooses one line of a termination message, which is the end of a log.

use crate::dump::redact;
use crate::incidents::words::quote;

/// The number of bytes that the kubelet keeps of the end of a log.
const LOG_TAIL: usize = 2048;
/// The number of bytes that the containers of a pod share. The kubelet cuts the end off a longer message.
const POD_LIMIT: usize = 12 * 1024;
const CONTAINERS: std::ops::RangeInclusive<usize> = 3..=64;

/// Returns the panic or the last sentence, without secrets.
pub(super) fn last_line(message: &str) -> Option<String> {
    let message = redact::text(without_fragments(message)?);
    let is_panic = |line: &&str| line.starts_with("panic: ") || line.starts_with("fatal error: ");
    let following = message.lines().skip(1).chain([""]);
    let sentences = message.lines().zip(following).filter(|(line, next)| is_sentence(line, next));
    message.lines().find(is_panic).or_else(|| sentences.last().map(|(line, _)| line)).map(quote)
}

/// Removes the line and the word that the kubelet may have cut. A part of a secret cannot be recognised.
fn without_fragments(message: &str) -> Option<&str> {
    let lacks_end = CONTAINERS.into_iter().any(|count| message.len() == POD_LIMIT / count);
    if !lacks_end && message.len() < LOG_TAIL {
        return Some(message);
    }
    let (_, rest) = message.split_once('\n')?;
    Some(if lacks_end { rest.rsplit_once(char::is_whitespace)?.0 } else { rest })
}

fn is_sentence(line: &str, next: &str) -> bool {
    // Only the heading of a block shows whether the block has secrets, and the heading may be cut off.
    let is_in_block = line.starts_with(char::is_whitespace) || line.starts_with("- ");
    // A line without a space may be a part of a key.
    let is_word = !line.trim_end().contains(' ');
    let is_of_stack = line.starts_with("goroutine ")
        || (next.starts_with('\t') && next.contains(".go:") && !line.contains(": "));
    let is_of_usage = line.to_ascii_lowercase().ends_with(" flags:")
        || line.starts_with("Usage of ")
        || line.starts_with("Use \"");
    !(is_in_block || is_word || is_of_stack || is_of_usage)
}
