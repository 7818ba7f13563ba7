//! Checks that each read of a counter lies between the lowest and the highest sum that was possible
//! during it. Unlike linearizability, this does not compare reads with each other.

use super::{Report, unsupported};
use crate::event::Function;
use crate::histories::prose::count;
use crate::ledger::{Datum, Entry};

/// Returns the sums of the negative and of the positive amounts in each prefix of `adds`.
fn prefix_sums(adds: &[(&Entry, i128)]) -> Vec<[i128; 2]> {
    let sums = adds.iter().scan([0, 0], |sums, (_, amount)| {
        sums[usize::from(*amount > 0)] += amount;
        Some(*sums)
    });
    std::iter::once([0, 0]).chain(sums).collect()
}

pub(crate) fn check(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    let ledger = report.ledger;
    let (mut begun, mut reads) = (Vec::new(), Vec::new());
    for &entry in entries.iter().filter(|it| it.may_have_happened()) {
        match (ledger.function(entry), entry.argument, entry.replied()) {
            (Function::Add, Datum::Int(amount), _) => begun.push((entry, i128::from(amount))),
            (Function::Read, _, Some(Datum::Int(sum))) => reads.push((entry, i128::from(sum))),
            (Function::Read, _, Some(Datum::Nil)) => reads.push((entry, 0)),
            (Function::Read, _, None) | (Function::ReadReplica, ..) => {}
            _ => return Err(unsupported(ledger, entry)),
        }
    }
    let mut acked: Vec<_> = begun.iter().copied().filter(|it| it.0.is_ok()).collect();
    acked.sort_by_key(|it| it.0.completed);
    let (possible, certain) = (prefix_sums(&begun), prefix_sums(&acked));
    let initial = i128::from(ledger.initial(entries[0].key).number().unwrap_or(0));
    for &(read, sum) in &reads {
        let due = acked.partition_point(|it| it.0.precedes(read));
        let [down, up] = certain[due];
        let possible = possible[begun.partition_point(|it| it.0.invoked < read.completed)];
        let (name, side, bound) = match [initial + up + possible[0], initial + down + possible[1]] {
            [lowest, _] if sum < lowest => ("counter below its adds", "least", lowest),
            [_, highest] if sum > highest => ("counter above its adds", "most", highest),
            _ => continue,
        };
        let mut shown = vec![read];
        shown.extend(acked[..due].last().map(|it| it.0));
        report.add(name, &shown, &|it| {
            format!(
                "Then {} began after {}{}, for a total of {}. With concurrent and indeterminate adds, the \
                 counter was at {side} {bound}. However the read returned {sum}",
                it[0],
                count(due, "acknowledged add"),
                it.get(1).map(|last| format!(" ending with {last}")).unwrap_or_default(),
                initial + down + up,
            )
        });
    }
    if reads.is_empty() && !acked.is_empty() { Err("it was never read".into()) } else { Ok(()) }
}
