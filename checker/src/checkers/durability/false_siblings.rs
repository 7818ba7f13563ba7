//! Checks that siblings are concurrent: no value stands beside one that replaced it.
//!
//! A client that writes returns the context of what it had read, and its write replaces exactly
//! that. So no replica and no quorum may hold a value beside another one whose writer had read it,
//! whatever the timing. Values that are returned together must be pairwise concurrent; their number
//! does not matter. Server-side version vectors break this (two clients share a server, and one has
//! an old context), and so does a store that loses contexts. Siblings then accumulate, which is
//! called *sibling explosion*.
//!
//! A value `v` that is shown beside `u` is reported if each was written only once by then and the
//! writer of `u` had read `v`. Chains of writers are not followed. If a writer in between had read
//! `v`, there are two cases: the read by the writer of `u` showed `v`, and this rule finds it
//! there; or it showed that `v` was gone, and `v` is a resurrection here.
//!
//! Reads that are close in time show mostly the same values. So 64 of them are checked together,
//! and what a writer had read is looked at once for all of them.
//!
//! Source: Preguiça et al., "Dotted Version Vectors", 2012, §3 (false concurrency); Riak's name for
//! it (sibling explosion).

use hashbrown::HashMap;

use crate::AnomalyKind;
use crate::algorithms::durability::{Act, Copies, Key, Origins, Usage};
use crate::finding::{Anomaly, Checker, Finding};
use crate::histories::prose::{LabelledOperations, count, shorten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::Datum;
use crate::verdict::tally::{KeyResult, Tally};

/// Checks that siblings are pairwise concurrent.
pub struct FalseSiblings {
    keyspace: Keyspace,
}

impl FalseSiblings {
    /// Checks the keys of `keyspace` whose reads return several values.
    pub fn new(keyspace: impl Into<Keyspace>) -> FalseSiblings {
        FalseSiblings { keyspace: keyspace.into() }
    }
}

/// A value that is shown beside one that replaced it.
#[derive(Clone, Copy)]
struct Pair<'h> {
    replaced: Act<'h>,
    by: Act<'h>,
    read: Act<'h>,
}

/// The largest number of values shown together, the number of reads, and how many of these showed
/// a false sibling.
#[derive(Default)]
struct Sum {
    most: usize,
    shows: usize,
    broken: usize,
}

impl Checker for FalseSiblings {
    fn name(&self) -> &'static str {
        "false-siblings"
    }

    fn check(&self, history: &History) -> Finding {
        let mut sum = Sum::default();
        let mut judged = Vec::new();
        for key in Key::all(history, &self.keyspace) {
            if Usage::of(&key) == Usage::Siblings {
                judged.push((key.name().to_owned(), key.len(), judge(&key, &mut sum)));
            }
        }
        let mut finding =
            Tally::of(judged).finding(self.name(), &self.keyspace, "with only concurrent siblings");
        if sum.shows > 0 {
            finding.summary = format!(
                "{}; at most {} at once, {} of {} with one that had been replaced",
                finding.summary,
                count(sum.most, "sibling"),
                sum.broken,
                count(sum.shows, "read"),
            );
        }
        finding
    }
}

fn judge(key: &Key<'_>, sum: &mut Sum) -> KeyResult {
    if let Some(why) = Usage::Siblings.unknown(key) {
        return KeyResult::Open(why);
    }
    let origins = Origins::of(key);
    let sights: Vec<Act<'_>> =
        key.acts().filter(Act::is_sight).chain(Copies::of(key).held).collect();
    let mut broken = Vec::new();
    for reads in sights.chunks(u64::BITS as usize) {
        let bits = replaced_beside(reads, &origins).iter().fold(0, |all, (bits, ..)| all | bits);
        broken
            .extend((0..).zip(reads).filter(|(at, _)| bits >> at & 1 == 1).map(|(_, read)| *read));
    }
    sum.shows += sights.len();
    sum.most = sights.iter().map(|read| read.shown().len()).fold(sum.most, usize::max);
    sum.broken += broken.len();
    let Some(read) = broken.into_iter().min_by_key(Act::end) else { return KeyResult::Kept };
    let (_, replaced, by) = replaced_beside(&[read], &origins)[0];
    KeyResult::Broken(vec![explain(&Pair { replaced, by, read })])
}

/// Returns the writes that some of up to 64 `reads` show beside one whose writer had read them: a
/// bit for each such read, the replaced write, and the replacing one. Leaves out pairs that add no
/// read.
fn replaced_beside<'h>(
    reads: &[Act<'h>],
    origins: &Origins<'_, 'h>,
) -> Vec<(u64, Act<'h>, Act<'h>)> {
    let mut shown = HashMap::<Datum, (u64, Act<'h>)>::new();
    let mut values = Vec::new();
    for (at, read) in reads.iter().enumerate().filter(|(_, read)| read.shown().len() > 1) {
        for value in read.shown() {
            let only_writer = origins
                .able(*value, read.end())
                .and_then(|able| (able.count == 1).then_some(able.last));
            let Some(write) = only_writer else { continue };
            let (bits, _) = shown.entry(*value).or_insert((0, write));
            values.extend((*bits == 0).then_some(*value));
            *bits |= 1 << at;
        }
    }
    let (mut pairs, mut known) = (Vec::new(), 0);
    for (by_bits, by) in values.iter().map(|value| shown[value]) {
        let had_read = by.replaced().unwrap_or_default().iter();
        for (bits, replaced) in had_read.filter_map(|value| shown.get(value)) {
            let together = bits & by_bits;
            if together & !known != 0 && replaced.number != by.number {
                known |= together;
                pairs.push((together, *replaced, by));
            }
        }
    }
    pairs
}

fn explain(pair: &Pair<'_>) -> Anomaly {
    let [write, by, read] = [pair.replaced, pair.by, pair.read].map(|act| act.operation());
    let cast = LabelledOperations::new([&write, &by, &read]);
    let (value, newer) = (shorten(&write.argument), shorten(&by.argument));
    Anomaly::new(
        AnomalyKind::FalseSibling,
        read.key.clone(),
        cast.witness(),
        format!(
            "{} Then {newer} replaced {value}, because {} had read {value}, which only {} wrote, \
             and the context of {newer} covers what its writer had read. However {} shows {value} \
             beside {newer}: a contradiction.",
            cast.introduction(),
            cast.label(&by),
            cast.label(&write),
            cast.label(&read),
        ),
    )
}
