//! Chooses one line of a termination message, which is the end of a log.

use crate::incidents::words::quote;
use hcp_core::redact;

/// The number of bytes that the kubelet keeps of the end of a log.
const LOG_TAIL: usize = 2048;
/// The number of bytes that the containers of a pod share. The kubelet cuts the end off a longer message.
const POD_LIMIT: usize = 12 * 1024;
const CONTAINERS: std::ops::RangeInclusive<usize> = 3..=64;

/// Returns the panic or the last sentence, without secrets.
pub(super) fn last_line(message: &str) -> Option<String> {
    let message = redact::text(without_fragments(message)?);
    let is_panic = |line: &&str| line.starts_with("panic: ") || line.starts_with("fatal error: ");
    let sentences = message.lines().filter(|line| is_sentence(line));
    // A program that shuts down after an error still logs its routine steps.
    let last = || sentences.max_by_key(|line| !is_routine(line));
    message.lines().find(is_panic).or_else(last).map(quote)
}

/// Returns `true` for the levels `info` and `debug` of klog, zap and logrus.
fn is_routine(line: &str) -> bool {
    let is_of_klog = line.strip_prefix('I').is_some_and(|rest| rest.starts_with(char::is_numeric));
    let levels = [r#""level":"info""#, r#""level":"debug""#, "level=info", "level=debug"];
    is_of_klog || levels.iter().any(|level| line.contains(level))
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

fn is_sentence(line: &str) -> bool {
    // Only the heading of a block shows whether the block has secrets, and the heading may be cut off.
    let is_in_block = line.starts_with(char::is_whitespace) || line.starts_with("- ");
    // A line without a space may be a part of a key.
    let is_word = !line.trim_end().contains(' ');
    let is_call =
        line.ends_with(')') && line.split(' ').next().is_some_and(|word| word.contains('('));
    let is_of_stack = is_call || line.starts_with("goroutine ") || line.starts_with("created by ");
    let is_of_usage = line.to_ascii_lowercase().ends_with(" flags:")
        || line.starts_with("Usage of ")
        || line.starts_with("Use \"");
    !(is_in_block || is_word || is_of_stack || is_of_usage)
}
