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

mod components;
mod cycle;
mod evidence;
mod explanation;
mod graph;
mod misread;
mod refutation;
mod schedule;
mod shortest;
mod step;
mod table;
mod versions;
mod violation;

use std::collections::BTreeMap;

use self::evidence::Evidence;
use self::misread::MisreadKind;
use self::schedule::Schedule;
pub(crate) use self::table::Unwritten;
use self::table::{Table, Txn};
use self::violation::Violation;
use crate::finding::{Anomaly, LevelVerdict, Verdict};
use crate::ledger::Ledger;
use crate::level::{Isolation, Level};
use crate::prose::count;
use crate::search::Budget;

/// How many anomalies of one name are explained.
const EXPLAINED_OF_A_NAME: usize = 3;

/// The verdicts on some transactions, with the anomalies behind them.
pub(crate) struct Analysis<'l> {
    table: Table<'l>,
    evidence: Evidence,
    /// The worst first, and the shortest among equals.
    violations: Vec<Violation>,
    allowed: Vec<Level>,
}

impl<'l> Analysis<'l> {
    /// Analyses `entries` of `ledger`, which must ascend. *Errors* if they are no transactions.
    pub(crate) fn of(
        ledger: &'l Ledger,
        entries: Vec<u32>,
        unwritten: Unwritten,
        budget: &Budget,
    ) -> Result<Analysis<'l>, String> {
        let table = Table::of(ledger, entries, unwritten)?;
        let evidence = Evidence::of(&table);
        let misreads = evidence.misreads.iter().cloned();
        let misreads = misreads.map(|(key, misread)| Violation::Misread(key, misread));
        let cycles = shortest::cycles(&table, &evidence.graph).into_iter().map(Violation::Cycle);
        let violations = misreads.chain(cycles).collect();
        let mut analysis = Analysis { table, evidence, violations, allowed: Vec::new() };
        if analysis.evidence.doubts.is_empty() {
            Level::all().rev().for_each(|level| analysis.decide(level, budget));
        }
        analysis.violations.sort_by_cached_key(Violation::rank);
        Ok(analysis)
    }

    /// Decides `level`, unless its verdict follows from what is known.
    fn decide(&mut self, level: Level, budget: &Budget) {
        if self.verdict(level) != Verdict::Unknown || self.has_two_orders() {
            return;
        }
        if !self.needs_search(level) {
            return self.allowed.push(level);
        }
        match schedule::search(&self.table, &self.evidence, level, budget) {
            Schedule::Found(_) => self.allowed.push(level),
            Schedule::Impossible(txns, links) => {
                let graph = &self.evidence.graph;
                let txns = refutation::witness(&self.table, graph, level, (txns, links), budget);
                // What was found for a stronger level says less.
                self.violations.retain(|known| {
                    !matches!(known, Violation::NoOrder(stronger, _) if stronger.implies(level))
                });
                self.violations.push(Violation::NoOrder(level, txns));
            }
            Schedule::Undecided => {}
        }
    }

    /// Whether some list was read in two orders, of which a rollback may explain one. The graph has only
    /// one of them, and so proves nothing about read uncommitted.
    fn has_two_orders(&self) -> bool {
        let mut misreads = self.evidence.misreads.iter();
        misreads.any(|(_, misread)| misread.kind == MisreadKind::IncompatibleOrDirty)
    }

    /// Whether some order of writes that agrees with the graph would break `level`.
    fn needs_search(&self, level: Level) -> bool {
        let mut rivals = self.evidence.unordered.iter().flatten();
        match level.isolation {
            Isolation::ReadUncommitted | Isolation::ReadCommitted => false,
            Isolation::Snapshot => rivals.next().is_some(),
            Isolation::Serializable => rivals.any(|rival| !rival.readers.is_empty()),
        }
    }

    fn violations_of(&self, level: Level) -> impl Iterator<Item = &Violation> {
        self.violations.iter().filter(move |violation| level.implies(violation.forbidden_by()))
    }

    /// Returns `Valid` if the history allows `level`, and `Invalid` if it rules it out.
    pub(crate) fn verdict(&self, level: Level) -> Verdict {
        if self.violations_of(level).next().is_some() {
            Verdict::Invalid
        } else if self.allowed.iter().any(|allowed| allowed.implies(level)) {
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
        first.into_iter().map(|violation| explanation::explain(&self.table, violation)).collect()
    }

    /// Returns why a level without an anomaly is not allowed either.
    pub(crate) fn why_undecided(&self, budget: &Budget) -> String {
        match &self.evidence.doubts[..] {
            [] if self.has_two_orders() => {
                "a list was read in two orders, and it is unknown which was rolled back".to_owned()
            }
            [] => {
                let when = if budget.is_stopped() {
                    "when its time was up"
                } else {
                    "at its limit of steps"
                };
                format!(
                    "the search for an order of the writes gave up {when}; appends, or versions from the \
                     store, would show that order"
                )
            }
            doubts @ [(key, doubt), ..] => {
                let name = explanation::key_name(&self.table, &self.table.keys[*key]);
                format!("{} not judged, such as {name}: {doubt}", count(doubts.len(), "key"))
            }
        }
    }

    /// Returns the lines of an execution under `level`, if it is allowed and one is found.
    pub(crate) fn execution(&self, level: Level, budget: &Budget) -> Option<Vec<usize>> {
        // An execution under a stronger order of clients is one under this level, and easier to find.
        let is_alike = |known: &Level| known.isolation == level.isolation && known.implies(level);
        let mut levels = Level::all().rev().filter(is_alike);
        let strongest = levels.find(|level| self.verdict(*level) == Verdict::Valid)?;
        let line = |txn| self.table.entry(txn).invoked as usize + 1;
        match schedule::search(&self.table, &self.evidence, strongest, budget) {
            Schedule::Found(txns) => Some(txns.into_iter().map(line).collect()),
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
