//! Reads, decompresses and filters a body piece by piece.

use std::future::poll_fn;
use std::mem;
use std::pin::pin;
use std::task::Poll;

use bytes::Bytes;
use http_body::Body;
use http_body_util::BodyExt as _;

use super::BoxError;
use super::error::LayerError;
use crate::exposition::Counts;
use crate::transfer::any_filter::AnyFilter;
use crate::transfer::encoder::Encoder;
use crate::transfer::gunzip::{Gunzip, PIECE, Piece};

/// The kept samples of a response, in its encoding.
pub(super) struct Kept {
    gzip: bool,
    encoder: Encoder,
    encoded: Vec<u8>,
    /// The samples that are not encoded yet. Short pieces would compress badly.
    pending: Vec<u8>,
    /// The number of bytes that were given to the encoder.
    length: usize,
    limit: usize,
}

/// Returns the kept samples of a body, and their counts.
pub(super) async fn read<B>(
    body: B,
    mut filter: AnyFilter,
    mut kept: Kept,
) -> Result<(Bytes, Counts), LayerError>
where
    B: Body<Data = Bytes>,
    B::Error: Into<BoxError>,
{
    let mut body = pin!(body.map_err(|error| LayerError::Body(error.into())));
    let mut gunzip = kept.gzip.then(Gunzip::new);
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame?.into_data() else { continue };
        if let Some(gunzip) = &mut gunzip {
            gunzip.feed(data);
            kept.add_packed(&mut filter, gunzip).await?;
        } else {
            for piece in data.chunks(PIECE) {
                kept.add(&mut filter, piece).await?;
            }
        }
    }
    if let Some(gunzip) = &mut gunzip {
        gunzip.end();
        kept.add_packed(&mut filter, gunzip).await?;
    }
    let counts = filter.finish(&mut kept.pending)?;
    let skipped = counts.lines_skipped;
    if skipped > 0 {
        tracing::warn!(skipped, "malformed lines of the metrics were left out");
    }
    Ok((kept.finish()?, counts))
}

impl Kept {
    pub(super) fn new(gzip: bool, limit: usize) -> Self {
        let encoder = Encoder::new(gzip);
        Self { gzip, encoder, encoded: Vec::new(), pending: Vec::new(), length: 0, limit }
    }

    async fn add_packed(
        &mut self,
        filter: &mut AnyFilter,
        gunzip: &mut Gunzip,
    ) -> Result<(), LayerError> {
        while let Piece::Data(piece) = gunzip.piece()? {
            self.add(filter, piece).await?;
        }
        Ok(())
    }

    async fn add(&mut self, filter: &mut AnyFilter, piece: &[u8]) -> Result<(), LayerError> {
        filter.push(piece, &mut self.pending)?;
        if self.pending.len() >= PIECE {
            self.encode()?;
        }
        // A body in memory is never pending, and would block the thread until its end.
        yield_now().await;
        Ok(())
    }

    fn encode(&mut self) -> Result<(), LayerError> {
        self.length += self.pending.len();
        if self.length > self.limit {
            return Err(LayerError::TooLarge(self.limit));
        }
        let encoded = self.encoder.encode(mem::take(&mut self.pending).into())?;
        self.encoded.extend_from_slice(&encoded);
        Ok(())
    }

    fn finish(mut self) -> Result<Bytes, LayerError> {
        self.encode()?;
        self.encoded.extend_from_slice(&self.encoder.finish()?);
        Ok(self.encoded.into())
    }
}

/// Lets other tasks run, on any runtime.
async fn yield_now() {
    let mut has_yielded = false;
    poll_fn(|cx| {
        if mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
