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
//! Source: Preguiça et al., "Dotted Version Vectors", 2012, §3 (false concurrency); Riak's name for
//! it (sibling explosion).

use hashbrown::HashSet;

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
    let sights = key.acts().filter(Act::is_sight).chain(Copies::of(key).held);
    let mut first: Option<Pair<'_>> = None;
    for read in sights {
        sum.shows += 1;
        sum.most = sum.most.max(read.shown().len());
        let Some(pair) = replaced_beside(read, &origins) else { continue };
        sum.broken += 1;
        if first.is_none_or(|first| read.end() < first.read.end()) {
            first = Some(pair);
        }
    }
    first.map_or(KeyResult::Kept, |pair| KeyResult::Broken(vec![explain(&pair)]))
}

/// Returns the first value in `read` that is shown beside one whose writer had read it.
fn replaced_beside<'h>(read: Act<'h>, origins: &Origins<'_, 'h>) -> Option<Pair<'h>> {
    let shown = read.shown();
    if shown.len() < 2 {
        return None;
    }
    let only_writer = |value: Datum| {
        let able = origins.able(value, read.end())?;
        (able.count == 1).then_some(able.last)
    };
    let together: HashSet<Datum> = shown.iter().copied().collect();
    let writers = shown.iter().filter_map(|value| only_writer(*value));
    writers.into_iter().find_map(|by| {
        let had_read = by.replaced().unwrap_or_default().iter();
        let beside = had_read.filter(|value| together.contains(*value));
        let mut replaced = beside.filter_map(|value| only_writer(*value));
        let replaced = replaced.find(|replaced| replaced.number != by.number)?;
        Some(Pair { replaced, by, read })
    })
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
