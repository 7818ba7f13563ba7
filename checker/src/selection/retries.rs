//! Suggests a retried update as the cause of a duplicate, or of a counter's surplus.
//!
//! A history does not show the retries of a driver, proxy or service, so this is a hint after the proof. It changes
//! neither the verdict nor the counterexample.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::AnomalyKind;
use crate::event::Function;
use crate::finding::Anomaly;
use crate::histories::prose::phrase;
use crate::ledger::{Datum, Entry, Ledger};

const CAUSE: &str = "applied twice, as happens if it is retried after its reply was lost";

/// Appends the hint to the explanation of `anomaly`, if an update that was applied twice explains it.
pub(super) fn suggest(ledger: &Ledger, anomaly: &mut Anomaly) {
    let hint = match anomaly.kind {
        AnomalyKind::DuplicatedElement => Some(format!("The add may have been {CAUSE}.")),
        AnomalyKind::DuplicatedAppend | AnomalyKind::DuplicateElements => {
            Some(format!("The append may have been {CAUSE}."))
        }
        AnomalyKind::DuplicateRecord => Some(format!("The send may have been {CAUSE}.")),
        AnomalyKind::DoubleDequeue => {
            Some(format!("Unless the queue delivered it again, the enqueue may have been {CAUSE}."))
        }
        AnomalyKind::CounterAboveItsAdds
        | AnomalyKind::CounterBelowItsAdds
        | AnomalyKind::ImpossibleSum
        | AnomalyKind::LostUpdate => Counter::of(ledger, anomaly).and_then(|it| it.hint(ledger)),
        _ => None,
    };
    anomaly.because.extend(hint.map(|it| format!(" {it}")));
}

/// An add with its amount, or a read with the change since the initial value.
#[derive(Clone, Copy)]
struct Sample<'h> {
    /// The index of `entry` in the ledger.
    index: u32,
    entry: &'h Entry,
    number: i128,
}

/// A counter of whole numbers, up to the result that a counterexample rejects.
struct Counter<'h> {
    wrong: Sample<'h>,
    adds: Vec<Sample<'h>>,
    reads: Vec<Sample<'h>>,
}

impl<'h> Counter<'h> {
    fn of(ledger: &'h Ledger, anomaly: &Anomaly) -> Option<Counter<'h>> {
        let line = anomaly.witness.iter().map(|it| it.invoked).max()?;
        let index = ledger.entries().partition_point(|it| (it.invoked as usize) < line);
        let last = ledger.entries().get(index)?;
        let initial = whole(ledger.initial(last.key)).unwrap_or_default();
        let result = |entry: &Entry| Some(whole(entry.replied()?)? - initial);
        let wrong = Sample { index: index as u32, entry: last, number: result(last)? };
        let mut counter = Counter { wrong, adds: Vec::new(), reads: Vec::new() };
        let entries = (0..).zip(ledger.entries()).take_while(|(_, it)| !last.precedes(it));
        for (index, entry) in entries.filter(|(_, it)| it.key == last.key) {
            let sample = |number| Sample { index, entry, number };
            match ledger.function(entry) {
                Function::Add => counter.adds.push(sample(whole(entry.argument)?)),
                Function::Read => counter.reads.extend(result(entry).map(sample)),
                _ => {}
            }
        }
        Some(counter)
    }

    /// Names the add that most likely explains the wrong result, if it counts twice.
    fn hint(&self, ledger: &Ledger) -> Option<String> {
        // With adds in both directions, a lost add is the plainer reason for a low result.
        let sign = if self.adds.iter().any(|it| it.number > 0) { 1 } else { -1 };
        let is_optional = |add: &Sample<'_>| {
            add.entry.may_have_happened() && !add.entry.precedes(self.wrong.entry)
        };
        let applied = self.adds.iter().filter(|it| it.entry.may_have_happened());
        let (optional, due): (Vec<&Sample<'_>>, Vec<_>) = applied.partition(|it| is_optional(it));
        let surplus = self.wrong.number - due.iter().map(|it| it.number).sum::<i128>();
        let optional: Vec<i128> = optional.iter().map(|it| it.number).collect();
        let sums = subset_sums(&optional)?;
        // A result that needs no retry is wrong in another way.
        if sums.contains(&surplus) {
            return None;
        }
        // If an optional add fits, that sum includes it once already, or the result would need no retry.
        let fits =
            |add: &&Sample<'_>| sign * add.number > 0 && sums.contains(&(surplus - add.number));
        let fitting = || self.adds.iter().filter(fits);
        let gains = self.lowest_gains(sign);
        // A retry takes longer than other requests, and every later read shows it.
        let likelihood = |add: &&Sample<'_>| {
            let later = gains.partition_point(|(line, _)| *line > add.entry.completed);
            let is_shown = gains[..later].last().is_none_or(|(_, gain)| *gain >= sign * add.number);
            (is_shown, add.entry.completed_at().map(|it| it.saturating_sub(add.entry.began_at)))
        };
        let suspect = fitting().filter(|it| it.entry.may_have_happened()).max_by_key(likelihood)?;
        let mut hint = format!(
            "One add may have been {CAUSE}. The likeliest is this: {}.",
            phrase(&ledger.operation(suspect.index))
        );
        if fitting().any(|it| !it.entry.may_have_happened()) {
            hint.push_str(
                " An add that took effect although it was reported as failed would explain it too.",
            );
        }
        Some(hint)
    }

    /// Returns the line of each read, the latest first, with the least by which it and the later reads exceed the
    /// adds that were acknowledged before them.
    fn lowest_gains(&self, sign: i128) -> Vec<(u32, i128)> {
        let mut acked: Vec<_> = self.adds.iter().filter(|it| it.entry.is_ok()).collect();
        acked.sort_by_key(|it| Reverse(it.entry.completed));
        let mut due: i128 = acked.iter().map(|it| it.number).sum();
        let mut acked = acked.into_iter().peekable();
        let mut lowest = i128::MAX;
        let mut gains = Vec::new();
        for read in self.reads.iter().rev() {
            while let Some(add) = acked.next_if(|it| !it.entry.precedes(read.entry)) {
                due -= add.number;
            }
            lowest = lowest.min(sign * (read.number - due));
            gains.push((read.entry.invoked, lowest));
        }
        gains
    }
}

/// Returns the sums of all subsets of `amounts`, unless that takes too long.
fn subset_sums(amounts: &[i128]) -> Option<BTreeSet<i128>> {
    const STEPS_MAX: usize = 1_000_000;
    let mut sums = BTreeSet::from([0]);
    let mut steps = 0;
    for amount in amounts {
        steps += sums.len();
        if steps > STEPS_MAX {
            return None;
        }
        let further: Vec<i128> = sums.iter().map(|it| it + amount).collect();
        sums.extend(further);
    }
    Some(sums)
}

fn whole(datum: Datum) -> Option<i128> {
    match datum {
        Datum::Int(number) => Some(number.into()),
        _ => None,
    }
}
