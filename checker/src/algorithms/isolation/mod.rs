//! Decides which isolation levels a history of transactions allows.
//!
//! ```text
//! ledger -> Table -each key-> Versions -> Evidence: misreads, graph -> cycles -> Violations
//!                                                        └-> schedule -> an execution, or none
//! ```
//!
//! A level is *ruled out* by an anomaly that it forbids, and *allowed* if an execution under it explains
//! every read. Everything but `schedule` takes linear time. Start reading with `versions`, then `graph`.
//!
//! Source: Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations",
//! VLDB 2020; Adya, "Weak Consistency", 1999.
//!
//! All levels share one graph: each is a view that must be acyclic. Snapshot isolation gives a transaction a
//! start and a commit vertex (Cerone and Gotsman, 2016). Levels that no view decides, such as causal, keep a
//! topological order and repair reads that miss a write. This avoids vector clocks, which would grow with every
//! crashed process.

mod ambiguity;
pub(crate) mod amount;
pub(crate) mod bank_setup;
mod cycle;
mod effort;
mod evidence;
mod explanation;
mod graph;
mod misread;
mod plan;
mod predicate;
mod proof;
mod reads_from;
mod refutation;
mod schedule;
mod shortest;
mod step;
mod table;
mod versions;
mod violation;

use std::collections::BTreeMap;

use self::effort::Effort;
use self::evidence::Evidence;
use self::misread::MisreadKind;
use self::refutation::Refutation;
use self::schedule::{Execution, Schedule};
use self::table::Txn;
pub(crate) use self::table::{Access, Key, Table, Unwritten};
use self::versions::VersionCache;
use self::violation::Violation;
use crate::algorithms::initial_value;
use crate::finding::{Anomaly, LevelVerdict, Verdict};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::prose::count;
use crate::level::{ClientOrder, Isolation, Level};
use crate::search::Budget;

/// How many anomalies of one name are explained.
const EXPLAINED_OF_A_NAME: usize = 3;

/// The line of a reader, its step, and the line of the writer unless the read saw the initial value.
pub(crate) type ReadSource = (usize, u16, Option<usize>);

/// The verdicts on some transactions, with the anomalies behind them.
pub(crate) struct Analysis<'l> {
    table: Table<'l>,
    /// The requested level.
    wanted: Level,
    evidence: Evidence,
    /// The worst first, and the shortest among equals.
    violations: Vec<Violation>,
    /// The levels with an execution that explains all reads that were not left out.
    allowed: Vec<Level>,
    /// The levels for which a bounded search was run.
    searched: Vec<Level>,
    /// The analysis in which no register began with a value that is also written, if some may have.
    guessed: Option<Box<Analysis<'l>>>,
}

