//! Proves that a few transactions have no execution, by a forbidden cycle for each order of their writes.
//!
//! The search has decided that already. This repeats it on the explicit graph of the counterexample,
//! with transitive `ww` and `rw` edges, to get few cases with short cycles.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::effort::Effort;
use super::graph::{Edge, Link};
use super::table::{Access, Table, Txn};
use super::versions::{Basis, Versions};
use crate::finding::DependencyKind::{Process, ReadWrite, RealTime, WriteRead, WriteWrite};
use crate::ledger::Datum;
use crate::level::{ClientOrder, Isolation, Level};

/// The most transactions of a proof, and the most edges that are visited for it.
const TRANSACTIONS_MOST: u32 = 100;
const WORK_MOST: usize = 20_000_000;

/// Two transactions, of which the first commits first.
pub(super) type Pair = (Txn, Txn);

/// Why one version of a key is older than another.
#[derive(Clone, Debug)]
pub(super) enum OrderReason {
    Known(Basis),
    /// Their writers have this dependency.
    Implied(Box<Fact>),
    Assumed(Pair),
}

/// An edge with its reason.
#[derive(Clone, Debug)]
pub(super) struct Fact {
    pub(super) link: Link,
    /// The index of the key; `None` for the order of clients.
    pub(super) key: Option<usize>,
    /// The read of a `wr` or `rw` edge.
    pub(super) read: Option<Access>,
    /// The value of the older version, and for `ww` and `rw` that of the newer one.
    pub(super) values: [Datum; 2],
    pub(super) ground: Option<OrderReason>,
}

impl Fact {
    fn ends(&self) -> Pair {
        (self.link.edge.from, self.link.to)
    }
}

/// Returns the commit orders that `cycle` assumes.
pub(super) fn assumptions(cycle: &[Fact]) -> BTreeSet<Pair> {
    let assumed = |fact: &Fact| {
        if let Some(OrderReason::Assumed(pair)) = fact.ground { Some(pair) } else { None }
    };
    cycle.iter().filter_map(assumed).collect()
}

/// Returns cycles that `level` forbids, such that every commit order meets the assumptions of one.
/// `None` if that takes too long.
pub(super) fn cases(table: &Table<'_>, level: Level, effort: Effort<'_>) -> Option<Vec<Vec<Fact>>> {
    if table.len() > TRANSACTIONS_MOST {
        return None;
    }
    let max_work = effort.limit(WORK_MOST);
    let mut prover = Prover {
        isolation: level.isolation,
        facts: Vec::new(),
        open: BTreeMap::new(),
        work: 0,
        max_work,
    };
    let keys: Vec<Versions> =
        table.keys.iter().map(|key| Versions::infer(table, key, false)).collect();
    for (key, versions) in keys.iter().enumerate() {
        prover.add_reads(key, versions, table.keys[key].is_list);
    }
    let acknowledged = (0..table.len()).filter(|txn| table.entry(*txn).is_ok());
    let committed: BTreeSet<Txn> =
        acknowledged.chain(prover.facts.iter().map(|it| it.ends().0)).collect();
    for (from, to) in committed.iter().flat_map(|from| committed.iter().map(|to| (*from, *to))) {
        if let Some(order) = table.client_order(from, to).filter(|order| *order <= level.order) {
            let kind = if order == ClientOrder::Process { Process } else { RealTime };
            let link = Link { to, edge: Edge::new(from, kind, order) };
            prover.facts.push(Fact {
                link,
                key: None,
                read: None,
                values: [Datum::Nil; 2],
                ground: None,
            });
        }
    }
    for (key, versions) in keys.iter().enumerate() {
        prover.add_versions(key, versions, table.keys[key].is_list, &committed)?;
    }
    prover.add_implied();
    let cases = prover.split(0);
    effort.spend(prover.work);
    cases
}

struct Prover {
    isolation: Isolation,
    facts: Vec<Fact>,
    /// For writers of one key in an unknown order, the edges that follow from each order.
    open: BTreeMap<Pair, Vec<Fact>>,
    work: usize,
    max_work: usize,
}

