//! Checks the totals that adds return.

use std::cell::Cell;

use super::parse::{Counter, Read, Totals};
use super::window::for_each_read;
use crate::AnomalyKind;
use crate::algorithms::linearizability::guided::{Decision, FetchAndAdd, Refutation, decide};
use crate::checkers::objects::values::{operation, show};
use crate::checkers::objects::{Decided, Report};
use crate::event::Function;
use crate::finding::Anomaly;
use crate::gaps::reason::Reason;
use crate::histories::prose::LabelledOperations;
use crate::histories::results::returns_number;
use crate::ledger::{Entry, Ledger};
use crate::search::{Budget, Interval, Meter};

/// The most results that a counterexample of the search shows.
const RESULTS_SHOWN: usize = 4;
/// A lost add shifts all later totals, so one that fits among this many first ones is enough.
const EARLY_RESULTS: usize = 4;
/// If this many adds return a number, and all the same one, it may be a status code.
const CONSTANT_RESULTS_MIN: usize = 3;

/// Parses a counter. A history does not say what the results of its adds mean, so this returns an
/// interpretation under which the property `holds`, or else one that shows the violation.
pub(super) fn interpret<'h>(
    ledger: &Ledger,
    entries: &[&'h Entry],
    holds: &dyn Fn(&Counter<'_>) -> bool,
) -> Decided<Counter<'h>> {
    let mut results = entries.iter().filter(|add| returns_number(ledger, add, &Function::Add));
    let plain = Counter::parse(ledger, entries, None)?;
    if results.clone().next().is_none() {
        return Ok(plain);
    }
    let parse = |include_own_add, include_echoes| {
        Counter::parse(ledger, entries, Some(Totals { include_own_add, include_echoes }))
    };
    let mut fits = false;
    for include_own_add in [true, false] {
        let counter = parse(include_own_add, true)?;
        if holds(&counter) {
            return Ok(counter);
        }
        fits = fits || resembles_totals(ledger, &counter);
    }
    let with_new_values = parse(true, false)?;
    let with_old_values = parse(false, false)?;
    let first = results.clone().next().map(|add| add.reply);
    let may_be_status = first.is_some_and(|code| matches!(&*show(ledger, code), "0" | "1"))
        && results.all(|add| Some(add.reply) == first);
    let may_be_no_totals = may_be_status || !fits;
    if holds(&with_new_values) || holds(&with_old_values) || may_be_no_totals && holds(&plain) {
        return Err(Reason::AmbiguousResult.because(
            "the results of its adds are wrong as totals, but could be echoes, ids or status \
                    codes; pass --ignore-results if they are",
        ));
    }
    let mut first_adds =
        with_old_values.reads.iter().filter(|read| read.own_amount != 0).take(RESULTS_SHOWN);
    let returns_old_values = first_adds.any(|add| add.sum.contains(0));
    Ok(if may_be_no_totals {
        plain
    } else if returns_old_values {
        with_old_values
    } else {
        with_new_values
    })
}

/// Whether an early result of an add, or most of them, lie within the bounds of the counter.
fn resembles_totals(ledger: &Ledger, counter: &Counter<'_>) -> bool {
    let mut fits = Vec::new();
    let mut results = Vec::new();
    for_each_read(counter, &mut |window| {
        let Read { entry, sum, .. } = window.read;
        if *ledger.function(entry) == Function::Add {
            let low = window.acked().low + window.indeterminate.bounds().low;
            let high = window.acked().high + window.indeterminate.bounds().high;
            fits.push((entry.invoked, low <= sum.high && sum.low <= high));
            results.push(entry.reply);
        }
    });
    if results.len() >= CONSTANT_RESULTS_MIN && results.iter().all(|it| *it == results[0]) {
        return false;
    }
    fits.sort_unstable();
    fits.iter().take(EARLY_RESULTS).any(|(_, fits)| *fits)
        || 2 * fits.iter().filter(|(_, fits)| *fits).count() > fits.len()
}

/// Checks that no two adds moved the counter through the same values, unless an opposite add can
/// fall between them.
pub(super) fn totals_are_distinct(report: &mut Report<'_>, counter: &Counter<'_>) {
    for sign in [1, -1] {
        for group in counter.monotonic_groups(sign) {
            adds_do_not_overlap(report, counter, group, sign);
        }
    }
}

