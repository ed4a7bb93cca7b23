//! Sends one input to several scripts. Each piece is read and compressed once for all of them.

use std::io;

use futures_util::future::{join_all, try_join};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;

use crate::kube::shell::{PodShell, ShellError};

/// The number of bytes that are compressed at once. Each piece starts a process in the pod.
const PIECE: u64 = 2 << 20;
/// The number of pieces by which one pod may lag behind the others.
const QUEUE: usize = 2;

/// The result for each receiver, or the error of the input.
pub type Sent = io::Result<Vec<Result<(), ShellError>>>;

/// The form of the bytes on their way. The API server is the slowest part of that way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Encoding {
    /// Each piece has a checksum, and follows a line with its length. An empty line ends the pieces.
    #[cfg(feature = "gzip")]
    Gzip,
    /// This needs only `head -c`, which is slow in busybox.
    Plain,
}

/// A script that reads the input. The input has no end, so the script must count its bytes.
#[derive(Debug)]
#[expect(clippy::exhaustive_structs, reason = "only this workspace uses the type")]
pub struct Receiver {
    /// The container.
    pub shell: PodShell,
    /// The script, which contains [`Encoding::decoder`].
    pub script: String,
    /// Plain bytes for this receiver alone, which come first.
    pub preamble: Vec<u8>,
}

impl Encoding {
    /// A script that prints `gzip` if the image has the tools for that encoding.
    pub const PROBE: &str =
        "{ echo gzip | gzip | dd bs=99 count=1 iflag=fullblock | gzip -dc; } 2>/dev/null || true";

    /// Returns the best encoding for the output of [`PROBE`](Self::PROBE).
    #[must_use]
    pub fn of_probe(output: &str) -> Self {
        match output.trim() {
            #[cfg(feature = "gzip")]
            "gzip" => Self::Gzip,
            _ => Self::Plain,
        }
    }

    /// Returns a command that reads its input until it has printed `length` bytes.
    #[must_use]
    pub fn decoder(self, length: u64) -> String {
        match self {
            #[cfg(feature = "gzip")]
            Self::Gzip => r#"while read -r length && [ -n "$length" ]; do dd bs="$length" count=1 iflag=fullblock 2>/dev/null; done | gzip -dc"#.to_owned(),
            Self::Plain => format!("head -c {length}"),
        }
    }

    /// Returns `true` if the decoder has checked each byte of a file that it has written from this byte on.
    #[must_use]
    pub fn checks_whole_file(self, from: u64) -> bool {
        from == 0 && self != Self::Plain
    }

    /// Encodes the next piece. An empty piece is the end.
    #[cfg_attr(
        not(feature = "gzip"),
        expect(clippy::unnecessary_wraps, reason = "only gzip can fail")
    )]
    pub(super) fn encode(self, piece: Vec<u8>) -> io::Result<Vec<u8>> {
        match self {
            #[cfg(feature = "gzip")]
            Self::Gzip if piece.is_empty() => Ok(b"\n".to_vec()),
            #[cfg(feature = "gzip")]
            Self::Gzip => {
                // Level 1 has fixed Huffman codes, which are longer, and slower to decode.
                let mut encoder =
                    flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::new(2));
                io::Write::write_all(&mut encoder, &piece)?;
                let packed = encoder.finish()?;
                Ok([format!("{}\n", packed.len()).into_bytes(), packed].concat())
            }
            Self::Plain => Ok(piece),
        }
    }
}

/// Gives the input to all receivers, and reports the number of bytes that were read. The failure of
/// one receiver does not stop the others.
///
/// # Errors
/// If the input cannot be read.
pub async fn send(
    input: impl AsyncRead + Unpin + Send,
    encoding: Encoding,
    receivers: Vec<Receiver>,
    progress: impl Fn(u64) + Send,
) -> Sent {
    let mut queues = Vec::new();
    let mut uploads = Vec::new();
    for Receiver { shell, script, preamble } in receivers {
        let (queue, mut pieces) = mpsc::channel(QUEUE);
        let pieces = stream::poll_fn(move |context| pieces.poll_recv(context));
        let input = stream::iter([preamble]).chain(pieces).map(Ok).boxed();
        queues.push(queue);
        uploads.push(async move { shell.upload(&script, input).await }.boxed());
    }
    let ((), results) =
        try_join(deal(input, encoding, queues, progress), join_all(uploads).map(Ok)).await?;
    Ok(results)
}

/// Gives each queue the encoded input. The upload of a closed queue has the cause.
async fn deal(
    mut input: impl AsyncRead + Unpin,
    encoding: Encoding,
    queues: Vec<mpsc::Sender<Vec<u8>>>,
    progress: impl Fn(u64),
) -> io::Result<()> {
    let mut sent = 0;
    loop {
        let mut piece = Vec::new();
        let length = (&mut input).take(PIECE).read_to_end(&mut piece).await?;
        let encoded = spawn_blocking(move || encoding.encode(piece)).await??;
        let sends: Vec<_> = queues.iter().map(|queue| queue.send(encoded.clone())).collect();
        if join_all(sends).await.iter().all(Result::is_err) || length == 0 {
            return Ok(());
        }
        sent += length as u64;
        progress(sent);
    }
}