impl Prover {
    fn add_reads(&mut self, key: usize, versions: &Versions, is_list: bool) {
        for &(read, index) in &versions.reads {
            for version in &versions.all[if is_list { 0 } else { index }..=index] {
                let Some(writer) = version.writer else { continue };
                let link =
                    Link { to: read.txn, edge: Edge::new(writer, WriteRead, ClientOrder::Any) };
                self.facts.push(Fact {
                    link,
                    key: Some(key),
                    read: Some(read),
                    values: [version.value; 2],
                    ground: None,
                });
            }
        }
    }

    /// Adds the `ww` and `rw` edges of each pair of versions of a key.
    fn add_versions(
        &mut self,
        key: usize,
        versions: &Versions,
        is_list: bool,
        committed: &BTreeSet<Txn>,
    ) -> Option<()> {
        let mut numbers = BTreeMap::new();
        for succession in &versions.successions {
            if let Basis::Given(low, high) = succession.basis {
                numbers.extend([(succession.earlier, low), (succession.later, high)]);
            }
        }
        let basis = |older: usize, newer: usize| match (numbers.get(&older), numbers.get(&newer)) {
            _ if is_list => {
                (older < newer && !versions.unordered.contains(&older)).then_some(Basis::List)
            }
            (Some(low), Some(high)) if low < high => Some(Basis::Given(*low, *high)),
            _ => (older == 0).then_some(Basis::Initial),
        };
        let all = || {
            versions
                .all
                .iter()
                .enumerate()
                .filter(|(_, it)| it.writer.is_none_or(|it| committed.contains(&it)))
        };
        for ((older, old), (newer, new)) in all().flat_map(|old| all().map(move |new| (old, new))) {
            self.spend(100)?;
            let Some(to) = new.writer.filter(|_| old.writer != new.writer) else { continue };
            let (ground, facts) = match (basis(older, newer), old.writer) {
                (Some(basis), _) => (OrderReason::Known(basis), &mut self.facts),
                (None, Some(from)) if basis(newer, older).is_none() => {
                    (OrderReason::Assumed((from, to)), self.open.entry((from, to)).or_default())
                }
                (None, _) => continue,
            };
            let reads =
                versions.reads.iter().filter(|(read, index)| *index == older && read.txn != to);
            let readers = reads.map(|(read, _)| (read.txn, ReadWrite, Some(*read)));
            for (from, kind, read) in readers.chain(old.writer.map(|from| (from, WriteWrite, None)))
            {
                let link = Link { to, edge: Edge::new(from, kind, ClientOrder::Any) };
                facts.push(Fact {
                    link,
                    key: Some(key),
                    read,
                    values: [old.value, new.value],
                    ground: Some(ground.clone()),
                });
            }
        }
        Some(())
    }

    /// Settles the order of writers of which one depends on the other.
    fn add_implied(&mut self) {
        for cause in self.facts.clone().into_iter().filter(|it| it.link.edge.kind != ReadWrite) {
            let (first, second) = cause.ends();
            self.open.remove(&(second, first));
            for mut fact in self.open.remove(&(first, second)).unwrap_or_default() {
                fact.link.edge.order = cause.link.edge.order;
                self.facts.push(Fact {
                    ground: Some(OrderReason::Implied(Box::new(cause.clone()))),
                    ..fact
                });
            }
        }
    }

    fn spend(&mut self, work: usize) -> Option<()> {
        self.work += work;
        (self.work < self.max_work).then_some(())
    }

    /// Returns the cases under the current assumptions. The facts before index `new` have no cycle.
    fn split(&mut self, new: usize) -> Option<Vec<Vec<Fact>>> {
        if let Some(cycle) = self.shortest_cycle(new) {
            return Some(vec![cycle]);
        }
        self.spend(0)?;
        let assumed = assumptions(&self.facts);
        let orders = self.open.keys().filter(|(a, b)| a < b).map(|&(a, b)| [(a, b), (b, a)]);
        let orders: Vec<_> =
            orders.filter(|both| !both.iter().any(|it| assumed.contains(it))).collect();
        let both = orders.into_iter().min_by_key(|both| {
            both.iter()
                .filter(|pair| self.assuming(**pair, Prover::shortest_cycle).is_none())
                .count()
        })?;
        let mut all = Vec::new();
        for pair in both {
            let cases = self.assuming(pair, Prover::split)?;
            if !cases.iter().any(|cycle| assumptions(cycle).contains(&pair)) {
                return Some(cases);
            }
            all.extend(cases);
        }
        Some(all)
    }

