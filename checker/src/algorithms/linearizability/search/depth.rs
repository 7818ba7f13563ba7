//! Depth-first search: follows one order as far as possible, then backtracks.
//!
//! This is faster than breadth-first search if the history has a valid order but many concurrent
//! operations, because it needs only one of the thousands of configurations in a layer. The cost is
//! memory: every visited configuration is stored, so that none is visited twice. When the memory
//! budget is full, the search drops the earlier half of the layers, including the alternatives not
//! yet tried there. An order that is found afterwards is still valid, but if none is found the
//! result is unknown.
//!
//! Source: Wing and Gong, "Testing and Verifying Concurrent Objects", 1993; Lowe, "Testing for
//! linearizability", 2017, §3 (the cache of configurations).

use std::collections::BTreeMap;
use std::hash::Hash;

use crate::search::automaton::Automaton;
use crate::search::budget::{Budget, Meter, Spent};
use crate::search::configuration::Configuration;
use crate::search::graph::Graph;
use crate::search::seen::Seen;

/// The result of a depth-first search.
pub(super) enum Depth<S> {
    /// A valid order of all calls, with its trail.
    Order(u32),
    /// There is no valid order; this configuration reached the furthest layer.
    None(Configuration<S>),
    /// The budget was spent; this configuration reached the furthest layer.
    Spent(Spent, Configuration<S>),
}

/// Searches from each configuration of `stack`, the last one first. *Requires* at least one.
pub(super) fn descend<M: Automaton>(
    graph: &mut Graph<'_, '_, M>,
    stack: Vec<Configuration<M::State>>,
    budget: &Budget,
    meter: &mut Meter,
) -> Depth<M::State> {
    let mut furthest = stack.last().cloned().expect("`stack` must not be empty");
    let mut way = Way { stack, layers: BTreeMap::new() };
    let (mut next, mut forgotten) = (Vec::new(), None);
    while let Some(configuration) = way.stack.pop() {
        if graph.is_past(&configuration) {
            return Depth::Order(configuration.trail);
        }
        if configuration.layer > furthest.layer {
            furthest = configuration.clone();
        }
        graph.successors(&configuration, &mut next);
        // Pushes in reverse, so that the call that must return first is tried first.
        for configuration in next.drain(..).rev() {
            let bytes = graph.bytes(&configuration);
            if !way.visit(configuration, bytes) {
                continue;
            }
            let mut taken = meter.take(budget, bytes + graph.trails.bytes());
            while let Err(spent) = taken {
                let is_full = matches!(spent, Spent::Bytes(_));
                let half = is_full.then(|| way.forget_half()).flatten();
                let Some(half) = half else { return Depth::Spent(spent, furthest) };
                meter.give_back(half);
                forgotten = Some(spent);
                taken = meter.hold(budget, 0);
            }
        }
    }
    match forgotten {
        Some(spent) => Depth::Spent(spent, furthest),
        None => Depth::None(furthest),
    }
}

/// The stack and the visited configurations.
struct Way<S> {
    stack: Vec<Configuration<S>>,
    /// For each layer, the visited configurations and their size in bytes.
    layers: BTreeMap<u32, (Seen<S>, usize)>,
}

impl<S: Clone + Eq + Hash> Way<S> {
    /// Marks `configuration` as visited and queues it. Returns false if it had been visited before.
    fn visit(&mut self, configuration: Configuration<S>, bytes: usize) -> bool {
        let layer = self.layers.entry(configuration.layer);
        let (seen, weight) = layer.or_insert_with(|| (Seen::new(), 0));
        let is_new = seen.insert(&configuration);
        if is_new {
            *weight += bytes;
            self.stack.push(configuration);
        }
        is_new
    }

    /// Drops the first half of the layers and returns their size in bytes; `None` if only one layer
    /// is left.
    fn forget_half(&mut self) -> Option<usize> {
        let (first, last) = (*self.layers.first_key_value()?.0, *self.layers.last_key_value()?.0);
        let kept = self.layers.split_off(&(first.midpoint(last) + 1));
        let gone = std::mem::replace(&mut self.layers, kept);
        let begin = *self.layers.first_key_value()?.0;
        self.stack.retain(|configuration| configuration.layer >= begin);
        Some(gone.into_values().map(|(_, weight)| weight).sum())
    }
}
