//! Counts the samples of each family that a filter keeps.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::{fmt, io};

use hcp_core::Printable;
use serde::Serialize;

use super::error::FileError;
use super::list::RuleList;
use super::payload::Payload;
use crate::exposition::{FilterOptions, SampleStream, StreamedSample};

const LARGEST: usize = 10;

/// The ten families with the most kept samples. The largest comes first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(transparent)]
#[non_exhaustive]
pub struct LargestFamilies {
    /// The families.
    pub families: Vec<FamilySize>,
}

/// The kept samples of one family.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FamilySize {
    /// The name of the family.
    pub name: String,
    /// The number of samples.
    pub samples: u64,
}

/// Reads the output of a filter.
struct FamilyCounter {
    stream: SampleStream,
    samples: BTreeMap<String, u64>,
}

impl RuleList {
    /// Returns the largest families that [`Self::filter`] keeps.
    ///
    /// # Errors
    ///
    /// The same as for [`Self::filter`].
    pub fn largest_families(
        &self,
        payload: &Payload,
        options: FilterOptions,
    ) -> Result<LargestFamilies, FileError> {
        let stream = SampleStream::new(payload.format());
        let mut counter = FamilyCounter { stream, samples: BTreeMap::new() };
        self.filter(payload, options, &mut counter)?;
        let FamilyCounter { mut stream, mut samples } = counter;
        stream
            .finish(&mut |sample| count(&mut samples, sample))
            .map_err(|cause| payload.malformed(cause))?;
        let mut families: Vec<_> =
            samples.into_iter().map(|(name, samples)| FamilySize { name, samples }).collect();
        families.sort_by_key(|family| Reverse(family.samples));
        families.truncate(LARGEST);
        Ok(LargestFamilies { families })
    }
}

impl io::Write for FamilyCounter {
    fn write(&mut self, chunk: &[u8]) -> io::Result<usize> {
        let mut add = |sample: &StreamedSample<'_>| count(&mut self.samples, sample);
        self.stream.push(chunk, &mut add).map_err(io::Error::other)?;
        Ok(chunk.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn count(samples: &mut BTreeMap<String, u64>, sample: &StreamedSample<'_>) {
    match samples.get_mut(sample.family) {
        Some(count) => *count += 1,
        None => drop(samples.insert(sample.family.to_owned(), 1)),
    }
}

impl fmt::Display for LargestFamilies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.families.is_empty() {
            writeln!(f, "the largest kept families:")?;
        }
        for family in &self.families {
            writeln!(f, "  {:>8}  {}", family.samples, Printable::new(&family.name))?;
        }
        Ok(())
    }
}
