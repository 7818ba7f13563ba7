//! Selects the fewest operations that show why a key has no valid order.
//!
//! The sweep stops at an operation that is the *last* to end in every proof that the history up to
//! there contains. The proof also needs the operations that its value depends on: the write and,
//! for a compare-and-set, whatever it found. If two chains come before each other, the proof needs
//! four operations, each known by the stop:
//!
//! ```text
//! older chain    a.ended ---before---> b.begun    newer chain
//!                observer <---before--- b.ended
//! ```
//!
//! Some of these can be the same operation, or already be part of the proof as a write that another
//! depends on. So for each value the module compares the update, the first read to end and the last
//! read to begin, and takes the cheapest proof; among equals, the one whose newer value was shown
//! first.

use super::acts::{Act, Moment, NONE};
use super::sweep::{Chain, Fault, Stop, Sweep};
use crate::ledger::{Entry, Ledger};

/// The roles of the operations in a proof. Numbers are those of acts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Plot {
    /// No operation wrote what `finder` found.
    Unwritten { finder: u32 },
    /// `finder` depends on `writer`, but had ended before `writer` began.
    Future { finder: u32, writer: u32 },
    /// These compare-and-sets found each other's values.
    Cycle,
    /// Both compare-and-sets found the value that `source` wrote; `None` stands for the initial
    /// value.
    Swapped { source: Option<u32>, first: u32, second: u32 },
    /// `ended` shows a value that had replaced the one `reader` found.
    Replaced { older: Option<u32>, ended: u32, reader: u32 },
    /// Two chains come before each other, as drawn above. `a_ended` is `None` if the older chain is
    /// the initial state.
    Torn { older: Option<u32>, a_ended: Option<u32>, begun: u32, ended: u32, observer: u32 },
}

/// The acts of a proof, ascending, and their roles.
pub(super) struct Witness {
    pub(super) acts: Vec<u32>,
    pub(super) plot: Plot,
}

/// A key at the point where the sweep stopped.
pub(super) struct Scene<'s> {
    pub(super) ledger: &'s Ledger,
    pub(super) entries: &'s [u32],
    pub(super) sweep: &'s Sweep,
    pub(super) stop: Stop,
}

/// For each value, the reads that had ended by the stop: the first to end and the last to begin.
struct Reads {
    ended_first: Vec<u32>,
    begun_last: Vec<u32>,
}

/// A proof that two chains come before each other, with the number of operations it adds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Proof {
    cost: u32,
    shown: Moment,
    a_ended: Option<u32>,
    begun: u32,
    ended: u32,
}

