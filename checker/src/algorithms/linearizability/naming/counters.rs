//! Names the anomalies of counters: a read below or above every sum that was possible by then.
//!
//! If no amount was negative, a few of the adds before a read prove that it is too low: the largest
//! ones, until their sum exceeds what the read returned. Such a counter also never falls, so an earlier
//! read proves the same where indeterminate adds leave the sum of the acknowledged ones far behind.

use hashbrown::HashSet;

use crate::AnomalyKind;
use crate::algorithms::linearizability::explanation::{Explained, Witness};
use crate::finding::Anomaly;
use crate::ledger::{Entry, Ledger};
use crate::model::{Counter, counter};
use crate::search::Interval;

/// Up to this many operations, a fall is left to the search, whose counterexample also shows the adds.
const SHORT_HISTORY: usize = 48;

type Member = (crate::Operation, Interval<counter::Call>);

impl Explained for Counter {
    const WEAKER_PROPERTIES: Option<&'static str> = Some("counter");

    /// Returns the first read to end whose result no sum of adds explains, independent of other
    /// reads. If a long history has none, returns the first that is lower than an earlier read.
    fn find_without_search(
        &self,
        ledger: &Ledger,
        all: &[Interval<counter::Call>],
    ) -> Option<Anomaly> {
        let bounds = Bounds::of(all);
        let is_beyond = |interval: &&Interval<counter::Call>| match interval.call {
            counter::Call::Read(sum) => !bounds.at(interval).contains(&sum),
            counter::Call::Add(_) => false,
        };
        let certain = all.iter().filter(|interval| interval.is_certain());
        let Some(read) = certain.filter(is_beyond).min_by_key(|interval| interval.returned) else {
            return (all.len() > SHORT_HISTORY).then(|| first_fall(ledger, all))?;
        };
        let is_told = |one: &&Interval<counter::Call>| {
            one.entry == read.entry
                || matches!(one.call, counter::Call::Add(_)) && one.invoked < read.returned
        };
        let member = |one: &Interval<counter::Call>| (ledger.operation(one.entry), one.clone());
        self.named(&Witness { ledger, members: all.iter().filter(is_told).map(member).collect() })
    }

    fn named(&self, witness: &Witness<'_, counter::Call>) -> Option<Anomaly> {
        let reads = witness.members.iter().filter_map(|(read, interval)| match interval.call {
            counter::Call::Read(sum) => Some((read, interval, sum)),
            counter::Call::Add(_) => None,
        });
        let [(read, interval, sum)] = reads.collect::<Vec<_>>()[..] else { return None };
        let (least, most) = bounds(&witness.members, interval);
        let initial = i128::from(self.initial);
        let (kind, bound) = if sum < least {
            if let Some(fewer) = fewest_below(witness, interval, sum) {
                return self.named(&fewer);
            }
            (AnomalyKind::CounterBelowItsAdds, format!("at least {}", least + initial))
        } else if sum > most {
            (AnomalyKind::CounterAboveItsAdds, format!("at most {}", most + initial))
        } else {
            return None;
        };
        // If the result lies beyond the sum of all adds, the read alone proves the violation.
        let members = if sum > most.max(0) || sum < least.min(0) {
            vec![(read.clone(), interval.clone())]
        } else {
            witness.members.clone()
        };
        let witness = Witness { ledger: witness.ledger, members };
        let cast = witness.cast();
        let sentence = format!(
            "Then {} must return {bound}, by what was added before it and may have been added \
             during it. However it returned {}: a contradiction.",
            cast.label(read),
            sum + initial,
        );
        Some(witness.anomaly(kind, &sentence))
    }
}

/// Returns the first read to end that is lower than one which preceded it, unless an amount is negative.
fn first_fall(ledger: &Ledger, all: &[Interval<counter::Call>]) -> Option<Anomaly> {
    let mut reads = Vec::new();
    for interval in all {
        match interval.call {
            counter::Call::Add(..0) => return None,
            counter::Call::Read(sum) if interval.is_certain() => reads.push((interval, sum)),
            _ => {}
        }
    }
    reads.sort_by_key(|(read, _)| read.returned);
    let mut records = reads.clone();
    records.dedup_by(|(_, later), (_, highest)| later <= highest);
    let pair = reads.into_iter().find_map(|(read, sum)| {
        let earlier = records.partition_point(|(it, _)| it.returned < read.invoked);
        let (record, highest) = *records[..earlier].last()?;
        (sum < highest).then_some([record, read])
    })?;
    let members = pair.map(|read| (ledger.operation(read.entry), read.clone()));
    let witness = Witness { ledger, members: members.into() };
    let (cast, earlier, later) = (witness.cast(), &witness.members[0].0, &witness.members[1].0);
    let sentence = format!(
        "Then {first} comes before {second}, because {}, and no add is negative. However {second} \
         returned less: a contradiction.",
        cast.before(earlier, later),
        first = cast.label(earlier),
        second = cast.label(later),
    );
    Some(witness.anomaly(AnomalyKind::NewOldInversion, &sentence))
}

