//! A best-first search over the moves that a [`Planner`] offers.
//!
//! It follows the preferred moves while they work, which takes one step for each move. At a dead
//! end it resumes the alternative with the highest *score*: the calls that were placed before it,
//! less [penalties](Penalties) for the preferred moves that were passed over. So it first revises
//! recent decisions and close calls, one at a time.
//!
//! Scores only decide what is tried first. Every state is visited once, and the search is exhausted
//! only when no alternative is left.
//!
//! Source: the stack algorithm of sequential decoding (Zigangirov, 1966; Jelinek, 1969).

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use hashbrown::{HashMap, HashSet};

use super::prefix::{Change, Op, Prefix};
use crate::ledger::Entry;
use crate::search::{Budget, Meter, Spent};

/// The score for placing a certain call.
const PROGRESS: i64 = 100;
/// The memory for one visited state.
const NODE_BYTES: usize = 80;
/// Listing this many moves costs as much as visiting a state.
const MOVES_PER_STEP: usize = 8;

/// Knows which moves can extend a prefix of an order, for one kind of object.
pub(crate) trait Planner {
    /// Whether the unplaced calls are valid in the order of their returns.
    fn is_complete(&self, prefix: &Prefix) -> bool;

    /// Lists moves. *Invariant*: if `prefix` can be completed, so can the result of one of them.
    fn list_moves(&self, prefix: &Prefix, moves: &mut Moves);

    fn penalties(&self) -> Penalties;

    /// Makes a move that was listed for `prefix`.
    fn apply(&self, prefix: &mut Prefix, step: Step);

    /// Returns the calls of a complete `prefix`, each with a line after which it takes effect.
    /// Calls with equal lines are in order.
    fn schedule(&self, prefix: &Prefix) -> Vec<(u32, Op)> {
        in_sequence(prefix.placed().chain(prefix.rest()))
    }
}

/// What a move subtracts from the score, in hundredths of a placed call. Like the costs of moves,
/// these weights are tuned on simulated histories, and cannot change a verdict.
#[derive(Clone, Copy)]
pub(crate) struct Penalties {
    /// For each move that is preferred to it.
    pub(super) rank: i64,
    /// For each unit by which it costs more than the preferred move.
    pub(super) cost: i64,
    /// For using an indeterminate call. This keeps a wrong order from living on them for long.
    pub(super) indeterminate: i64,
}

/// Lets each of `ops` take effect as early as their order allows.
pub(super) fn in_sequence(ops: impl Iterator<Item = Op>) -> Vec<(u32, Op)> {
    let mut line = 0;
    ops.map(|op| {
        line = op.invoked.max(line);
        (line, op)
    })
    .collect()
}

/// Identifies a move by two numbers, whose meaning is up to the planner.
pub(crate) type Step = (u32, u32);

/// A possible move. Lower ones are preferred.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Move {
    cost: i64,
    is_indeterminate: bool,
    step: Step,
}

/// The moves from one prefix.
#[derive(Default)]
pub(crate) struct Moves {
    moves: Vec<Move>,
    blamed: Vec<Op>,
}

impl Moves {
    /// Adds a move, which may use an indeterminate call. `cost` ranks it among the others.
    pub(super) fn offer(&mut self, step: Step, is_indeterminate: bool, cost: i64) {
        self.moves.push(Move { cost, is_indeterminate, step });
    }

    /// Replaces all moves by one that is as good as any.
    pub(super) fn force(&mut self, step: Step) {
        self.moves.clear();
        self.offer(step, false, 0);
    }

    /// Names a call that is at fault if there is no move.
    pub(super) fn blame(&mut self, op: Op) {
        self.blamed.push(op);
    }
}

/// Why [`Search::run`] returned.
pub(super) enum Outcome {
    /// The prefix is complete.
    Complete,
    /// No order exists.
    Exhausted,
    /// The search has not come further for a while. It can be resumed.
    Stalled,
}

/// A visited state.
#[derive(Clone, Copy)]
struct Node {
    parent: u32,
    /// The number of moves from the empty prefix.
    depth: u32,
    step: Step,
    /// The number of certain calls that are placed.
    placed: u32,
    score: i64,
}

/// A move that has not been tried: the one with this rank among those of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Alternative {
    score: i64,
    node: u32,
    rank: u32,
}

/// The state of a search.
pub(super) struct Search {
    planner: Box<dyn Planner>,
    prefix: Prefix,
    /// The score for placing each call.
    gains: Vec<i64>,
    nodes: Vec<Node>,
    visited: HashSet<u128>,
    alternatives: BinaryHeap<Alternative>,
    /// The nodes that lead to `prefix`, each with the length of its log.
    path: Vec<(u32, usize)>,
    /// The moves of the node `listed`.
    moves: Moves,
    listed: u32,
    /// The most certain calls that were placed, and the line that this prefix had reached.
    furthest: (u32, u32),
    /// For each interval, the most calls that were placed when it was blamed, and how often it was.
    blames: HashMap<u32, (u32, u32)>,
}

impl Search {
    pub(super) fn new(planner: Box<dyn Planner>, prefix: Prefix) -> Search {
        Search {
            gains: gains(prefix.ops(), planner.penalties()),
            planner,
            prefix,
            nodes: Vec::new(),
            visited: HashSet::new(),
            alternatives: BinaryHeap::new(),
            path: vec![(0, 0)],
            moves: Moves::default(),
            listed: 0,
            furthest: (0, 0),
            blames: HashMap::new(),
        }
    }

