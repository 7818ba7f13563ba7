//! Compares the reads of a counter with earlier reads.

use super::parse::{Counter, Read};
use super::sums::Bounds;
use super::window::Window;
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::checkers::objects::frontier::{Frontier, Mark};
use crate::checkers::objects::values::show;
use crate::ledger::Entry;

pub(super) const INVERSION: AnomalyKind = AnomalyKind::NewOldInversion;

/// How much of the indeterminate increments and decrements the reads have shown so far.
pub(super) struct Observed<'h> {
    increments: Frontier<'h, i128>,
    decrements: Frontier<'h, i128>,
}

impl<'h> Observed<'h> {
    /// Takes each read with the bounds of the acknowledged adds that it can include.
    pub(super) fn new(reads: &[(Read<'h>, Bounds)]) -> Observed<'h> {
        let frontier = |excess: fn(Bounds, Bounds) -> i128| {
            let marks = reads.iter().map(|(read, acked)| Mark {
                entry: read.entry,
                position: excess(read.sum, *acked),
            });
            Frontier::new(marks.filter(|mark| mark.position > 0).collect())
        };
        Observed {
            increments: frontier(|sum, acked| sum.low - acked.high),
            decrements: frontier(|sum, acked| acked.low - sum.high),
        }
    }

    /// Checks that the read of `window` has room for the indeterminate adds that were seen before it.
    pub(super) fn adds_stay(
        &self,
        report: &mut Report<'_>,
        counter: &Counter<'_>,
        window: &Window<'_, '_>,
        anomaly: AnomalyKind,
    ) {
        let read = window.read;
        if let Some(seen) = self.increments.reached_before(read.entry) {
            let floor = window.acked().low + window.indeterminate.bounds().low + seen.position;
            if read.sum.high < floor {
                let bound = format!("at least {}", counter.show(floor));
                report_inversion(report, anomaly, seen.entry, read.entry, &bound);
            }
        }
        if let Some(seen) = self.decrements.reached_before(read.entry) {
            let ceiling = window.acked().high + window.indeterminate.bounds().high - seen.position;
            if read.sum.low > ceiling {
                let bound = format!("at most {}", counter.show(ceiling));
                report_inversion(report, anomaly, seen.entry, read.entry, &bound);
            }
        }
    }
}

/// Checks that a counter falls only where a decrement can have happened.
pub(super) fn reads_never_fall(report: &mut Report<'_>, counter: &Counter<'_>) {
    for reads in counter.monotonic_groups(1) {
        let marks = reads
            .iter()
            .map(|read| Mark { entry: read.entry, position: read.sum.low + read.own_amount });
        let highest = Frontier::new(marks.collect());
        for read in &reads {
            if let Some(earlier) = highest.reached_before(read.entry)
                && read.sum.high < earlier.position
            {
                let bound = format!("at least {}", counter.show(earlier.position));
                report_inversion(report, INVERSION, earlier.entry, read.entry, &bound);
            }
        }
    }
}

fn report_inversion(
    report: &mut Report<'_>,
    anomaly: AnomalyKind,
    earlier: &Entry,
    later: &Entry,
    bound: &str,
) {
    let result = show(report.ledger, later.reply);
    report.add(anomaly, [earlier, later], |[earlier, later]| {
        format!(
            "Then {earlier} completed before {later} began. With the adds that {earlier} showed and \
             those in between, the counter was {bound}. However {later} returned {result}"
        )
    });
}
