//! Conflict-driven clause learning over the order of vertices.
//!
//! The clauses of a level are far too many to list, so the caller adds only those that the current order
//! violates. A true literal adds an edge, which moves vertices; a cycle is a conflict. Unassigned literals
//! have the value that the order gives them, and backtracking leaves the order as it is. So what was
//! repaired stays repaired until another move breaks it, and most variables never exist.
//!
//! Each clause holds in every execution, so a conflict without decisions proves that there is none.
//! Backtracking is chronological, because a jump would undo the decisions of unrelated transactions.
//!
//! Source: Marques-Silva and Sakallah, "GRASP", 1999; Nadel and Ryvchin, "Chronological Backtracking", 2018.

mod learning;

use hashbrown::HashMap;
use smallvec::SmallVec;

use super::clause::{Clause, Literal, Literals, Meaning, Origin, Slot};
use super::order::Order;
use crate::algorithms::isolation::graph::Vertex;
use crate::algorithms::isolation::table::Txn;
use crate::search::Budget;

/// The reason of a decision.
const DECIDED: u32 = u32::MAX;

/// The steps that it takes to create a variable or a clause.
const STEPS_PER_ENTRY: usize = 10;

/// Why the solver did not simply do what it was asked.
pub(super) enum Interrupt {
    /// It resolved a conflict, and took back decisions.
    Backtracked,
    /// The clause with this number is false without any decision.
    Refuted(u32),
    Spent,
}

impl Interrupt {
    /// Returns an error only if the search is over.
    pub(super) fn resume(self) -> Result<(), Interrupt> {
        if matches!(self, Interrupt::Backtracked) { Ok(()) } else { Err(self) }
    }
}

struct Variable {
    meaning: Meaning,
    value: Option<bool>,
    /// The latest decision that the value depends on, from one.
    level: u32,
    /// The clause that implied the value.
    reason: u32,
    /// Whether its edge is in [`Solver::edges`].
    has_edge: bool,
    /// Marks it during the analysis of a conflict.
    is_seen: bool,
    /// The clauses that watch the variable, and those that watch its negation.
    watchers: [SmallVec<u32, 2>; 2],
}

pub(super) struct Solver<'a> {
    pub(super) order: Order<'a>,
    budget: &'a Budget,
    /// The work after which the search gives up.
    pub(super) max_work: usize,
    /// The memory of variables and clauses.
    pub(super) bytes: usize,
    variables: Vec<Variable>,
    clauses: Vec<Clause>,
    // The maps are never iterated.
    pairs: HashMap<(Vertex, Vertex), Literal>,
    slots: HashMap<Slot, SmallVec<(Txn, Literal), 2>>,
    /// For each vertex, the predecessors that true literals give it.
    edges: Vec<SmallVec<(Vertex, Literal), 2>>,
    /// For each vertex, the successors that they give it.
    successors: Vec<u32>,
    /// The true literals, in the order of their assignment.
    trail: Vec<Literal>,
    propagated: usize,
    /// The index in the trail of each decision.
    decisions: Vec<usize>,
    /// The fewest decisions that were in force since the caller last reset this.
    pub(super) lowest_level: usize,
}

