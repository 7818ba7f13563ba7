//! Checks an eventually consistent counter. Any read returns the sum of some adds that have begun.
//! A final read includes every add that was acknowledged, or that an earlier read has shown.

use super::observed::Observed;
use super::parse::{Add, Counter, Read};
use super::sums::{Bounds, Sums};
use super::window::{INDETERMINATE_RANGES_MAX, for_each_read, read_is_a_possible_sum};
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::checkers::objects::values::show;

const LOST: AnomalyKind = AnomalyKind::LostUpdate;
/// Limits the operations visited on one key while trying the subsets of the adds in doubt.
const STEPS_MAX: usize = 1 << 20;
/// The limit for the sums of one such subset.
const SUBSET_RANGES_MAX: usize = 1 << 12;

pub(super) fn check(report: &mut Report<'_>, counter: &Counter<'_>) {
    let ledger = report.ledger;
    let (finals, mut early): (Vec<Read<'_>>, Vec<_>) =
        counter.reads.iter().partition(|read| ledger.is_final(read.entry));
    early.sort_by_key(|read| read.entry.completed);
    let mut sums = Sums::new(INDETERMINATE_RANGES_MAX);
    if let Some(read) = first_impossible(&counter.adds, &early, &mut sums) {
        let result = show(ledger, read.entry.reply);
        return report.add(AnomalyKind::ImpossibleSum, [read.entry], |[read]| {
            format!("Then {read} returned {result}. However no subset of the adds that had begun has that sum")
        });
    }
    report.count("keys whose early reads were compared only with bounds", (!sums.is_exact).into());
    let observed = Observed::new(&with_acked_bounds(&counter.adds, &early));
    for_each_read(counter, &mut |window| {
        if ledger.is_final(window.read.entry) {
            read_is_a_possible_sum(report, counter, window, Some(LOST));
            observed.adds_stay(report, counter, window, LOST);
        }
    });
    let size = counter.adds.len() + early.len();
    let subsets_max = STEPS_MAX / (size * finals.len()).max(1);
    for last in finals.iter().filter(|_| subsets_max > 0) {
        let before = early.partition_point(|read| read.entry.precedes(last.entry));
        if let Some(read) = contradicted_read(&counter.adds, &early[..before], last, subsets_max) {
            report.add(LOST, [read.entry, last.entry], |[read, last]| {
                format!(
                    "Then {last} must include every add that {read} and earlier reads showed. \
                     However no set of adds with its sum explains all those reads"
                )
            });
        }
    }
}

/// Returns the first of `reads`, which are in order of completion, that no subset of `adds` explains.
fn first_impossible<'h>(adds: &[Add<'_>], reads: &[Read<'h>], sums: &mut Sums) -> Option<Read<'h>> {
    let mut upcoming = adds.iter().peekable();
    reads.iter().copied().find(|read| {
        while let Some(add) = upcoming.next_if(|add| !read.entry.precedes(add.entry)) {
            sums.include(add.amount);
        }
        read.sum.low > read.sum.high
            || !sums.intersects(read.sum)
            || !sums.intersects(read.sum.shifted_by(read.own_amount))
    })
}

/// Pairs each read with the lowest and highest sum of the other acknowledged adds that had begun.
fn with_acked_bounds<'h>(adds: &[Add<'_>], reads: &[Read<'h>]) -> Vec<(Read<'h>, Bounds)> {
    let mut acked = adds.iter().filter(|add| add.entry.is_ok()).peekable();
    let mut all = Bounds::default();
    let pair = |read: &Read<'h>| {
        while let Some(add) = acked.next_if(|add| add.entry.invoked < read.entry.completed) {
            all.low += add.amount.min(0);
            all.high += add.amount.max(0);
        }
        let own = read.own_amount;
        (*read, Bounds { low: all.low - own.min(0), high: all.high - own.max(0) })
    };
    reads.iter().map(pair).collect()
}

/// Tries each set of adds that the final read `last` can consist of, unless there are too many. If
/// none explains all of `early`, returns the read at which the best one fails.
fn contradicted_read<'h>(
    adds: &[Add<'_>],
    early: &[Read<'h>],
    last: &Read<'_>,
    subsets_max: usize,
) -> Option<Read<'h>> {
    let begun = adds.iter().filter(|add| !last.entry.precedes(add.entry));
    let (due, in_doubt): (Vec<Add<'_>>, Vec<_>) =
        begun.partition(|add| add.entry.precedes(last.entry));
    if in_doubt.is_empty() || in_doubt.len() > subsets_max.ilog2() as usize {
        return None;
    }
    let due_sum: i128 = due.iter().map(|add| add.amount).sum();
    let mut failures = Vec::new();
    for mask in 0..1_usize << in_doubt.len() {
        let chosen =
            (0..in_doubt.len()).filter(|bit| mask >> bit & 1 == 1).map(|bit| in_doubt[bit]);
        if last.sum.contains(due_sum + chosen.clone().map(|add| add.amount).sum::<i128>()) {
            let mut kept: Vec<_> = due.iter().copied().chain(chosen).collect();
            kept.sort_by_key(|add| add.entry.invoked);
            failures.push(first_impossible(&kept, early, &mut Sums::new(SUBSET_RANGES_MAX))?);
        }
    }
    failures.into_iter().max_by_key(|read| read.entry.completed)
}