    /// Calls `then` with the facts that follow from `pair`, and the index of the first.
    fn assuming<T>(&mut self, pair: Pair, then: fn(&mut Prover, usize) -> T) -> T {
        let new = self.facts.len();
        self.facts.extend(self.open.get(&pair).into_iter().flatten().cloned());
        let result = then(self, new);
        self.facts.truncate(new);
        result
    }

    /// Returns a shortest forbidden cycle. Each has an `rw` edge, or a fact from index `new` on.
    fn shortest_cycle(&mut self, new: usize) -> Option<Vec<Fact>> {
        self.spend(self.facts.len())?;
        let mut outgoing = vec![Vec::new(); TRANSACTIONS_MOST as usize];
        for (at, fact) in self.facts.iter().enumerate() {
            outgoing[fact.ends().0 as usize].push(at);
        }
        let mut shortest: Option<Vec<usize>> = None;
        for first in 0..self.facts.len() {
            if first >= new || self.facts[first].link.edge.kind == ReadWrite {
                shortest = shortest
                    .into_iter()
                    .chain(self.cycle_from(first, &outgoing))
                    .min_by_key(Vec::len);
            }
        }
        let mut cycle: Vec<Fact> = shortest?.into_iter().map(|at| self.facts[at].clone()).collect();
        let earliest = (0..cycle.len()).min_by_key(|at| cycle[*at].ends())?;
        cycle.rotate_left(earliest);
        Some(cycle)
    }

    /// Returns the indexes of a shortest forbidden cycle that begins with the fact at `first`.
    fn cycle_from(&mut self, first: usize, outgoing: &[Vec<usize>]) -> Option<Vec<usize>> {
        let (mut queue, mut reached) = (VecDeque::from([vec![first]]), BTreeSet::new());
        while let Some(path) = queue.pop_front() {
            let candidates = &outgoing[self.facts[*path.last()?].link.to as usize];
            self.spend(path.len() + candidates.len())?;
            let (start, last) = (&self.facts[first], &self.facts[*path.last()?]);
            if last.link.to == start.ends().0 && self.may_adjoin(last, start) {
                return Some(path);
            }
            for (at, next) in candidates.iter().map(|at| (*at, &self.facts[*at])) {
                if self.may_include(start, next)
                    && self.may_adjoin(last, next)
                    && reached.insert((next.link.to, next.link.edge.kind))
                {
                    queue.push_back([&path[..], &[at]].concat());
                }
            }
        }
        None
    }

    /// Whether a forbidden cycle that begins with `start`, which is `rw` if any edge is, may have `next`.
    fn may_include(&self, start: &Fact, next: &Fact) -> bool {
        let (kind, closes) = (next.link.edge.kind, next.link.to == start.ends().0);
        let is_observed = !matches!(kind, WriteWrite | ReadWrite);
        let step = |fact: &Fact| fact.read.map(|read| read.step);
        match self.isolation {
            _ if start.link.edge.kind != ReadWrite => kind != ReadWrite,
            Isolation::ReadUncommitted | Isolation::ReadCommitted => false,
            Isolation::CursorStability => closes && kind == WriteWrite && next.key == start.key,
            Isolation::MonotonicAtomicView => {
                closes && kind == WriteRead && step(next) < step(start)
            }
            Isolation::ReadAtomic => closes && is_observed,
            Isolation::Causal => is_observed,
            Isolation::ParallelSnapshot => kind != ReadWrite,
            Isolation::Prefix | Isolation::Snapshot | Isolation::Serializable => true,
        }
    }

    /// Whether `next` may directly follow `last` in a forbidden cycle.
    fn may_adjoin(&self, last: &Fact, next: &Fact) -> bool {
        !matches!(
            (self.isolation, last.link.edge.kind, next.link.edge.kind),
            (Isolation::Snapshot, ReadWrite, ReadWrite)
                | (Isolation::Prefix, ReadWrite | WriteWrite, ReadWrite)
        )
    }
}
