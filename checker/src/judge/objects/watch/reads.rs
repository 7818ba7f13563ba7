//! Checks reads at past revisions. They can reveal indeterminate updates whose revisions are unknown.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::{Changes, Watch, describe};
use crate::judge::objects::{Report, name, show};
use crate::ledger::{Datum, Entry};

const WRONG: &str = "wrong historical read";

impl<'h> Changes<'h> {
    pub(super) fn check_reads(
        &self,
        report: &mut Report<'_>,
        reads: &[(&'h Entry, i64)],
        watches: &[Watch<'_>],
    ) {
        let (ledger, mut timeline) = (report.ledger, self.by_revision.clone());
        for &(read, revision) in reads {
            self.check_read(report, read, revision);
            if name(ledger, read.reply) == Some("future") {
                continue;
            }
            let (value, first) = *timeline.entry(revision).or_insert((read.reply, read));
            if value != read.reply {
                report.add(WRONG, &[first, read], &|it| {
                    let [one, other] = [value, read.reply].map(|it| show(ledger, it));
                    format!(
                        "Then {} returned {one} for revision {revision}. However {} returned {other}",
                        it[0], it[1]
                    )
                });
            }
        }
        // A timeline that is already known to be wrong would show the same anomaly under other names.
        if report.anomalies.is_empty() {
            self.check_timeline(report, &timeline, watches);
        }
    }

    /// Checks that no value returns after it was replaced, and that no watch passed a change that only
    /// reads reveal. `timeline` has the value at each revision of a change or a read.
    fn check_timeline(
        &self,
        report: &mut Report<'_>,
        timeline: &BTreeMap<i64, (Datum, &Entry)>,
        watches: &[Watch<'_>],
    ) {
        let (ledger, mut replaced) = (report.ledger, HashMap::new());
        let mut previous: Option<(i64, Datum, &Entry)> = None;
        for (&revision, &(value, source)) in timeline {
            let (since, old, old_source) =
                previous.replace((revision, value, source)).unwrap_or((0, Datum::Nil, source));
            if value == old {
                continue;
            }
            replaced.insert(old, (since, old_source, revision, source));
            if let Some(&(seen, first, gone, second)) =
                replaced.get(&value).filter(|_| !value.is_nil())
            {
                report.add(WRONG, &[first, second, source], &|it| {
                    format!(
                        "Then {} has {} at revision {seen}, and {} has it replaced by revision {gone}. \
                         However {} has it again at revision {revision}",
                        it[0], show(ledger, value), it[1], it[2]
                    )
                });
            }
            let has_passed = |(_, (start, received)): &&Watch<'_>| {
                *start <= since + 1 && received.last().is_some_and(|it| it.0 >= revision)
            };
            if !self.by_revision.contains_key(&revision)
                && let Some((watch, _)) = watches.iter().find(has_passed)
            {
                report.add("missed event", &[old_source, source, watch], &|it| {
                    format!(
                        "Then {} shows {} after revision {since} and by {revision}. However {} passed these \
                         revisions without its event",
                        it[1], describe(ledger, value), it[2]
                    )
                });
            }
        }
    }

    /// Checks that a read returns the last change up to `revision`, or one whose revision is unknown.
    fn check_read(&self, report: &mut Report<'_>, read: &Entry, revision: i64) {
        let (ledger, result) = (report.ledger, read.reply);
        let last = self.by_revision.range(..=revision).next_back();
        let next = self.by_revision.range(revision..).next();
        // Whether an indeterminate update cannot be the last one up to `revision`.
        let is_excluded =
            |update: &Entry| next.is_some_and(|(at, it)| *at == revision || it.1.precedes(update));
        let evidence = if name(ledger, result) == Some("future") {
            next.filter(|(_, it)| it.1.precedes(read))
        } else if last.map_or(Datum::Nil, |(_, it)| it.0) == result {
            None
        } else if result.is_nil() {
            let delete = self.first_indeterminate_delete.filter(|_| self.unseen_deletes > 0);
            last.filter(|_| delete.is_none_or(|it| read.precedes(it) || is_excluded(it)))
        } else {
            report.check_origin(&self.writers, read, result);
            match self.by_value.get(&result) {
                Some((at, _)) if *at > revision => self.by_revision.get_key_value(at),
                Some(_) => last,
                None if last.is_some_and(|it| *it.0 == revision) => last,
                None => {
                    let write = self.writers.first.get(&result).filter(|_| ledger.has_real_time());
                    if let Some((write, (at, (_, later)))) =
                        write.filter(|it| is_excluded(it)).zip(next)
                    {
                        report.add(WRONG, &[later, write, read], &|it| {
                            format!(
                                "Then {} had revision {at} before {} began. However {} returned that write for revision {revision}",
                                it[0], it[1], it[2]
                            )
                        });
                    }
                    None
                }
            }
        };
        let Some((at, &(value, source))) = evidence else { return };
        report.add(WRONG, &[source, read], &|it| {
            format!(
                "Then {} has {} at revision {at}. However {} returned {} for revision {revision}",
                it[0],
                describe(ledger, value),
                it[1],
                show(ledger, result)
            )
        });
    }
}
