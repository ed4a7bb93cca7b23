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
    /// The number of bytes before `pending`, without compression.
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
        } else if kept.length == 0 && data.len() > PIECE && data.is_unique() {
            kept.add_in_place(&mut filter, data.into()).await?;
        } else {
            kept.add_plain(&mut filter, &data).await?;
        }
    }
    if let Some(gunzip) = &mut gunzip {
        gunzip.end();
        kept.add_packed(&mut filter, gunzip).await?;
    }
    let counts = filter.finish(&mut kept.pending)?;
    let skipped = counts.lines_skipped;
    if skipped > 0 {
        tracing::warn!(
            skipped,
            "malformed lines of the metrics were left out, and the rest is served; to see the \
             first such line's fault, run the subcommand `metrics filter` on the unfiltered metrics"
        );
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

    /// Writes the first kept samples over the text that has been read. Most servers send their
    /// text in one buffer, and a second one would cost memory and page faults.
    async fn add_in_place(
        &mut self,
        filter: &mut AnyFilter,
        mut text: Vec<u8>,
    ) -> Result<(), LayerError> {
        for start in (0..text.len()).step_by(PIECE) {
            let end = text.len().min(start + PIECE);
            filter.push(&text[start..end], &mut self.pending)?;
            self.check_limit()?;
            // Rules can make lines longer.
            let fitting = self.pending.len().min(end - self.length);
            text[self.length..][..fitting].copy_from_slice(&self.pending[..fitting]);
            self.pending.drain(..fitting);
            self.length += fitting;
            if self.pending.len() > PIECE {
                let rest = text.split_off(end);
                self.encoded = text;
                return self.add_plain(filter, &rest).await;
            }
            yield_now().await;
        }
        text.truncate(self.length);
        text.shrink_to(2 * self.length);
        self.encoded = text;
        Ok(())
    }

    async fn add_plain(&mut self, filter: &mut AnyFilter, text: &[u8]) -> Result<(), LayerError> {
        for piece in text.chunks(PIECE) {
            self.add(filter, piece).await?;
        }
        Ok(())
    }

    const fn check_limit(&self) -> Result<(), LayerError> {
        if self.length + self.pending.len() > self.limit {
            return Err(LayerError::TooLarge(self.limit));
        }
        Ok(())
    }

    fn encode(&mut self) -> Result<(), LayerError> {
        self.check_limit()?;
        self.length += self.pending.len();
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

#[cfg(test)]
mod tests {
    use http_body_util::Full;

    use super::*;
    use crate::exposition::{FilterOptions, filter};
    use crate::relabel::{Action, Rule, Rules};
    use crate::transfer::accept::ContentType;

    #[tokio::test]
    async fn a_large_buffer_is_filtered_in_place_whether_its_text_shrinks_or_grows() {
        let lines: Vec<_> =
            (0..30_000).map(|n| format!("m{}{{n=\"{n}\"}} 1\n", n / 1000)).collect();
        let copy = Rule::new(Action::Replace).with_source_labels(["n"]).with_target_label("copy");
        for rule in [Rule::drop_names("m1.*"), copy.clone().with_regex("(.*00)"), copy] {
            let (rules, options) = (Rules::compile(&[rule]).unwrap(), FilterOptions::default());
            let (expected, _) = filter(&rules, &options, lines.concat().as_bytes()).unwrap();
            for limit in [expected.len(), expected.len() - 1] {
                let any =
                    AnyFilter::new(ContentType::TEXT.protocol, rules.clone(), options.clone());
                let kept =
                    read(Full::new(lines.concat().into()), any, Kept::new(false, limit)).await;
                let is_right = kept.ok().map(|(kept, _)| kept == expected);
                assert_eq!(is_right, (limit == expected.len()).then_some(true));
            }
        }
    }
}