    /// Searches until it has taken `patience` steps without placing more calls than ever before.
    pub(super) fn run(
        &mut self,
        patience: usize,
        budget: &Budget,
        meter: &mut Meter,
    ) -> Result<Outcome, Spent> {
        if self.nodes.is_empty() {
            self.nodes.push(Node { parent: 0, depth: 0, step: (0, 0), placed: 0, score: 0 });
            self.expand(0);
        }
        let mut idle = 0;
        while !self.planner.is_complete(&self.prefix) {
            if idle > patience {
                return Ok(Outcome::Stalled);
            }
            let Some(next) = self.alternatives.pop() else { return Ok(Outcome::Exhausted) };
            let (furthest, nodes) = (self.furthest.0, self.nodes.len());
            let redone = self.go_to(next.node);
            self.try_move(next);
            let steps = 1 + (redone + self.moves.moves.len()) / MOVES_PER_STEP;
            meter.hold(budget, (self.nodes.len() - nodes) * NODE_BYTES)?;
            (0..steps).try_for_each(|_| meter.take(budget, 0))?;
            idle = if self.furthest.0 > furthest { 0 } else { idle + steps };
        }
        Ok(Outcome::Complete)
    }

    /// Changes the prefix to that of `node`. Returns the number of moves that this repeats.
    fn go_to(&mut self, mut node: u32) -> usize {
        let mut missing = Vec::new();
        let depth = |node: u32| self.nodes[node as usize].depth as usize;
        while self.path.get(depth(node)).is_none_or(|(own, _)| *own != node) {
            missing.push(node);
            node = self.nodes[node as usize].parent;
        }
        self.path.truncate(depth(node) + 1);
        self.prefix.rewind(self.path[depth(node)].1);
        for &node in missing.iter().rev() {
            self.planner.apply(&mut self.prefix, self.nodes[node as usize].step);
            self.path.push((node, self.prefix.log().len()));
        }
        missing.len()
    }

    /// *Requires* that the prefix is that of the alternative's node.
    fn try_move(&mut self, Alternative { mut score, node, rank }: Alternative) {
        if self.listed != node {
            self.list_moves(node);
        }
        self.queue(node, rank + 1);
        let (step, before) = (self.moves.moves[rank as usize].step, self.prefix.log().len());
        self.planner.apply(&mut self.prefix, step);
        if !self.visited.insert(self.prefix.fingerprint()) {
            return self.prefix.rewind(before);
        }
        let Node { depth, mut placed, .. } = self.nodes[node as usize];
        for change in &self.prefix.log()[before..] {
            if let Change::Placed(index) = *change {
                placed += u32::from(self.prefix.op(index).is_certain());
                score += self.gains[index as usize];
            }
        }
        if placed > self.furthest.0 {
            self.furthest = (placed, self.prefix.due().map_or(Entry::NEVER, |op| op.returned));
        }
        let child = self.nodes.len() as u32;
        self.nodes.push(Node { parent: node, depth: depth + 1, step, placed, score });
        self.path.push((child, self.prefix.log().len()));
        self.expand(child);
    }

    fn expand(&mut self, node: u32) {
        self.list_moves(node);
        self.queue(node, 0);
        for op in self.moves.blamed.iter().filter(|_| self.moves.moves.is_empty()) {
            let (placed, count) = self.blames.entry(op.interval).or_default();
            (*placed, *count) = (self.nodes[node as usize].placed.max(*placed), *count + 1);
        }
    }

    fn list_moves(&mut self, node: u32) {
        self.moves.moves.clear();
        self.moves.blamed.clear();
        self.planner.list_moves(&self.prefix, &mut self.moves);
        self.moves.moves.sort_unstable();
        self.listed = node;
    }

    /// Makes the listed move with this rank an alternative, if there is one.
    fn queue(&mut self, node: u32, rank: u32) {
        let Some(next) = self.moves.moves.get(rank as usize) else { return };
        let penalties = self.planner.penalties();
        let penalty = penalties.rank * i64::from(rank)
            + penalties.cost * (next.cost - self.moves.moves[0].cost).min(1 << 20)
            + penalties.indeterminate * i64::from(next.is_indeterminate);
        let score = self.nodes[node as usize].score - penalty;
        self.alternatives.push(Alternative { score, node, rank });
    }

    /// Returns the line that the longest prefix has reached.
    pub(super) fn line(&self) -> u32 {
        self.furthest.1
    }

    /// Returns the intervals that caused dead ends, beginning with those of the longest prefixes.
    pub(super) fn suspects(&self) -> Vec<u32> {
        let mut suspects: Vec<u32> = self.blames.keys().copied().collect();
        suspects.sort_unstable_by_key(|interval| (Reverse(self.blames[interval]), *interval));
        suspects
    }

    /// Returns the [schedule](Planner::schedule) of the complete prefix.
    pub(super) fn schedule(&self) -> Vec<(u32, Op)> {
        self.planner.schedule(&self.prefix)
    }
}

/// Returns the score for placing each of `ops`. Passing the invocation of an indeterminate call
/// earns most of the penalty for using one, so the right order gains even in a burst of timeouts.
fn gains(ops: &[Op], penalties: Penalties) -> Vec<i64> {
    let line = |op: &Op| if op.is_certain() { op.returned } else { op.invoked };
    let mut events: Vec<(u32, u32)> = ops.iter().map(|op| (line(op), op.index)).collect();
    events.sort_unstable();
    let (mut gains, mut credit) = (vec![0; ops.len()], 0);
    for (_, index) in events {
        if ops[index as usize].is_certain() {
            gains[index as usize] = PROGRESS + std::mem::take(&mut credit);
        } else {
            credit += penalties.indeterminate * 3 / 4;
        }
    }
    gains
}