impl<'l> Analysis<'l> {
    /// Finds the misreads and cycles of `table`, and analyses a guess for its initial values.
    fn without_search(mut table: Table<'l>, wanted: Level, budget: &Budget) -> Analysis<'l> {
        let guessed =
            table.with_guessed_initial().map(|it| Box::new(Analysis::of(it, wanted, budget)));
        let evidence = Evidence::of(&table, wanted.isolation);
        for (key, reads) in &evidence.omitted {
            table.remove_reads(*key, reads);
        }
        let misreads = evidence.misreads.iter().cloned();
        let misreads = misreads.map(|(key, mut misread)| {
            if misread.kind == MisreadKind::NonRepeatable
                && table.only_selects(misread.reader, &table.keys[key])
            {
                misread.kind = MisreadKind::Phantom;
            }
            Violation::Misread(key, misread)
        });
        let cycles =
            shortest::cycles(&table, &evidence.graph, wanted).into_iter().map(Violation::Cycle);
        let violations = misreads.chain(cycles).collect();
        Analysis {
            table,
            wanted,
            evidence,
            violations,
            allowed: Vec::new(),
            searched: Vec::new(),
            guessed,
        }
    }

    /// Decides `level`, unless its verdict follows from what is known.
    fn decide(&mut self, level: Level, budget: &Budget, effort: Effort<'_>) {
        let level = self.checkable(level);
        if let Some(Schedule::Impossible(txns, links)) = self.search(level, budget, effort)
            && !self.table.is_guess
        {
            // A counterexample that will be shown is worth a full reduction.
            let effort =
                if self.wanted.implies(level) { Effort::Bounded } else { effort.bounded() };
            let refutation =
                Refutation::of(&self.table, &self.evidence, level, (txns, links), budget, effort);
            // What was found for a stronger level says less.
            self.violations.retain(|known| {
                !matches!(known, Violation::NoOrder(stronger) if stronger.level.implies(level))
            });
            self.violations.push(Violation::NoOrder(refutation));
        }
    }

    /// Returns `level` without real-time order if the history has none.
    fn checkable(&self, mut level: Level) -> Level {
        if !self.table.has_real_time() {
            level.order = level.order.min(ClientOrder::Process);
        }
        level
    }

    /// Allows the checkable `level` if an execution is found. Returns `None` if no search was needed.
    fn search(&mut self, level: Level, budget: &Budget, effort: Effort<'_>) -> Option<Schedule> {
        let is_futile =
            self.may_show_rollbacks(level) || self.table.is_guess && !self.is_complete();
        if !self.is_open(level) || is_futile {
            return None;
        }
        if !self.needs_search(level) {
            self.allowed.push(level);
            return None;
        }
        if effort != Effort::Unbounded && self.searched.contains(&level) {
            return None;
        }
        self.searched.extend((effort == Effort::Bounded).then_some(level));
        let search = || schedule::search(&self.table, &self.evidence, level, budget, effort);
        let schedule = self.known_counterexample(level, budget, effort).unwrap_or_else(search);
        self.allowed.extend(matches!(schedule, Schedule::Found(_)).then_some(level));
        Some(schedule)
    }

    /// Returns a refutation of another level that also refutes `level`, which saves a search.
    fn known_counterexample(
        &self,
        level: Level,
        budget: &Budget,
        effort: Effort<'_>,
    ) -> Option<Schedule> {
        self.violations.iter().find_map(|violation| {
            let Violation::NoOrder(Refutation { txns, .. }) = violation else { return None };
            let is_impossible = refutation::is_impossible(
                &self.table,
                &self.evidence,
                txns,
                level,
                budget,
                effort,
            )?;
            is_impossible.then(|| Schedule::Impossible(txns.iter().copied().collect(), Vec::new()))
        })
    }

    /// Whether a search could still add to what is known about `level`.
    fn is_open(&self, level: Level) -> bool {
        self.verdict(level) == Verdict::Unknown && !self.has_execution(level)
    }

    fn has_execution(&self, level: Level) -> bool {
        self.allowed.iter().any(|allowed| allowed.implies(level))
    }

    /// Whether no operation and no read was left out.
    fn is_complete(&self) -> bool {
        self.evidence.doubts.is_empty() && self.table.unchecked.is_none()
    }

    /// Whether some list was read in two orders, of which a rollback may explain one. The graph has only
    /// one of them, and so proves nothing about read uncommitted.
    fn has_two_orders(&self) -> bool {
        let mut misreads = self.evidence.misreads.iter();
        misreads.any(|(_, misread)| misread.kind == MisreadKind::IncompatibleOrDirty)
    }

    /// Whether `level` allows rolled-back elements that lists may show, so that a search proves nothing.
    fn may_show_rollbacks(&self, level: Level) -> bool {
        level.isolation == Isolation::ReadUncommitted
            && (self.has_two_orders() || self.evidence.has_dirty_list)
    }

    /// Whether some choice of reads-from or some order of writes that agrees with the graph would break `level`.
    fn needs_search(&self, level: Level) -> bool {
        let mut rivals = self.evidence.unordered.iter().flat_map(|(_, writes)| writes);
        match level.isolation {
            Isolation::ReadUncommitted => !self.evidence.ambiguity.lists.is_empty(),
            _ if !self.evidence.ambiguity.is_empty() => true,
            Isolation::ReadCommitted => false,
            Isolation::Snapshot => rivals.next().is_some(),
            Isolation::Serializable => rivals.any(|rival| !rival.readers.is_empty()),
            _ => true,
        }
    }

    /// Returns the anomalies that `level` forbids. Refutations of weaker levels mostly repeat a cycle or a
    /// misread, so they count only if each of those needs a stronger order of clients.
    fn violations_of(&self, level: Level) -> impl Iterator<Item = &Violation> {
        let all =
            self.violations.iter().filter(move |violation| level.implies(violation.forbidden_by()));
        let is_direct = |violation: &Violation| !matches!(violation, Violation::NoOrder(_));
        let weakest =
            all.clone().filter(|it| is_direct(it)).map(|it| it.forbidden_by().order).min();
        all.filter(move |it| {
            is_direct(it) || weakest.is_none_or(|order| it.forbidden_by().order < order)
        })
    }

    /// Returns `Valid` if the history allows `level`, and `Invalid` if it rules it out.
    pub(crate) fn verdict(&self, level: Level) -> Verdict {
        if self.violations.iter().any(|violation| level.implies(violation.forbidden_by())) {
            Verdict::Invalid
        } else if self.is_complete() && self.has_execution(level)
            || self.guessed.as_ref().is_some_and(|it| it.verdict(level) == Verdict::Valid)
        {
            Verdict::Valid
        } else {
            Verdict::Unknown
        }
    }

    /// Returns the verdict on every level.
    pub(crate) fn levels(&self) -> Vec<LevelVerdict> {
        let of = |level| {
            let anomaly = self.violations_of(level).next().map(Violation::name);
            LevelVerdict { level, verdict: self.verdict(level), anomaly }
        };
        Level::all().map(of).collect()
    }

    /// Explains the first few anomalies of each name that `level` forbids. Those of one name have no
    /// transaction in common, because they would mostly show the same mistake. A long one is explained
    /// only if there is no other.
    pub(crate) fn anomalies(&self, level: Level) -> Vec<Anomaly> {
        let mut explained = BTreeMap::<String, Vec<Vec<Txn>>>::new();
        let is_among_first = |violation: &&Violation| {
            let (known, own) =
                (explained.entry(violation.name()).or_default(), violation.transactions());
            let is_new = known.len() < EXPLAINED_OF_A_NAME
                && !known.iter().flatten().any(|txn| own.contains(txn));
            known.extend(is_new.then_some(own));
            is_new
        };
        let is_short = |violation: &&Violation| violation.transactions().len() <= shortest::SHORT;
        let mut first: Vec<_> =
            self.violations_of(level).filter(is_short).filter(is_among_first).collect();
        if first.is_empty() {
            first.extend(self.violations_of(level).min_by_key(|it| it.transactions().len()));
        }
        let mut cache = VersionCache::default();
        let explained =
            first.into_iter().map(|it| explanation::explain(&self.table, &mut cache, it));
        explained.map(|it| self.with_assumption(it, self.checkable(level))).collect()
    }

    /// Returns `anomaly`, with the assumption about initial values if it violates `level` only under that.
    fn with_assumption(&self, mut anomaly: Anomaly, level: Level) -> Anomaly {
        let table = &self.table;
        if !table.is_initial_unknown {
            return anomaly;
        }
        let txns: Vec<Txn> = anomaly.witness.iter().map(|it| table.transaction(it)).collect();
        let part = table.part(&txns, &self.evidence.ambiguity.reads_within(table, level, &txns));
        let reads = table.possible_initial_reads(&part, ambiguity::has_fresh_reads(level));
        initial_value::state_assumption(&mut anomaly, reads, |initial| {
            let mut part = part.clone();
            for &(key, value) in initial {
                part.keys[key].initial = value;
            }
            let evidence = Evidence::of(&part, level.isolation);
            if evidence.misreads.iter().any(|(_, it)| level.implies(it.kind.forbidden_by())) {
                return Verdict::Invalid;
            }
            match schedule::search(&part, &evidence, level, &Budget::default(), Effort::Bounded) {
                Schedule::Found(_) => Verdict::Valid,
                Schedule::Impossible(..) => Verdict::Invalid,
                Schedule::Undecided => Verdict::Unknown,
            }
        });
        anomaly
    }

    /// Returns why `level`, without an anomaly, is not allowed either.
    pub(crate) fn why_undecided(&self, level: Level, budget: &Budget) -> Undecided {
        if let Some(unchecked) = &self.table.unchecked {
            return Reason::UnsupportedOperation.because(unchecked);
        }
        match &self.evidence.doubts[..] {
            [] if level.order == ClientOrder::RealTime && !self.table.has_real_time() => {
                let weaker = Level { order: ClientOrder::Process, ..level };
                Reason::NoRealTime
                    .because(format!("the history has no real-time order; {weaker} needs none"))
            }
            [] if self.has_two_orders() => Reason::AmbiguousWriter
                .because("a list was read in two orders, and it is unknown which was rolled back"),
            [] if self.may_show_rollbacks(level) => Reason::AmbiguousWriter
                .because("a list has repeated elements, and it is unknown which were rolled back"),
            [] => {
                let when =
                    if budget.is_stopped() { "at its time limit" } else { "at its step limit" };
                budget.reason().because(format!(
                    "the search for an order of the writes gave up {when}; appends, or versions from the \
                     store, would show that order"
                ))
            }
            doubts @ [(key, doubt), ..] => {
                let name = explanation::key_name(&self.table, &self.table.keys[*key]);
                let keys = count(doubts.len(), "key");
                doubt.clone().preceded_by(&format!("{keys} not fully checked, such as {name}: "))
            }
        }
    }

    /// Returns the lines of an execution under `level`, if it is allowed and one is found, and the sources
    /// that it gives to ambiguous reads.
    pub(crate) fn execution(
        &self,
        level: Level,
        budget: &Budget,
    ) -> Option<(Vec<usize>, Vec<ReadSource>)> {
        if let Some(guessed) = &self.guessed {
            return guessed.execution(level, budget);
        }
        // An execution under a stronger order of clients is one under this level, and easier to find.
        let is_alike = |known: &Level| known.isolation == level.isolation && known.implies(level);
        let mut levels = Level::all().rev().filter(is_alike);
        let strongest = levels.find(|level| self.verdict(*level) == Verdict::Valid)?;
        let line = |txn| self.table.entry(txn).invoked as usize + 1;
        let effort = if budget.stop.is_some() { Effort::Unbounded } else { Effort::Bounded };
        match schedule::search(&self.table, &self.evidence, strongest, budget, effort) {
            Schedule::Found(Execution { txns, sources }) => {
                let source = |(reader, step, writer): (Txn, u16, Option<Txn>)| {
                    (line(reader), step, writer.map(line))
                };
                Some((
                    txns.into_iter().map(line).collect(),
                    sources.into_iter().map(source).collect(),
                ))
            }
            Schedule::Impossible(..) | Schedule::Undecided => None,
        }
    }

    /// Returns the number of transactions.
    pub(crate) fn transactions(&self) -> usize {
        self.table.len() as usize
    }

    /// Returns the number of keys.
    pub(crate) fn keys(&self) -> usize {
        self.table.keys.len()
    }
}