impl<'a> Solver<'a> {
    pub(super) fn new(order: Order<'a>, budget: &'a Budget, max_work: usize) -> Solver<'a> {
        Solver {
            edges: vec![SmallVec::new(); order.view.len() as usize],
            successors: vec![0; order.view.len() as usize],
            order,
            budget,
            max_work,
            bytes: 0,
            variables: Vec::new(),
            clauses: Vec::new(),
            pairs: HashMap::new(),
            slots: HashMap::new(),
            trail: Vec::new(),
            propagated: 0,
            decisions: Vec::new(),
            lowest_level: 0,
        }
    }

    /// Drops all variables and clauses, and makes decisions of the latest `kept` literals. The order stays.
    pub(super) fn forget(&mut self, kept: usize) -> Result<(), Interrupt> {
        let latest = self.trail[self.trail.len().saturating_sub(kept)..].iter();
        let meaning = |it: &Literal| (self.variables[it.variable()].meaning, it.is_negated());
        let kept: Vec<(Meaning, bool)> = latest.map(meaning).collect();
        while let Some(literal) = self.trail.pop() {
            self.unassign(literal);
        }
        self.variables.clear();
        self.clauses.clear();
        self.pairs.clear();
        self.slots.clear();
        self.decisions.clear();
        (self.bytes, self.propagated, self.lowest_level) = (0, 0, 0);
        for meaning in kept {
            let literal = match meaning {
                (Meaning::Before(first, second), false)
                | (Meaning::Before(second, first), true) => self.before(first, second),
                (Meaning::Fills(slot, writer), false) => self.fills(slot, writer),
                (Meaning::Fills(..), true) => continue,
            };
            self.decide(literal)?;
        }
        Ok(())
    }

    /// Returns the number of decisions in force.
    pub(super) fn level(&self) -> usize {
        self.decisions.len()
    }

    /// Whether a true literal puts `vertex` before another.
    pub(super) fn has_successor(&self, vertex: Vertex) -> bool {
        self.successors[vertex as usize] > 0
    }

    pub(super) fn check_budget(&self) -> Result<(), Interrupt> {
        let is_spent = self.order.work > self.max_work || self.budget.is_stopped();
        if is_spent { Err(Interrupt::Spent) } else { Ok(()) }
    }

    /// Returns the literal that `first` comes before `second`, which must be another vertex.
    pub(super) fn before(&mut self, first: Vertex, second: Vertex) -> Literal {
        if first > second {
            return !self.before(second, first);
        }
        let new = Literal::of(self.variables.len());
        let literal = *self.pairs.entry((first, second)).or_insert(new);
        if literal == new {
            self.add_variable(Meaning::Before(first, second));
        }
        literal
    }

    /// Returns the literal that `writer` fills `slot`.
    pub(super) fn fills(&mut self, slot: Slot, writer: Txn) -> Literal {
        let known = self.slots.entry(slot).or_default();
        self.order.work += known.len();
        if let Some((_, literal)) = known.iter().find(|it| it.0 == writer) {
            return *literal;
        }
        known.push((writer, Literal::of(self.variables.len())));
        self.add_variable(Meaning::Fills(slot, writer));
        Literal::of(self.variables.len() - 1)
    }

    /// Returns the writers for which it is `value` that they fill `slot`.
    pub(super) fn fillers(&self, slot: Slot, value: bool) -> impl Iterator<Item = (Txn, Literal)> {
        let known = self.slots.get(&slot).into_iter().flatten().copied();
        known.filter(move |(_, literal)| self.value(*literal) == Some(value))
    }

    fn add_variable(&mut self, meaning: Meaning) {
        self.order.work += STEPS_PER_ENTRY;
        self.bytes += size_of::<Variable>() + 32;
        self.variables.push(Variable {
            meaning,
            value: None,
            level: 0,
            reason: DECIDED,
            has_edge: false,
            is_seen: false,
            watchers: Default::default(),
        });
    }

    pub(super) fn value(&self, literal: Literal) -> Option<bool> {
        self.variables[literal.variable()].value.map(|value| value != literal.is_negated())
    }

    /// Makes `literal` true by a decision, unless it has a value.
    pub(super) fn decide(&mut self, literal: Literal) -> Result<(), Interrupt> {
        self.check_budget()?;
        if self.value(literal).is_none() {
            self.decisions.push(self.trail.len());
            self.assign(literal, self.level() as u32, DECIDED);
        }
        self.settle(None)
    }

    /// Makes one of `literals` true, of which one holds in every execution. Decides the first without a
    /// value if there is a choice. The clause is stored only if there is none.
    pub(super) fn satisfy(&mut self, literals: Literals, origin: Origin) -> Result<(), Interrupt> {
        self.order.work += literals.len();
        if literals.iter().any(|it| self.value(*it) == Some(true)) {
            return Ok(());
        }
        let mut open = literals.iter().copied().filter(|it| self.value(*it).is_none());
        match (open.next(), open.next()) {
            (Some(first), Some(_)) => self.decide(first),
            (only, _) => {
                self.check_budget()?;
                let number = self.store(Clause { literals, origin });
                if only.is_some() {
                    self.imply(number);
                }
                self.settle(only.is_none().then_some(number))
            }
        }
    }

    /// Stores `clause`, and watches the two literals that backtracking unassigns first.
    fn store(&mut self, mut clause: Clause) -> u32 {
        let number = self.clauses.len() as u32;
        self.order.work += STEPS_PER_ENTRY + clause.literals.len();
        clause.literals.sort_by_key(|it| (self.value(*it).is_some(), !self.level_of(*it)));
        if let [first, second, ..] = clause.literals[..] {
            self.watchers(first).push(number);
            self.watchers(second).push(number);
        }
        self.bytes += clause.bytes();
        self.clauses.push(clause);
        number
    }

    fn watchers(&mut self, literal: Literal) -> &mut SmallVec<u32, 2> {
        &mut self.variables[literal.variable()].watchers[usize::from(literal.is_negated())]
    }

    fn level_of(&self, literal: Literal) -> u32 {
        self.variables[literal.variable()].level
    }

    /// Assigns the first literal of a clause whose others are false.
    fn imply(&mut self, number: u32) {
        let literals = &self.clauses[number as usize].literals;
        let level = literals[1..].iter().map(|it| self.level_of(*it)).max().unwrap_or(0);
        self.assign(literals[0], level, number);
    }

    fn assign(&mut self, literal: Literal, level: u32, reason: u32) {
        let variable = &mut self.variables[literal.variable()];
        (variable.value, variable.level, variable.reason) =
            (Some(!literal.is_negated()), level, reason);
        self.trail.push(literal);
    }

    fn unassign(&mut self, literal: Literal) {
        self.variables[literal.variable()].value = None;
        if std::mem::take(&mut self.variables[literal.variable()].has_edge)
            && let Some((from, to)) = self.edge(literal)
        {
            self.successors[from as usize] -= 1;
            self.edges[to as usize].retain(|it| it.1 != literal);
        }
    }

    fn edge(&self, literal: Literal) -> Option<(Vertex, Vertex)> {
        let Meaning::Before(first, second) = self.variables[literal.variable()].meaning else {
            return None;
        };
        Some(if literal.is_negated() { (second, first) } else { (first, second) })
    }

    /// Resolves `conflict` and all further ones, until the trail is propagated.
    fn settle(&mut self, mut conflict: Option<u32>) -> Result<(), Interrupt> {
        let mut result = Ok(());
        while let Some(number) = conflict.take().or_else(|| self.propagate().err()) {
            self.learn(number)?;
            self.check_budget()?;
            result = Err(Interrupt::Backtracked);
        }
        result
    }

    /// Draws the consequences of the trail. *Errors* with a clause that is false.
    fn propagate(&mut self) -> Result<(), u32> {
        while let Some(&literal) = self.trail.get(self.propagated) {
            self.order.work += 1;
            self.add_edge(literal)?;
            self.visit_watchers(!literal)?;
            self.propagated += 1;
        }
        Ok(())
    }

    fn add_edge(&mut self, literal: Literal) -> Result<(), u32> {
        let is_new = !self.variables[literal.variable()].has_edge;
        let Some((from, to)) = self.edge(literal).filter(|_| is_new) else { return Ok(()) };
        let edges = &self.edges;
        if let Err(path) = self.order.put_before(from, to, |it| edges[it as usize].iter().copied())
        {
            let literals = path.literals.iter().chain([&literal]).map(|it| !*it).collect();
            let origin = Origin::Cycle(Box::new((path.txns, path.links)));
            return Err(self.store(Clause { literals, origin }));
        }
        self.edges[to as usize].push((from, literal));
        self.successors[from as usize] += 1;
        self.variables[literal.variable()].has_edge = true;
        Ok(())
    }

    /// Finds another watch for each clause that watches `falsified`, or else implies its last literal.
    fn visit_watchers(&mut self, falsified: Literal) -> Result<(), u32> {
        let (mut watchers, mut result) = (std::mem::take(self.watchers(falsified)), Ok(()));
        watchers.retain(|number| {
            let number = *number;
            if result.is_err() {
                return true;
            }
            self.order.work += 2;
            let literals = &mut self.clauses[number as usize].literals;
            if literals[0] == falsified {
                literals.swap(0, 1);
            }
            let literals = &self.clauses[number as usize].literals;
            let other = self.value(literals[0]);
            if other == Some(true) {
                return true;
            }
            let free = (2..literals.len()).find(|at| self.value(literals[*at]) != Some(false));
            self.order.work += free.unwrap_or(literals.len()) / 2;
            match (free, other) {
                (Some(at), _) => {
                    let watched = literals[at];
                    self.clauses[number as usize].literals.swap(1, at);
                    self.watchers(watched).push(number);
                }
                (None, None) => self.imply(number),
                (None, Some(_)) => result = Err(number),
            }
            free.is_none()
        });
        *self.watchers(falsified) = watchers;
        result
    }

    /// Takes back the decisions after the first `level`, and all that they imply.
    fn backtrack(&mut self, level: usize) {
        let Some(&start) = self.decisions.get(level) else { return };
        self.order.work += self.trail.len() - start;
        let mut kept = start;
        for at in start..self.trail.len() {
            let literal = self.trail[at];
            if self.level_of(literal) as usize > level {
                self.unassign(literal);
            } else {
                self.trail[kept] = literal;
                kept += 1;
            }
        }
        self.trail.truncate(kept);
        self.decisions.truncate(level);
        self.propagated = self.propagated.min(start);
        self.lowest_level = self.lowest_level.min(level);
    }
}