/// The smallest and the largest sum that a read can return, from prefix sums over the adds.
struct Bounds {
    /// For each add, by line of invocation: the sums of all negative and of all positive amounts up
    /// to this one.
    begun: Vec<(u32, i128, i128)>,
    /// For each add, by the line on which it had taken effect: the sums of negative and of positive
    /// amounts that certainly count.
    ended: Vec<(u32, i128, i128)>,
}

impl Bounds {
    fn of(all: &[Interval<counter::Call>]) -> Bounds {
        let amounts = all.iter().filter_map(|interval| match interval.call {
            counter::Call::Add(amount) => Some((interval, i128::from(amount))),
            counter::Call::Read(_) => None,
        });
        let summed = |mut adds: Vec<(u32, i128)>| -> Vec<(u32, i128, i128)> {
            adds.sort_unstable();
            let (mut least, mut most) = (0, 0);
            let sums = adds.into_iter().map(|(line, amount)| {
                (least, most) = (least + amount.min(0), most + amount.max(0));
                (line, least, most)
            });
            sums.collect()
        };
        let begun = summed(amounts.clone().map(|(add, amount)| (add.invoked, amount)).collect());
        let ended = amounts.filter(|(add, _)| add.returned != Entry::NEVER);
        let ended = summed(ended.map(|(add, amount)| (add.returned, amount)).collect());
        Bounds { begun, ended }
    }

    fn at(&self, read: &Interval<counter::Call>) -> std::ops::RangeInclusive<i128> {
        let before = |sums: &[(u32, i128, i128)], line: u32| {
            let at = sums.partition_point(|(own, ..)| *own < line);
            at.checked_sub(1).map_or((0, 0), |at| (sums[at].1, sums[at].2))
        };
        let (taken, added) = before(&self.ended, read.invoked);
        let (least, most) = before(&self.begun, read.returned);
        // Adds that certainly happened count in both limits. Those that may have happened count
        // only in the limit that they widen.
        least + added..=most + taken
    }
}

/// Returns the smallest and the largest sum that `read` can return.
fn bounds(members: &[Member], read: &Interval<counter::Call>) -> (i128, i128) {
    let (mut least, mut most) = (0, 0);
    for (_, add) in members {
        let counter::Call::Add(amount) = add.call else { continue };
        let amount = i128::from(amount);
        if add.returned < read.invoked {
            (least, most) = (least + amount, most + amount);
        } else if add.invoked < read.returned {
            (least, most) = (least + amount.min(0), most + amount.max(0));
        }
    }
    (least, most)
}

/// Returns the read with the fewest adds whose sum exceeds `sum`, or `None` if all are needed or an
/// amount was negative.
fn fewest_below<'l>(
    witness: &Witness<'l, counter::Call>,
    read: &Interval<counter::Call>,
    sum: i128,
) -> Option<Witness<'l, counter::Call>> {
    let amount = |(_, add): &&Member| match add.call {
        counter::Call::Add(amount) => amount,
        counter::Call::Read(_) => 0,
    };
    if witness.members.iter().any(|member| amount(&member) < 0) {
        return None;
    }
    let mut adds: Vec<&Member> =
        witness.members.iter().filter(|(_, add)| add.returned < read.invoked).collect();
    adds.sort_by_key(|member| std::cmp::Reverse(amount(member)));
    let mut total = 0;
    let needed = adds.iter().take_while(|member| {
        let more = total <= sum;
        total += i128::from(amount(member));
        more
    });
    let lines: HashSet<u32> = needed.map(|(_, add)| add.invoked).chain([read.invoked]).collect();
    let is_needed = |(_, interval): &&Member| lines.contains(&interval.invoked);
    let members: Vec<Member> = witness.members.iter().filter(is_needed).cloned().collect();
    let fewer = members.len() < witness.members.len();
    fewer.then_some(Witness { ledger: witness.ledger, members })
}
