//! Finds an order of the writes in which every access has the newest version of its past.
//!
//! A read that returned `kept` with `lost` in its past implies that `lost` is older: an
//! [`Overwrite`]. An order exists exactly if the overwrites and the caller's edges have no cycle.
//! There can be as many overwrites as reads times sessions, so they are generated lazily:
//!
//! 1. Sort the writes by the known edges, and otherwise as the caller prefers.
//! 2. Find overwrites that this order contradicts. If there are none, it is valid.
//! 3. Add them to the known edges, and repeat.
//!
//! Every edge is a real constraint, so every cycle is a violation. Every round adds a new edge, so
//! the rounds end. There are few, because the callers begin with the overwrites that single
//! sessions show, and prefer an order that follows real time.

use std::cmp::Reverse;
use std::ops::BitOr;

use super::EXPLAINED;
use super::lanes::{self, Batch, Lane, WIDTH};
use super::pasts::{Access, Pasts};
use crate::algorithms::orders::graph::Graph;
use crate::search::{Budget, Meter, Spent};

/// After the first cycle, this many more rounds look for cycles in other keys.
const ROUNDS_AFTER_CYCLE: usize = 3;

/// The first round stops early if it has found an overwrite and swept all nodes this many times.
/// Each round doubles that. A history that is full of violations is thus never swept completely.
const FIRST_SWEEPS: usize = 16;

/// An access to `kept` that had `lost` in its past.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Overwrite {
    /// The older write.
    pub(crate) lost: u32,
    /// The newer write.
    pub(crate) kept: u32,
    /// The step that read `kept`, or `kept` itself.
    pub(crate) by: u32,
}

impl Overwrite {
    fn of(lost: u32, access: Access) -> Overwrite {
        Overwrite { lost, kept: access.version, by: access.step }
    }
}

/// The result of [`arbitrate`].
pub(crate) enum Arbitration {
    /// All steps, in an order that agrees with the edges and with every overwrite.
    Order(Vec<u32>),
    /// Overwrites that form cycles with the edges.
    Cyclic(Vec<Overwrite>),
}

/// Looks for an order of all steps, close to `preferred`. Nodes of `edges` that are no steps are
/// auxiliary, and a cycle counts only if it has two steps. Each round costs `budget` one
/// configuration.
pub(crate) fn arbitrate(
    pasts: &Pasts<'_, '_>,
    preferred: &[u32],
    mut edges: Vec<(u32, u32)>,
    budget: &Budget,
) -> Result<Arbitration, Spent> {
    let registers = pasts.registers;
    let steps = registers.steps.len() as u32;
    let nodes = edges.iter().map(|(tail, head)| tail.max(head) + 1).fold(steps, u32::max);
    let (mut overwrites, mut meter) = (Vec::new(), Meter::default());
    let (mut allowance, mut rounds_left) = (FIRST_SWEEPS * pasts.len(), ROUNDS_AFTER_CYCLE);
    loop {
        meter.take(budget, 0)?;
        let graph = Graph::of(nodes as usize, &edges);
        let component = graph.components();
        let is_broken = broken_keys(pasts, &component);
        let broken = is_broken.iter().filter(|it| **it).count();
        let mut order = graph.sorted(&component, preferred.iter().copied());
        order.retain(|node| *node < steps);
        let found = if rounds_left == 0 || broken >= EXPLAINED {
            Vec::new()
        } else {
            Ranking::of(pasts, &order).contradicted(&is_broken, allowance, budget)?
        };
        if found.is_empty() && broken == 0 {
            return Ok(Arbitration::Order(order));
        }
        if found.is_empty() {
            overwrites.extend(shortcuts(pasts, &graph, &component));
            return Ok(Arbitration::Cyclic(overwrites));
        }
        edges.extend(found.iter().map(|it| (it.lost, it.kept)));
        overwrites.extend(found);
        rounds_left -= usize::from(broken > 0);
        allowance = allowance.saturating_mul(2);
    }
}

/// Returns for each key whether one of its steps shares its component with another step.
fn broken_keys(pasts: &Pasts<'_, '_>, component: &[u32]) -> Vec<bool> {
    let steps = &pasts.registers.steps;
    let mut sizes = vec![0_u32; component.len()];
    component[..steps.len()].iter().for_each(|own| sizes[*own as usize] += 1);
    let mut is_broken = vec![false; pasts.registers.keys.len()];
    for (step, own) in steps.iter().zip(component) {
        is_broken[step.key as usize] |= sizes[*own as usize] > 1;
    }
    is_broken
}

/// One order of the writes, to be tested against the pasts.
struct Ranking<'p, 'r, 'l> {
    pasts: &'p Pasts<'r, 'l>,
    order: &'p [u32],
    /// The position of each version in the order, from one; zero for initial states.
    ranks: Vec<u32>,
}