fn adds_do_not_overlap(
    report: &mut Report<'_>,
    counter: &Counter<'_>,
    mut adds: Vec<Read<'_>>,
    sign: i128,
) {
    adds.retain(|add| add.own_amount != 0 && add.sum.low == add.sum.high);
    adds.sort_by_key(|add| sign * add.sum.low);
    for [first, second] in adds.array_windows() {
        let reached = first.sum.low + first.own_amount;
        if sign * second.sum.low < sign * reached {
            report.add(AnomalyKind::LostUpdate, [first.entry, second.entry], |[one, other]| {
                let [from, to, found] =
                    [first.sum.low, reached, second.sum.low].map(|sum| counter.show(sum));
                format!(
                    "Then {one} moved the counter from {from} to {to}, and no add in between \
                     moves it back. However {other} was applied to {found}"
                )
            });
        }
    }
}

/// Searches for a linearization that explains the totals too, and returns the anomaly if none exists.
pub(crate) fn linearize(
    ledger: &Ledger,
    entries: &[&Entry],
    budget: &Budget,
) -> Decided<Option<Anomaly>> {
    let accepted = Cell::new(None);
    let counter = interpret(ledger, entries, &|counter| {
        let unexplained = search(counter, budget);
        let may_hold = !matches!(unexplained, Ok(Some(_)));
        accepted.set(may_hold.then_some(unexplained));
        may_hold
    })?;
    let unexplained = accepted.take().unwrap_or_else(|| search(&counter, budget))?;
    Ok(unexplained.map(|lines| explain(ledger, &counter, &lines)))
}

/// Returns `None` if there is a linearization, and else the invocation lines of the results at which
/// the longest orders fail.
fn search(counter: &Counter<'_>, budget: &Budget) -> Decided<Option<Vec<u32>>> {
    let reads = counter.reads.iter().map(|Read { entry, sum, own_amount }| {
        (*entry, FetchAndAdd { found: Some((sum.low, sum.high)), amount: *own_amount })
    });
    let adds =
        counter.adds.iter().map(|add| (add.entry, FetchAndAdd { found: None, amount: add.amount }));
    let intervals = (0..).zip(reads.chain(adds)).map(|(number, (entry, call))| Interval {
        call,
        entry: number,
        invoked: entry.invoked,
        returned: entry.returned().unwrap_or(Entry::NEVER),
    });
    // An add with a total is in both lists, and the stable sort keeps its read first.
    let mut intervals: Vec<_> = intervals.collect();
    intervals.sort_by_key(|interval| interval.invoked);
    intervals.dedup_by_key(|interval| interval.invoked);
    match decide(&intervals, budget, &mut Meter::default()).expect("every counter has a planner") {
        Decision::Order(_) => Ok(None),
        Decision::Refuted(Refutation { suspects, .. }) => {
            Ok(Some(suspects.iter().map(|index| intervals[*index as usize].invoked).collect()))
        }
        Decision::Spent(spent, _) => Err(spent
            .reason()
            .because(format!("the search gave up {spent}; -p counter needs none"))),
    }
}

/// Shows the results that were invoked at the first `lines`, and those nearest to the first.
fn explain(ledger: &Ledger, counter: &Counter<'_>, lines: &[u32]) -> Anomaly {
    let lines = &lines[..lines.len().min(RESULTS_SHOWN)];
    let mut results: Vec<_> = counter.reads.iter().map(|read| read.entry).collect();
    results
        .sort_by_key(|entry| (!lines.contains(&entry.invoked), entry.invoked.abs_diff(lines[0])));
    let nearest: Vec<_> =
        results.iter().take(RESULTS_SHOWN).map(|it| operation(ledger, it)).collect();
    let labelled = LabelledOperations::new(&nearest);
    let because = format!(
        "{} Then some order of all operations must explain every total that was returned. However \
         none does, and one of the longest fails at {}: a contradiction.",
        labelled.introduction(),
        labelled.label(&nearest[0]),
    );
    let key = nearest[0].key.clone();
    Anomaly::new(AnomalyKind::NotLinearizable, key, labelled.witness(), because)
}
