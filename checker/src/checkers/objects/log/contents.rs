//! Reconstructs a log from its sends and polls, and checks that they agree on it.

use std::collections::BTreeMap;

use hashbrown::{HashMap, HashSet};

use super::partition::{Partition, Record, Send};
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::checkers::objects::frontier::{Frontier, Mark};
use crate::checkers::objects::values::show;
use crate::checkers::objects::writers::Writers;
use crate::ledger::{Datum, Ended, Entry};

/// A record, and a send or poll that returned its offset.
#[derive(Clone, Copy)]
pub(super) struct Sighting<'h> {
    pub(super) record: Record,
    pub(super) entry: &'h Entry,
}

/// The records of one log, indexed by offset and by value.
pub(super) struct Contents<'h> {
    pub(super) writers: Writers<'h>,
    pub(super) committed_sends: Vec<&'h Send<'h>>,
    pub(super) by_offset: BTreeMap<i64, Sighting<'h>>,
    pub(super) by_value: HashMap<Datum, Sighting<'h>>,
    /// The highest known offset over time.
    pub(super) end: Frontier<'h, i64>,
    /// The values that successful polls returned.
    pub(super) consumed: HashSet<Datum>,
    /// The values that indeterminate transactions polled.
    pub(super) maybe_consumed: HashSet<Datum>,
}

impl<'h> Contents<'h> {
    /// `proven` has the invocation lines of the indeterminate transactions that have committed.
    pub(super) fn new(
        report: &mut Report<'_>,
        log: &'h Partition<'h>,
        proven: &HashSet<u32>,
    ) -> Contents<'h> {
        let is_committed =
            |send: &&Send<'_>| send.entry.is_ok() || proven.contains(&send.entry.invoked);
        let committed_sends: Vec<_> = log.sends.iter().filter(is_committed).collect();
        let sent = committed_sends.iter().filter_map(|&&Send { entry, value, offset }| {
            Some(Sighting { record: Record { offset: offset?, value }, entry })
        });
        let polled = log.polls.iter().flat_map(|poll| {
            poll.records.iter().map(|&record| Sighting { record, entry: poll.entry })
        });
        let polled_by = |ended: Ended| {
            let sightings = polled.clone().filter(|sighting| sighting.entry.ended == ended);
            sightings.map(|sighting| sighting.record.value).collect()
        };
        let visible = sent.clone().filter(|send| send.entry.is_ok()).chain(polled.clone());
        let marks = visible.map(|it| Mark { entry: it.entry, position: it.record.offset });
        let mut contents = Contents {
            writers: Writers::default(),
            committed_sends: committed_sends.clone(),
            by_offset: BTreeMap::new(),
            by_value: HashMap::new(),
            end: Frontier::new(marks.collect()),
            consumed: polled_by(Ended::Ok),
            maybe_consumed: polled_by(Ended::Info),
        };
        for send in &log.sends {
            contents.writers.add(send.value, send.entry);
        }
        for sighting in sent.chain(polled) {
            contents.offset_has_one_value(report, sighting);
            contents.value_has_one_offset(report, sighting);
        }
        contents
    }

    fn offset_has_one_value(&mut self, report: &mut Report<'_>, sighting: Sighting<'h>) {
        let (ledger, Record { offset, value }) = (report.ledger, sighting.record);
        let known = *self.by_offset.entry(offset).or_insert(sighting);
        if known.record.value != value {
            report.add(AnomalyKind::ConflictingOffsets, [known.entry, sighting.entry], |[first, second]| {
                let (known, value) = (show(ledger, known.record.value), show(ledger, value));
                format!("Then {first} has {known} at offset {offset}. However {second} has {value} there")
            });
        }
    }

    fn value_has_one_offset(&mut self, report: &mut Report<'_>, sighting: Sighting<'h>) {
        let (ledger, Record { offset, value }) = (report.ledger, sighting.record);
        let known = *self.by_value.entry(value).or_insert(sighting);
        if known.record.offset != offset && self.writers.are_unique() {
            report.add(AnomalyKind::DuplicateRecord, [known.entry, sighting.entry], |[first, second]| {
                format!(
                    "Then {first} has {} at offset {}, and it was not sent again. However {second} \
                     has it at offset {offset}",
                    show(ledger, value),
                    known.record.offset
                )
            });
        }
    }

    /// Whether no poll that may have committed returned `value`.
    pub(super) fn is_unconsumed(&self, value: Datum) -> bool {
        !self.consumed.contains(&value) && !self.maybe_consumed.contains(&value)
    }
}
