//! Chooses which levels are searched, in which order and with how much effort.
//!
//! The requested level may use the whole budget. Related levels are searched in its place only while it
//! is undecided. All other levels share as many steps as it took, and stay unknown when these are spent.
//! Only a short history gets more, because its whole table takes moments.

use std::cell::Cell;

use super::effort::Effort;
use super::evidence::Evidence;
use super::violation::Violation;
use super::{Analysis, Table, shortest};
use crate::finding::Verdict;
use crate::level::{Isolation, Level};
use crate::search::Budget;

/// Up to this many transactions get [`SHORT_HISTORY_STEPS`], which usually decide every level.
const SHORT_HISTORY: usize = 300;
const SHORT_HISTORY_STEPS: usize = 4_000_000;

/// The steps that it takes to read one step of a transaction, and to infer all its dependencies.
const STEPS_PER_ACCESS: usize = 40;

/// The steps of a brief attempt at a related level, for each transaction. They pay for an easy search.
const ATTEMPT_STEPS_PER_TRANSACTION: usize = 600;

/// Polynomial levels need no anti-dependencies, which would take most of their time. Up to this many
/// reads and writes of registers, those are inferred anyway, to decide stronger levels.
const SPARE_REGISTER_ACCESSES: usize = 5_000;

/// Above this many transactions, a check of a polynomial level decides no stronger one even if it fails.
const ALL_LEVELS_UP_TO: u32 = 200_000;

