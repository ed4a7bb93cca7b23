//! The filter for the format that a target has chosen.

use crate::exposition::{Counts, Filter, FilterOptions, ProtobufFilter};
use crate::relabel::Rules;

use super::accept::Protocol;
use super::error::ScrapeError;

pub(super) enum AnyFilter {
    Text(Box<Filter>),
    Protobuf(Box<ProtobufFilter>),
}

impl AnyFilter {
    pub(super) fn new(protocol: Protocol, rules: Rules, options: FilterOptions) -> Self {
        match protocol.format() {
            Some(format) => Self::Text(Box::new(Filter::new(rules, options.with_format(format)))),
            None => Self::Protobuf(Box::new(ProtobufFilter::new(rules, &options))),
        }
    }

    pub(super) fn push(&mut self, chunk: &[u8], out: &mut Vec<u8>) -> Result<(), ScrapeError> {
        match self {
            Self::Text(filter) => filter.push(chunk, out).map_err(ScrapeError::Malformed),
            Self::Protobuf(filter) => filter.push(chunk, out).map_err(ScrapeError::Protobuf),
        }
    }

    pub(super) fn finish(self, out: &mut Vec<u8>) -> Result<Counts, ScrapeError> {
        match self {
            Self::Text(filter) => filter.finish(out).map_err(ScrapeError::Malformed),
            Self::Protobuf(filter) => filter.finish().map_err(ScrapeError::Protobuf),
        }
    }

    pub(super) fn counts(&self) -> &Counts {
        match self {
            Self::Text(filter) => filter.counts(),
            Self::Protobuf(filter) => filter.counts(),
        }
    }
}
