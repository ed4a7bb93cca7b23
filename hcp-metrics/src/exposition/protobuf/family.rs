//! Collects the kept part of a family, because its length must be written first.

use super::ProtobufErrorKind as Error;
use super::judge::Judge;
use super::metric::{Forms, Metric};
use super::schema::{FAMILY_METRIC, FAMILY_NAME, FAMILY_TYPE, KINDS, Message, put_label};
use super::wire::{Field, Value, put_bytes, put_delimited, put_message, put_number};
use crate::exposition::{ErrorKind, FilterOptions};
use crate::label::METRIC_NAME;
use crate::relabel::Rules;

/// Filters one family after the other, field by field.
#[derive(Debug)]
pub(super) struct Family {
    pub(super) judge: Judge,
    pub(super) max_field_bytes: usize,
    max_bytes: usize,
    /// The labels of the target, encoded.
    added: Vec<u8>,
    stage: Stage,
    /// The index of the type in [`KINDS`].
    kind: usize,
    own: Draft,
    /// The last metrics that the rules have given the same new name.
    renamed: Draft,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Header,
    Metrics,
    /// The rules drop the whole family, so its other fields need not be read.
    Skipped,
}

/// A family of the output.
#[derive(Debug, Default)]
struct Draft {
    name: String,
    fields: Vec<u8>,
    has_metrics: bool,
}

impl Family {
    pub(super) fn new(rules: Rules, options: &FilterOptions) -> Self {
        let (judge, mut added) = (Judge::new(rules, options), Vec::new());
        for (name, value) in
            judge.decider.target().labels.iter().filter(|(_, value)| !value.is_empty())
        {
            put_label(name, value, &mut added);
        }
        Self {
            judge,
            max_field_bytes: options.max_line_bytes,
            max_bytes: options.max_family_bytes,
            added,
            stage: Stage::Header,
            kind: 0,
            own: Draft::default(),
            renamed: Draft::default(),
        }
    }

    pub(super) fn is_skipped(&self) -> bool {
        self.stage == Stage::Skipped
    }

    /// Reads the next field. `metric` is scratch space.
    pub(super) fn field<'a>(
        &mut self,
        field: &Field<'a>,
        metric: &mut Metric<'a>,
        out: &mut Vec<u8>,
    ) -> Result<(), Error> {
        match (field.number, field.value) {
            (FAMILY_METRIC, Value::Bytes(bytes)) => self.metric(bytes, metric, out)?,
            _ => self.metadata(field)?,
        }
        if self.own.fields.len() + self.renamed.fields.len() > self.max_bytes {
            return Err(Error::FamilyTooLong);
        }
        Ok(())
    }

    /// Writes what is kept, and prepares for the next family.
    pub(super) fn end(&mut self, out: &mut Vec<u8>) {
        self.judge.counts.families_in += 1;
        self.judge.counts.families_kept +=
            u64::from(self.own.has_metrics || self.renamed.has_metrics);
        self.own.flush(out);
        self.renamed.flush(out);
        (self.stage, self.kind) = (Stage::Header, 0);
    }

    fn metadata(&mut self, field: &Field<'_>) -> Result<(), Error> {
        Message::Family.check(field).or(Err(Error::Malformed))?;
        match (field.number, field.value) {
            (FAMILY_NAME | FAMILY_TYPE, _) if self.stage != Stage::Header => {
                return Err(Error::LateHeader);
            }
            (FAMILY_NAME, Value::Bytes(name)) => {
                self.own.name.replace_range(.., &String::from_utf8_lossy(name));
            }
            (FAMILY_TYPE, Value::Varint(kind)) => {
                let kind = usize::try_from(kind).ok().filter(|kind| *kind < KINDS.len());
                self.kind = kind.ok_or(Error::Invalid(ErrorKind::UnknownType))?;
            }
            _ => {}
        }
        self.own.fields.extend_from_slice(field.raw);
        Ok(())
    }

    fn metric<'a>(
        &mut self,
        bytes: &'a [u8],
        metric: &mut Metric<'a>,
        out: &mut Vec<u8>,
    ) -> Result<(), Error> {
        if self.stage == Stage::Header {
            if self.own.name.is_empty() {
                return Err(Error::LateHeader);
            }
            if !self.judge.begin(&self.own.name, KINDS[self.kind]) {
                self.stage = Stage::Skipped;
                return Ok(());
            }
            self.stage = Stage::Metrics;
        }
        metric.read(bytes, KINDS[self.kind]).or(Err(Error::Malformed))?;
        // The rules can read all labels once for each bucket.
        let labels: usize =
            metric.labels.iter().map(|(name, value)| name.len() + value.len()).sum();
        if (self.own.name.len() + labels).saturating_mul(metric.bounds.len()) > self.max_field_bytes
        {
            return Err(Error::MetricTooLong);
        }
        if let Some(forms) = self.judge.judge(metric)? {
            self.keep(metric, forms, out);
        }
        Ok(())
    }

    fn keep(&mut self, metric: &Metric<'_>, forms: Forms, out: &mut Vec<u8>) {
        let changed = self.judge.changed();
        let draft = match changed.and_then(|labels| labels.get(METRIC_NAME)) {
            Some(name) if name != self.own.name => self.renamed.switch_to(name, self.kind, out),
            _ => &mut self.own,
        };
        draft.has_metrics = true;
        if changed.is_none() && self.added.is_empty() && metric.is_whole(forms) {
            return put_bytes(FAMILY_METRIC, metric.bytes, &mut draft.fields);
        }
        put_message(FAMILY_METRIC, &mut draft.fields, |out| {
            if let Some(labels) = changed {
                for (name, value) in labels.iter().filter(|(name, _)| *name != METRIC_NAME) {
                    put_label(name, value, out);
                }
            } else {
                metric.write_labels(out);
                out.extend_from_slice(&self.added);
            }
            metric.write_values(forms, out);
        });
    }
}

impl Draft {
    fn switch_to(&mut self, name: &str, kind: usize, out: &mut Vec<u8>) -> &mut Self {
        if self.name != name {
            self.flush(out);
            self.name.push_str(name);
            put_bytes(FAMILY_NAME, name.as_bytes(), &mut self.fields);
            put_number(FAMILY_TYPE, kind as u64, &mut self.fields);
        }
        self
    }

    fn flush(&mut self, out: &mut Vec<u8>) {
        if std::mem::take(&mut self.has_metrics) {
            put_delimited(&self.fields, out);
        }
        self.name.clear();
        self.fields.clear();
    }
}
