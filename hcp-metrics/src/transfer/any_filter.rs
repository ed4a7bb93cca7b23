//! The filter for the format that a target has chosen.

use crate::exposition::{
    Counts, ExpositionError, Filter, FilterOptions, ProtobufError, ProtobufFilter, SumScrape,
};
use crate::relabel::Rules;

use crate::transfer::accept::Protocol;

pub(crate) enum AnyFilter {
    Text(Box<Filter>),
    Protobuf(Box<ProtobufFilter>),
}

/// The error of an [`AnyFilter`].
#[derive(Debug, thiserror::Error)]
pub(crate) enum FilterError {
    #[error(transparent)]
    Text(ExpositionError),
    #[error(transparent)]
    Protobuf(ProtobufError),
}

impl AnyFilter {
    pub(crate) fn new(protocol: Protocol, rules: Rules, options: FilterOptions) -> Self {
        match protocol.format() {
            Some(format) => Self::Text(Box::new(Filter::new(rules, options.with_format(format)))),
            None => Self::Protobuf(Box::new(ProtobufFilter::new(rules, &options))),
        }
    }

    /// Adds up series if `scrape` is given. Returns `None` for protobuf with sums.
    pub(crate) fn with_memory(self, scrape: Option<SumScrape>) -> Option<Self> {
        match (self, scrape) {
            (filter, None) => Some(filter),
            (Self::Text(filter), Some(scrape)) => {
                Some(Self::Text(Box::new(filter.with_memory(scrape))))
            }
            (Self::Protobuf(_), Some(_)) => None,
        }
    }

    pub(crate) fn push(&mut self, chunk: &[u8], out: &mut Vec<u8>) -> Result<(), FilterError> {
        match self {
            Self::Text(filter) => filter.push(chunk, out).map_err(FilterError::Text),
            Self::Protobuf(filter) => filter.push(chunk, out).map_err(FilterError::Protobuf),
        }
    }

    pub(crate) fn finish(self, out: &mut Vec<u8>) -> Result<Counts, FilterError> {
        match self {
            Self::Text(filter) => filter.finish(out).map_err(FilterError::Text),
            Self::Protobuf(filter) => filter.finish().map_err(FilterError::Protobuf),
        }
    }

    #[cfg(feature = "proxy")]
    pub(crate) fn counts(&self) -> &Counts {
        match self {
            Self::Text(filter) => filter.counts(),
            Self::Protobuf(filter) => filter.counts(),
        }
    }
}