impl<'p, 'r, 'l> Ranking<'p, 'r, 'l> {
    fn of(pasts: &'p Pasts<'r, 'l>, order: &'p [u32]) -> Ranking<'p, 'r, 'l> {
        let mut ranks = vec![0; pasts.registers.versions()];
        for (rank, step) in (1..).zip(order) {
            ranks[*step as usize] = rank;
        }
        Ranking { pasts, order, ranks }
    }

    fn rank(&self, version: u32) -> u32 {
        self.ranks[version as usize]
    }

    /// Returns overwrites that the order contradicts, at least one if a key that is not broken has
    /// any. Sweeps about `allowance` nodes more than needed for that.
    fn contradicted(
        &self,
        is_broken: &[bool],
        allowance: usize,
        budget: &Budget,
    ) -> Result<Vec<Overwrite>, Spent> {
        let mut windows = self.failing(self.lanes(is_broken), allowance, budget)?;
        windows.sort_unstable_by_key(|lane| (lane.key, lane.first));
        windows.dedup_by(|next, merged| {
            let overlaps = next.key == merged.key && next.first <= merged.last;
            merged.last = merged.last.max(if overlaps { next.last } else { 0 });
            overlaps
        });
        let (mut found, mut swept) = (Vec::new(), 0);
        for window in windows {
            Meter::default().hold(budget, 0)?;
            self.find_newest(window, &mut found);
            swept += (window.last - window.first) as usize;
            if swept > allowance {
                break;
            }
        }
        found.sort_by_key(|it| (it.kept, Reverse(self.rank(it.lost))));
        found.dedup_by_key(|it| it.kept);
        Ok(found)
    }

    /// Returns a lane for each write that is accessed after the node of a newer one.
    fn lanes(&self, is_broken: &[bool]) -> Vec<Lane> {
        let registers = self.pasts.registers;
        let (mut lanes, mut first_newer) = (Vec::new(), vec![u32::MAX; registers.keys.len()]);
        for version in self.order.iter().rev().copied() {
            let step = registers.step(version);
            if !step.writes || is_broken[step.key as usize] {
                continue;
            }
            let (first, last) =
                (&mut first_newer[step.key as usize], self.pasts.last_access(version));
            if *first < last {
                lanes.push(Lane { key: step.key, version, first: *first, last });
            }
            *first = self.pasts.written(version).min(*first);
        }
        lanes::sort(&mut lanes);
        lanes
    }

    /// Returns those `lanes` whose version is accessed with a newer one in the past.
    fn failing(
        &self,
        lanes: Vec<Lane>,
        allowance: usize,
        budget: &Budget,
    ) -> Result<Vec<Lane>, Spent> {
        let (mut lanes, mut batch) = (lanes.into_iter(), Batch::of(self.pasts.registers));
        let (mut failing, mut swept) = (Vec::new(), 0);
        while (failing.is_empty() || swept <= allowance)
            && let Some(window) = batch.fill(&mut lanes, |version| self.rank(version))
        {
            Meter::default().hold(budget, 0)?;
            swept += (window.end() - window.start()) as usize;
            let mut failed = 0;
            self.pasts.sweep(window, u64::bitor, |_, access, outdated| {
                failed |= *outdated & batch.of_version(access.version);
                if access.is_write {
                    *outdated |=
                        batch.older(access.key, |it| self.rank(it) < self.rank(access.version));
                }
            });
            failing.extend(batch.lanes(failed));
        }
        Ok(failing)
    }

    /// Adds for each access to the key of `window` the newest write in its past, if that is newer
    /// than its own version.
    fn find_newest(&self, window: Lane, found: &mut Vec<Overwrite>) {
        self.pasts.sweep(window.first..=window.last, u32::max, |_, access, newest| {
            if access.key != window.key || self.pasts.is_initial(access) {
                return;
            }
            let rank = self.rank(access.version);
            if *newest > rank {
                found.push(Overwrite::of(self.order[*newest as usize - 1], access));
            }
            *newest = rank.max(*newest);
        });
    }
}

/// Returns all overwrites between some writes of the first cycles, so that shorter ones appear.
fn shortcuts(pasts: &Pasts<'_, '_>, graph: &Graph, component: &[u32]) -> Vec<Overwrite> {
    let registers = pasts.registers;
    let steps = 0..registers.steps.len() as u32;
    let is_write = |node: &u32| steps.contains(node) && registers.step(*node).writes;
    let (mut batch, mut found) = (Batch::of(registers), Vec::new());
    for cycle in graph.cycles(|node| steps.contains(&node), registers.few_of_each_key()) {
        let own = component[cycle[0] as usize];
        let members = steps.clone().filter(|step| component[*step as usize] == own);
        let mut writes: Vec<u32> = members.filter(is_write).take(WIDTH + 1).collect();
        if writes.len() > WIDTH {
            writes = cycle.into_iter().filter(is_write).collect();
        }
        let lanes = writes.iter().step_by(writes.len().div_ceil(WIDTH)).map(|write| Lane {
            key: registers.step(*write).key,
            version: *write,
            first: pasts.written(*write),
            last: pasts.last_access(*write),
        });
        let window = batch.fill(lanes, |version| version).expect("every cycle has a write");
        // For each lane, the lanes that are already known to be older.
        let mut known = [0; WIDTH];
        pasts.sweep(window, u64::bitor, |_, access, held| {
            let bit = batch.of_version(access.version);
            if let Some(known) = known.get_mut(bit.trailing_zeros() as usize) {
                let older = *held & batch.of_key(access.key) & !*known & !bit;
                found.extend(batch.lanes(older).map(|lane| Overwrite::of(lane.version, access)));
                *known |= older;
                *held |= bit;
            }
        });
    }
    found
}
