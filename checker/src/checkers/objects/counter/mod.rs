//! Checks that each read of a counter includes every add that was acknowledged before it began, and
//! beyond those only whole adds that were concurrent or indeterminate. Unlike linearizability, this
//! does not compare reads with each other.

mod inferred;
mod parse;
mod sums;

pub(crate) use self::inferred::InferredCounter;
use self::parse::{Add, Counter, Read};
use self::sums::{Bounds, Sums};
use super::values::show;
use super::{Decided, Report};
use crate::histories::prose::count;
use crate::ledger::Entry;

/// The limit for the sums of indeterminate adds, which all reads share.
const INDETERMINATE_RANGES_MAX: usize = 1 << 20;
/// The limit for the sums of concurrent adds, which are computed for each read.
const CONCURRENT_RANGES_MAX: usize = 1 << 10;

pub(crate) fn check(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let counter = Counter::parse(report.ledger, entries)?;
    if counter.reads.is_empty() && counter.adds.iter().any(|add| add.entry.is_ok()) {
        return Err("it was never read".to_owned());
    }
    for_each_read(&counter, &mut |window| read_is_a_possible_sum(report, &counter, window, None));
    Ok(())
}

/// Checks only the reads that are marked as final.
pub(crate) fn check_final_reads(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let (ledger, mut entries) = (report.ledger, entries.to_vec());
    entries.retain(|entry| ledger.is_final(entry) || ledger.function(entry).name() != "read");
    let counter = Counter::parse(ledger, &entries)?;
    for_each_read(&counter, &mut |window| {
        read_is_a_possible_sum(report, &counter, window, Some("lost update"));
    });
    Ok(())
}

/// A read, with the adds that it must and may include.
struct Window<'a, 'h> {
    read: Read<'h>,
    /// The adds that were acknowledged before the read began.
    due: &'a [Add<'h>],
    due_sum: i128,
    /// The sums of the acknowledged adds that overlap the read.
    concurrent: Sums,
    /// The sums of the indeterminate adds that began before the read completed.
    indeterminate: &'a Sums,
}

/// Visits the reads in order of completion.
fn for_each_read<'h>(counter: &Counter<'h>, visit: &mut dyn FnMut(&Window<'_, 'h>)) {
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
        for add in later[..later.partition_point(is_complete)].iter().chain(&in_flight) {
            concurrent.include(add.amount);
        }
        let due_sum = prefix_sums[due.len()];
        visit(&Window { read, due, due_sum, concurrent, indeterminate: &indeterminate });
    }
}

/// `name` replaces the names of the anomalies.
fn read_is_a_possible_sum(
    report: &mut Report<'_>,
    counter: &Counter<'_>,
    window: &Window<'_, '_>,
    name: Option<&str>,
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
    let (own_name, possible) = if read.sum.high < low {
        ("counter below its adds", format!("was at least {}", counter.show(low)))
    } else if read.sum.low > high {
        ("counter above its adds", format!("was at most {}", counter.show(high)))
    } else {
        ("impossible sum", "could change only by whole adds".to_owned())
    };
    let (ledger, mut entries) = (report.ledger, vec![read.entry]);
    entries.extend(due.last().map(|add| add.entry));
    report.add_many(name.unwrap_or(own_name), &entries, &|labels| {
        format!(
            "Then {} began after {}{}, for a total of {}. With concurrent and indeterminate adds, \
             the counter {possible}. However the read returned {}",
            labels[0],
            count(due.len(), "acknowledged add"),
            labels.get(1).map(|last| format!(" ending with {last}")).unwrap_or_default(),
            counter.show(*due_sum),
            show(ledger, read.entry.reply),
        )
    });
}
