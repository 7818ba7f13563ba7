//! Compares each read of a counter with the adds that it must and may include.

use super::parse::{Add, Counter, Read};
use super::sums::{Bounds, Sums};
use crate::AnomalyKind;
use crate::checkers::objects::Report;
use crate::checkers::objects::values::show;
use crate::histories::prose::count;

/// The limit for the sums of indeterminate adds, which all reads share.
pub(super) const INDETERMINATE_RANGES_MAX: usize = 1 << 20;
/// The limit for the sums of concurrent adds, which are computed for each read.
const CONCURRENT_RANGES_MAX: usize = 1 << 10;

/// A read, with the adds that it must and may include.
pub(super) struct Window<'a, 'h> {
    pub(super) read: Read<'h>,
    /// The adds that were acknowledged before the read began.
    pub(super) due: &'a [Add<'h>],
    pub(super) due_sum: i128,
    /// The sums of the acknowledged adds that overlap the read.
    pub(super) concurrent: Sums,
    /// The sums of the indeterminate adds that began before the read completed.
    pub(super) indeterminate: &'a Sums,
}

impl Window<'_, '_> {
    /// Returns the lowest and highest sum of the acknowledged adds that the read can include.
    pub(super) fn acked(&self) -> Bounds {
        self.concurrent.bounds().shifted_by(self.due_sum)
    }
}

/// Visits the reads in order of completion.
pub(super) fn for_each_read<'h>(counter: &Counter<'h>, visit: &mut dyn FnMut(&Window<'_, 'h>)) {
    let mut acked: Vec<_> = counter.adds.iter().copied().filter(|add| add.entry.is_ok()).collect();
    acked.sort_by_key(|add| add.entry.completed);
    let mut prefix_sums = vec![0];
    for (index, add) in acked.iter().enumerate() {
        prefix_sums.push(prefix_sums[index] + add.amount);
    }
    let mut reads = counter.reads.clone();
    reads.sort_by_key(|read| read.entry.completed);
    let mut upcoming = counter.adds.iter().peekable();
    let (mut in_flight, mut indeterminate) = (Vec::new(), Sums::new(INDETERMINATE_RANGES_MAX));
    for read in reads {
        while let Some(&add) = upcoming.next_if(|add| !read.entry.precedes(add.entry)) {
            if add.entry.is_ok() {
                in_flight.push(add);
            } else {
                indeterminate.include(add.amount);
            }
        }
        let is_complete = |add: &Add<'_>| add.entry.completed < read.entry.completed;
        in_flight.retain(|add| !is_complete(add));
        let (due, later) =
            acked.split_at(acked.partition_point(|add| add.entry.precedes(read.entry)));
        let mut concurrent = Sums::new(CONCURRENT_RANGES_MAX);
        let overlapping = later[..later.partition_point(is_complete)].iter().chain(&in_flight);
        for add in overlapping.filter(|add| add.entry.invoked != read.entry.invoked) {
            concurrent.include(add.amount);
        }
        let due_sum = prefix_sums[due.len()];
        visit(&Window { read, due, due_sum, concurrent, indeterminate: &indeterminate });
    }
}

/// `kind` replaces the kinds of the anomalies.
pub(super) fn read_is_a_possible_sum(
    report: &mut Report<'_>,
    counter: &Counter<'_>,
    window: &Window<'_, '_>,
    kind: Option<AnomalyKind>,
) {
    let Window { read, due, due_sum, concurrent, indeterminate } = window;
    let rest = read.sum.shifted_by(-due_sum);
    if rest.low <= rest.high && concurrent.intersects_with(indeterminate, rest) {
        let is_excused = !concurrent.intersects(rest);
        let is_exact = concurrent.is_exact && (indeterminate.is_exact || !is_excused);
        report.count("reads excused by indeterminate adds", is_excused.into());
        report.count("reads compared only with the lowest and highest sum", (!is_exact).into());
        return;
    }
    let Bounds { low, high } = concurrent.bounds().shifted_by(*due_sum);
    let (low, high) = (low + indeterminate.bounds().low, high + indeterminate.bounds().high);
    let (own_kind, possible) = if read.sum.high < low {
        (AnomalyKind::CounterBelowItsAdds, format!("was at least {}", counter.show(low)))
    } else if read.sum.low > high {
        (AnomalyKind::CounterAboveItsAdds, format!("was at most {}", counter.show(high)))
    } else {
        (AnomalyKind::ImpossibleSum, "could change only by whole adds".to_owned())
    };
    let moment = if read.own_amount == 0 { "" } else { " before this add" };
    let (ledger, mut entries) = (report.ledger, vec![read.entry]);
    entries.extend(due.last().map(|add| add.entry));
    report.add_many(kind.unwrap_or(own_kind), &entries, &|labels| {
        format!(
            "Then {} began after {}{}, for a total of {}. With concurrent and indeterminate adds, \
             the counter {possible}{moment}. However the {} returned {}",
            labels[0],
            count(due.len(), "acknowledged add"),
            labels.get(1).map_or_default(|last| format!(" ending with {last}")),
            counter.show(*due_sum),
            ledger.function(read.entry),
            show(ledger, read.entry.reply),
        )
    });
}
