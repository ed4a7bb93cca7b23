//! The bodies of responses.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::stream;
use http_body::{Body, Frame, SizeHint};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use tracing::Instrument;

use crate::transfer::encoder::Encoder;
use crate::transfer::gunzip::PIECE;

use super::deadline::Deadline;
use super::error::ScrapeError;
use super::going::ActiveScrape;
use super::pump::{Pump, Pumped};

/// Encoded bytes are collected up to this number, unless the target pauses. Each write costs a
/// system call, and wakes the scraper.
const SEND_BYTES: usize = 64 << 10;

/// The body of a response.
///
/// The body returns an error if a target fails while its samples are being sent. The server must then close the connection, so that the scraper does not
/// mistake half a response for a whole one.
pub struct ProxyBody(UnsyncBoxBody<Bytes, ScrapeError>);

/// The source of the samples.
pub(super) enum Source {
    /// The response of a target that is still arriving.
    Target(Box<Pump>),
    /// Merged samples in memory, and the time until which the scraper may read them.
    Merged(Box<dyn Iterator<Item = Bytes> + Send>, Deadline),
}

/// The state of a body while it is sent.
struct Streaming {
    source: Source,
    /// The first piece, if the source no longer has it.
    first: Option<Bytes>,
    /// The buffer for filtered text on its way to the encoder.
    text: Vec<u8>,
    /// The encoder, or `None` after the last piece.
    encoder: Option<Encoder>,
    active_scrape: ActiveScrape,
}

impl ProxyBody {
    pub(super) fn full(text: impl Into<Bytes>) -> Self {
        Self(Full::new(text.into()).map_err(|never| match never {}).boxed_unsync())
    }

    /// Creates a body that sends `first` and then the rest of the source.
    pub(super) fn stream(
        source: Source,
        first: Option<Bytes>,
        gzip: bool,
        active_scrape: ActiveScrape,
    ) -> Self {
        let encoder = Some(Encoder::new(gzip));
        let streaming = Streaming { source, first, text: Vec::new(), encoder, active_scrape };
        let pieces = stream::try_unfold(streaming, async |mut streaming| {
            let span = streaming.active_scrape.span().clone();
            let piece = streaming.next().instrument(span).await?;
            Ok(piece.map(|piece| (Frame::data(piece), streaming)))
        });
        Self(StreamBody::new(pieces).boxed_unsync())
    }
}

impl Streaming {
    /// Returns the next bytes, or `None` at the end.
    async fn next(&mut self) -> Result<Option<Bytes>, ScrapeError> {
        loop {
            let Some(encoder) = &mut self.encoder else {
                return Ok(None);
            };
            let next = match self.first.take() {
                Some(mut first) => {
                    // Compressing a long piece at once would block the thread.
                    if first.len() > 2 * PIECE {
                        self.first = Some(first.split_off(PIECE));
                        tokio::task::yield_now().await;
                    }
                    Ok(Some(encoder.encode(first).map_err(ScrapeError::Gzip)?))
                }
                None => self.source.next(encoder, &mut self.text).await,
            };
            let bytes = match next {
                Ok(Some(bytes)) => bytes,
                Ok(None) => {
                    self.settle();
                    self.active_scrape.succeeded();
                    let rest =
                        self.encoder.take().map_or_else(|| Ok(Bytes::new()), Encoder::finish);
                    rest.map_err(ScrapeError::Gzip)?
                }
                Err(error) => {
                    self.settle();
                    self.active_scrape.target_failed(&error);
                    return Err(error);
                }
            };
            if !bytes.is_empty() {
                self.active_scrape.sent(bytes.len());
                return Ok(Some(bytes));
            }
        }
    }

    fn settle(&mut self) {
        if let Source::Target(pump) = &self.source {
            self.active_scrape.count(pump.counts());
        }
    }
}

impl Source {
    /// Returns the next encoded bytes, or `None` if only those remain that the encoder has.
    async fn next(
        &mut self,
        encoder: &mut Encoder,
        text: &mut Vec<u8>,
    ) -> Result<Option<Bytes>, ScrapeError> {
        let bytes = match self {
            Self::Merged(chunks, deadline) => {
                deadline.check().await?;
                chunks.next().map(|chunk| encoder.encode(chunk))
            }
            Self::Target(pump) => {
                let mut pumped = if pump.next(text).await? { Pumped::Some } else { Pumped::End };
                loop {
                    let waiting = encoder.write(text).map_err(ScrapeError::Gzip)?;
                    text.clear();
                    if pumped != Pumped::Some || waiting >= SEND_BYTES {
                        break;
                    }
                    pumped = pump.next_arrived(text).await?;
                }
                (pumped != Pumped::End).then(|| encoder.flush())
            }
        };
        bytes.transpose().map_err(ScrapeError::Gzip)
    }
}

impl Body for ProxyBody {
    type Data = Bytes;
    type Error = ScrapeError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, ScrapeError>>> {
        Pin::new(&mut self.0).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.size_hint()
    }
}

impl fmt::Debug for ProxyBody {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProxyBody").finish_non_exhaustive()
    }
}
