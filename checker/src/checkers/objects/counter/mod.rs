//! Checks counters for `eventual`, `counter` and, if adds return totals, linearizability.
//!
//! Under `counter`, each read includes every add that was acknowledged before it began, and beyond
//! those only whole adds that were concurrent or indeterminate. An indeterminate add stays once a
//! read has shown it. Unlike linearizability, reads may disagree about adds that are in progress.

mod eventual;
mod observed;
mod parse;
mod sums;
mod totals;
mod window;

use self::observed::{Observed, reads_never_fall};
use self::parse::Counter;
pub(crate) use self::totals::linearize;
use self::totals::{interpret, totals_are_distinct};
use self::window::{for_each_read, read_is_a_possible_sum};
use super::{Decided, Report};
use crate::gaps::reason::Reason;
use crate::ledger::Entry;

pub(crate) fn check(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    check_with(report, entries, check_sums)
}

pub(crate) fn check_eventual(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    check_with(report, entries, eventual::check)
}

/// Checks a consequence of linearizability that needs no search.
pub(crate) fn check_monotonic(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    check_with(report, entries, reads_never_fall)
}

fn check_with(
    report: &mut Report<'_>,
    entries: &[&Entry],
    check: fn(&mut Report<'_>, &Counter<'_>),
) -> Decided {
    let counter = interpret(report.ledger, entries, &|counter| {
        let mut trial = Report::new(report.history);
        check(&mut trial, counter);
        !trial.has_anomaly()
    })?;
    if counter.reads.is_empty() && counter.adds.iter().any(|add| add.entry.is_ok()) {
        return Err(Reason::NoFinalRead.because("it was never read"));
    }
    check(report, &counter);
    Ok(())
}

fn check_sums(report: &mut Report<'_>, counter: &Counter<'_>) {
    let mut reads = Vec::new();
    for_each_read(counter, &mut |window| {
        read_is_a_possible_sum(report, counter, window, None);
        reads.push((window.read, window.acked()));
    });
    // A wrong read would also contradict the correct ones.
    if report.has_anomaly() {
        return;
    }
    totals_are_distinct(report, counter);
    let observed = Observed::new(&reads);
    for_each_read(counter, &mut |window| {
        observed.adds_stay(report, counter, window, observed::INVERSION);
    });
}