impl<'l> Analysis<'l> {
    /// Analyses `table` as far as it takes to decide `wanted`, which may use up the time budget.
    pub(crate) fn of(mut table: Table<'l>, wanted: Level, budget: &Budget) -> Analysis<'l> {
        table.needs_anti_dependencies = !is_polynomial(wanted) || is_small(&table);
        let mut analysis = Analysis::without_search(table, wanted, budget);
        if is_polynomial(wanted) && analysis.evidence.ambiguity.is_empty() {
            analysis.decide_polynomial(budget);
        } else {
            analysis.decide_by_related_levels(budget);
        }
        analysis.violations.sort_by_cached_key(Violation::rank);
        analysis
    }

    /// Decides the unrequested levels, as far as their shared steps allow.
    pub(crate) fn decide_others(&mut self, budget: &Budget) {
        if let Some(guessed) = &mut self.guessed {
            guessed.decide_others(budget);
        }
        let (wanted, steps) = (self.wanted, self.spare_steps());
        // The strongest level may settle all others at once. After it, cheap searches go first.
        let mut levels = self.checkable_levels();
        levels[1..].sort_by_key(|level| level.isolation > Isolation::Causal);
        for level in levels {
            if self.table.needs_anti_dependencies || wanted.isolation.implies(level.isolation) {
                let may_refute = wanted.implies(level) && self.is_open(wanted);
                let effort = if may_refute { Effort::Bounded } else { Effort::Shared(&steps) };
                self.decide(level, budget, effort);
            }
        }
        self.violations.sort_by_cached_key(Violation::rank);
    }

    fn decide_polynomial(&mut self, budget: &Budget) {
        let wanted = self.checkable(self.wanted);
        let strongest = self.checkable(Level::STRICT_SERIALIZABLE);
        if self.table.needs_anti_dependencies {
            self.search(strongest, budget, Effort::Shared(&self.spare_steps()));
        }
        self.search(wanted, budget, Effort::Unbounded);
        if self.may_be_violated(wanted) {
            self.find_explaining_cycles();
            self.decide(wanted, budget, Effort::Unbounded);
        }
    }

    /// More constraints make an execution easier to find, and fewer choices a refutation. So stronger
    /// levels are tried first and polynomial ones last. Most of them are much harder to search than the
    /// level that the store provides, so the likeliest get a brief attempt before.
    fn decide_by_related_levels(&mut self, budget: &Budget) {
        let (wanted, levels) = (self.checkable(self.wanted), self.checkable_levels());
        let stronger = levels.iter().copied().filter(|it| it.implies(wanted));
        let weaker = levels.iter().copied().filter(|it| wanted.implies(*it) && is_polynomial(*it));
        let is_likely = |it: &Level| {
            let is_serial = it.isolation == Isolation::Serializable
                && wanted.isolation.implies(Isolation::Prefix);
            *it == levels[0] || is_serial || it.isolation == wanted.isolation
        };
        let mut stronger: Vec<Level> = stronger.collect();
        // Without snapshots, most choices of reads-from are as good as any other.
        if !self.evidence.ambiguity.is_empty() && !wanted.isolation.implies(Isolation::Prefix) {
            stronger.sort_by_key(|level| *level != wanted);
        }
        for level in stronger.iter().copied().filter(|it| stronger.len() > 1 && is_likely(it)) {
            if self.is_open(wanted) {
                let steps = ATTEMPT_STEPS_PER_TRANSACTION * self.transactions();
                let steps = Cell::new(steps.max(self.spare_steps().get()));
                self.add_anti_dependencies_for(level);
                self.decide(level, budget, Effort::Shared(&steps));
            }
        }
        for level in stronger.into_iter().chain(weaker) {
            if self.is_open(wanted) {
                self.add_anti_dependencies_for(level);
                self.decide(level, budget, Effort::Bounded);
            }
        }
        if self.may_be_violated(wanted) {
            self.find_explaining_cycles();
            if budget.stop.is_some() {
                self.decide(wanted, budget, Effort::Unbounded);
            }
        }
    }

    /// Repeats the search for cycles with full effort, if the requested level has no view of its own. Short
    /// cycles of stronger levels explain its violations better than a failed search does.
    fn find_explaining_cycles(&mut self) {
        if Isolation::ALL.contains(&self.wanted.isolation) {
            return;
        }
        if !self.table.needs_anti_dependencies && self.table.len() <= ALL_LEVELS_UP_TO {
            self.add_anti_dependencies_for(Level::STRICT_SERIALIZABLE);
        } else {
            self.find_cycles();
        }
    }

    /// Infers the anti-dependencies if `level` needs them, and they are not known yet.
    fn add_anti_dependencies_for(&mut self, level: Level) {
        if !self.table.needs_anti_dependencies && !is_polynomial(level) {
            self.table.needs_anti_dependencies = true;
            let Evidence { graph, unordered, .. } =
                Evidence::of(&self.table, Isolation::Serializable);
            (self.evidence.graph, self.evidence.unordered) = (graph, unordered);
            self.find_cycles();
        }
    }

    fn find_cycles(&mut self) {
        let explained = Level { isolation: Isolation::Serializable, ..self.wanted };
        let cycles = shortest::cycles(&self.table, &self.evidence.graph, explained);
        self.violations.retain(|it| !matches!(it, Violation::Cycle(_)));
        self.violations.extend(cycles.into_iter().map(Violation::Cycle));
    }

    fn may_be_violated(&self, level: Level) -> bool {
        !self.table.is_guess && !self.has_execution(level) && self.verdict(level) != Verdict::Valid
    }

    /// Returns the levels that the history can satisfy, the strongest first.
    fn checkable_levels(&self) -> Vec<Level> {
        Level::all().rev().filter(|level| self.checkable(*level) == *level).collect()
    }

    fn spare_steps(&self) -> Cell<usize> {
        if self.transactions() <= SHORT_HISTORY {
            return Cell::new(SHORT_HISTORY_STEPS);
        }
        let accesses: usize = self.table.keys.iter().map(|key| key.accesses.len()).sum();
        let inferred =
            if self.table.needs_anti_dependencies { STEPS_PER_ACCESS * accesses } else { 0 };
        Cell::new(inferred + self.evidence.search_steps.get())
    }
}

/// Whether the search for `level` makes no choices unless reads are ambiguous, and so takes polynomial time.
fn is_polynomial(level: Level) -> bool {
    Isolation::Causal.implies(level.isolation)
}

/// Whether anti-dependencies cost little. Those of lists are inferred in any case.
fn is_small(table: &Table<'_>) -> bool {
    let registers = table.keys.iter().filter(|key| !key.is_list);
    registers.map(|key| key.accesses.len()).sum::<usize>() <= SPARE_REGISTER_ACCESSES
        && table.len() <= ALL_LEVELS_UP_TO
}