impl Scene<'_> {
    /// Returns the fewest acts that show the violation.
    pub(super) fn witness(&self) -> Witness {
        let act = self.stop.act;
        let path = self.path(self.act(act).value);
        let mut acts = self.grounded(act);
        let plot = match self.stop.fault {
            Fault::Unwritten(finder) => {
                acts = self.evidence(finder, act);
                Plot::Unwritten { finder }
            }
            Fault::Future(writer) => Plot::Future { finder: act, writer },
            Fault::Cycle(_) => Plot::Cycle,
            Fault::Swapped(second) => {
                let from = self.act(second).from().unwrap_or(NONE);
                let rival = self.sweep.values[from as usize].next;
                let [source, first] = [from, rival].map(|value| self.sweep.acts.writer(value));
                let first = first.unwrap_or(second);
                let known = self.sweep.values[rival as usize].known;
                acts = self.evidence(second, act);
                acts.extend(self.evidence(first, self.act_ended_at(known).unwrap_or(first)));
                Plot::Swapped { source, first, second }
            }
            Fault::Replaced(next) => self.replaced(next, &mut acts),
            Fault::Torn(other) => self.torn(other, &path, &mut acts),
        };
        self.tell_from_beginning(&mut acts);
        acts.sort_unstable();
        acts.dedup();
        Witness { acts, plot }
    }

    pub(super) fn act(&self, act: u32) -> Act {
        self.sweep.acts.all[act as usize]
    }

    pub(super) fn entry(&self, act: u32) -> &Entry {
        self.ledger.entry(self.entries[act as usize])
    }

    /// Returns when `act` ended, if that was before the stop.
    fn end(&self, act: u32) -> Option<Moment> {
        let end = self.entry(act).returned()? + 1;
        (end <= self.stop.at).then_some(end)
    }

    fn ended_before(&self, act: u32, moment: Moment) -> bool {
        self.end(act).is_some_and(|end| end < moment)
    }

    /// Returns the updates that `value` depends on, beginning with its own, up to the head of its
    /// chain, to an update that began after the stop, or once around a cycle.
    pub(super) fn path(&self, value: u32) -> Vec<u32> {
        let (mut path, mut value) = (Vec::new(), value);
        while let Some(writer) = self.sweep.acts.writer(value) {
            path.push(writer);
            let is_round = matches!(self.stop.fault, Fault::Cycle(last) if last == writer);
            match self.act(writer).from() {
                Some(from) if self.act(writer).start <= self.stop.at && !is_round => value = from,
                _ => break,
            }
        }
        path
    }

    fn act_ended_at(&self, moment: Moment) -> Option<u32> {
        let ends = &self.sweep.acts.ends;
        let at = ends.partition_point(|end| *end < u64::from(moment) << 32);
        ends.get(at).map(|end| *end as u32)
    }

    fn act_begun_at(&self, moment: Moment) -> u32 {
        self.sweep.acts.all.partition_point(|act| act.start < moment) as u32
    }

    /// Returns the acts that show that `update` happened, with their dependencies: the update
    /// itself if it was ever acknowledged, otherwise `shown`, which depends on it.
    fn evidence(&self, update: u32, shown: u32) -> Vec<u32> {
        self.grounded(if self.entry(update).is_ok() { update } else { shown })
    }

    /// Returns `act` and all that it depends on.
    fn grounded(&self, act: u32) -> Vec<u32> {
        let mut acts = self.path(self.act(act).value);
        if !acts.contains(&act) {
            acts.push(act);
        }
        acts
    }

    fn replaced(&self, next: u32, acts: &mut Vec<u32>) -> Plot {
        let reader = self.stop.act;
        let Act { start, value, .. } = self.act(reader);
        let reads = self.reads();
        let mut ended = self.act_ended_at(self.sweep.values[next as usize].known);
        let mut later = next;
        while later != NONE {
            let of_value =
                [self.sweep.acts.writers[later as usize], reads.ended_first[later as usize]];
            let shows = |act: &u32| *act != NONE && self.ended_before(*act, start);
            if let Some(found) = of_value.into_iter().find(shows) {
                ended = Some(found);
                break;
            }
            later = self.sweep.values[later as usize].next;
        }
        let ended = ended.expect("a known value has an operation that ended");
        acts.extend(self.grounded(ended));
        Plot::Replaced { older: self.sweep.acts.writer(value), ended, reader }
    }

    fn reads(&self) -> Reads {
        let none = vec![NONE; self.sweep.values.len()];
        let mut reads = Reads { ended_first: none.clone(), begun_last: none };
        for (act, value) in self.known_reads() {
            let first = &mut reads.ended_first[value];
            if *first == NONE {
                *first = act;
            }
            let last = &mut reads.begun_last[value];
            if *last == NONE || self.act(*last).start < self.act(act).start {
                *last = act;
            }
        }
        reads
    }

    /// Returns every read that had ended by the stop, with its value, sorted by end.
    fn known_reads(&self) -> impl Iterator<Item = (u32, usize)> {
        let ends = &self.sweep.acts.ends;
        let by = ends.partition_point(|end| (*end >> 32) as Moment <= self.stop.at);
        let acts = ends[..by].iter().map(|end| *end as u32);
        let reads = acts.filter(|act| self.act(*act).is_read() && self.act(*act).value != NONE);
        reads.map(|act| (act, self.act(act).value as usize))
    }

    fn torn(&self, other: u32, path: &[u32], acts: &mut Vec<u32>) -> Plot {
        let last = self.stop.act;
        let latest = path.iter().copied().max_by_key(|act| self.act(*act).start);
        let swaps = path.first().copied().into_iter().chain(latest);
        let mut observers: Vec<u32> =
            swaps.filter(|act| self.act(*act).from().is_some()).chain([last]).collect();
        observers.dedup();
        let (reads, places) = (self.reads(), self.sweep.places());
        let proofs = observers.into_iter().filter_map(|observer| {
            let evidence = self.evidence(observer, last);
            let proof = self.proof(path, self.act(observer).start, &reads, &places)?;
            Some((evidence.len() as u32 + proof.cost, proof, observer, evidence))
        });
        let (_, proof, observer, evidence) =
            proofs.min().unwrap_or_else(|| (0, self.last_resort(other, path), last, acts.clone()));
        *acts = evidence;
        acts.extend(proof.a_ended.into_iter().flat_map(|act| self.grounded(act)));
        acts.extend(self.grounded(proof.begun));
        acts.extend(self.grounded(proof.ended));
        self.told(&proof, observer)
    }

    /// Chooses the perspective of a proof. It can be told from either chain; the clearer version
    /// ends with the operation that began last.
    fn told(&self, proof: &Proof, observer: u32) -> Plot {
        let (a_ended, observer, begun, ended) = match proof.a_ended {
            Some(a_ended) if self.act(proof.begun).start > self.act(observer).start => {
                (Some(proof.ended), proof.begun, observer, a_ended)
            }
            a_ended => (a_ended, observer, proof.begun, proof.ended),
        };
        let found = self.act(observer).from().unwrap_or(self.act(observer).value);
        let older = self.sweep.acts.writer(found);
        Plot::Torn { older, a_ended, begun, ended, observer }
    }

    /// Returns the chain that `path` belongs to, as far as it is known.
    fn chain_of(&self, path: &[u32]) -> u32 {
        let bottom = self.act(self.stop.act).value;
        let writers = path.iter().map(|act| self.act(*act));
        let values = std::iter::once(bottom).chain(writers.filter_map(|act| act.from()));
        let chains = values.map(|value| self.sweep.values[value as usize].chain);
        let chains: Vec<u32> = chains.collect();
        let known = |chain: &u32| (*chain as usize) < self.sweep.chains.len();
        chains.into_iter().find(known).expect("a chain that comes before another is known")
    }

    /// Returns the cheapest proof that uses a single value of another chain.
    fn proof(&self, path: &[u32], before: Moment, reads: &Reads, places: &[u32]) -> Option<Proof> {
        let chain = self.chain_of(path);
        let cheapest = |a_ended: Option<u32>, extra: u32| {
            let after = a_ended.map_or(Some(0), |act| self.end(act))?;
            let mut found = self.between(chain, after, before, reads, places)?;
            found.cost += extra;
            Some(Proof { a_ended, ..found })
        };
        let first = |acts: &mut dyn Iterator<Item = u32>| {
            acts.filter_map(|act| Some((self.end(act)?, act))).min().map(|(_, act)| act)
        };
        let own = first(&mut path.iter().copied());
        let values = path.iter().map(|act| self.act(*act).value);
        let of_values = values.map(|value| reads.ended_first[value as usize]);
        let read = first(&mut of_values.filter(|act| *act != NONE));
        let found = if chain == 0 {
            vec![cheapest(None, 0)]
        } else {
            let own = own.and_then(|act| cheapest(Some(act), 0));
            vec![own, read.and_then(|act| cheapest(Some(act), 1))]
        };
        found.into_iter().flatten().min()
    }

    /// Returns a proof that uses several values of the other chain: its first operation to end and
    /// its last to begin.
    fn last_resort(&self, other: u32, path: &[u32]) -> Proof {
        let chain = self.chain_of(path);
        let theirs = self.sweep.chains[other as usize];
        let begun = self.act_begun_at(theirs.wanted);
        let ended = self.act_ended_at(theirs.settled).unwrap_or(begun);
        let settled = self.sweep.chains[chain as usize].settled;
        let a_ended = self.act_ended_at(settled).filter(|_| chain != 0);
        Proof { cost: 0, shown: theirs.settled, a_ended, begun, ended }
    }

    /// Returns the cheapest proof with two operations on one value of another chain (or one
    /// operation in both roles), of which one began after `after` and one ended before `before`.
    fn between(
        &self,
        chain: u32,
        after: Moment,
        before: Moment,
        reads: &Reads,
        places: &[u32],
    ) -> Option<Proof> {
        let begun = |act: u32| act != NONE && self.act(act).start > after;
        let ended = |act: u32| act != NONE && self.ended_before(act, before);
        let is_other = |value: usize| {
            let own = self.sweep.values[value].chain;
            let zone = self.sweep.chains.get(own as usize);
            let may_be = |zone: &Chain| after < zone.wanted && zone.settled < before;
            own != chain && own != 0 && zone.is_some_and(may_be)
        };
        let proof = |value: usize, begun: u32, ended: u32| {
            let writer = self.sweep.acts.writers[value];
            let reads = u32::from(begun != writer) + u32::from(ended != writer && ended != begun);
            let (cost, shown) = (places[value] + 1 + reads, self.end(ended)?);
            Some(Proof { cost, shown, a_ended: None, begun, ended })
        };
        let of_value = |value: usize| {
            let writer = self.sweep.acts.writers[value];
            let (first, last) = (reads.ended_first[value], reads.begun_last[value]);
            let pairs = [(writer, writer), (writer, first), (last, writer), (last, first)];
            let fits = pairs.into_iter().filter(|pair| begun(pair.0) && ended(pair.1));
            fits.filter_map(|pair| proof(value, pair.0, pair.1)).min()
        };
        let values = (1..self.sweep.values.len()).filter(|value| is_other(*value));
        let single = self.known_reads().filter(|(_, value)| is_other(*value));
        let single = single.filter(|(act, _)| begun(*act) && ended(*act));
        values.filter_map(of_value).chain(single.filter_map(|(a, value)| proof(value, a, a))).min()
    }

    /// A read of nil is assigned to the delete only if another operation had ended before the read
    /// began. Adds such an operation if the proof has none yet.
    fn tell_from_beginning(&self, acts: &mut Vec<u32>) {
        let is_nil = |act: u32| {
            let found = self.act(act);
            found.is_read() && (found.value == 0 || Some(found.value) == self.sweep.acts.erased)
        };
        let late = |act: u32| {
            is_nil(act)
                && self.act(act).value != 0
                && !acts
                    .iter()
                    .any(|other| !is_nil(*other) && self.ended_before(*other, self.act(act).start))
        };
        if !acts.iter().any(|act| late(*act)) {
            return;
        }
        let ends = self.sweep.acts.ends.iter().map(|end| *end as u32);
        if let Some(first) = ends.into_iter().find(|act| !is_nil(*act)) {
            acts.extend(self.grounded(first));
        }
    }
}
