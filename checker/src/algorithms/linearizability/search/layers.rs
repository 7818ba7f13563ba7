//! Breadth-first search: processes one return after another, with all configurations that have
//! reached it.
//!
//! This is *just-in-time linearization*: before a call returns, the search extends every
//! configuration in which the call has not taken effect until it has. Then it drops the layer. So
//! memory is that of the widest layer, which depends on the concurrency and not on the length of
//! the history. If no configuration is left, the current return is the earliest at which the
//! history is invalid.
//!
//! Source: Lowe, "Testing for linearizability", 2017, §4; Knossos's `linear`.

use std::collections::BTreeMap;

use crate::search::automaton::Automaton;
use crate::search::budget::{Budget, Meter, Spent};
use crate::search::configuration::Configuration;
use crate::search::graph::Graph;
use crate::search::seen::Seen;

/// The result of a breadth-first search.
pub(super) enum Layers<S> {
    /// A valid order of all calls, with its trail.
    Order(u32),
    /// There is no valid order; this configuration reached the furthest layer.
    None(Configuration<S>),
    /// A layer exceeded the width limit. These configurations are still to be searched, the last
    /// one first.
    Wide(Vec<Configuration<S>>),
    /// The budget was spent; this configuration reached the furthest layer.
    Spent(Spent, Configuration<S>),
}

struct Layer<S> {
    seen: Seen<S>,
    waiting: Vec<Configuration<S>>,
    visited: usize,
    bytes: usize,
}

impl<S: Clone + Eq + std::hash::Hash> Layer<S> {
    fn new() -> Layer<S> {
        Layer { seen: Seen::new(), waiting: Vec::new(), visited: 0, bytes: 0 }
    }
}

/// Searches `graph` layer by layer, as long as no layer has more than `width` configurations.
pub(super) fn walk<M: Automaton>(
    graph: &mut Graph<'_, '_, M>,
    width: usize,
    budget: &Budget,
    meter: &mut Meter,
) -> Layers<M::State> {
    let start = graph.start();
    let mut last = start.clone();
    let mut layers = BTreeMap::new();
    let mut next = vec![start];
    loop {
        if let Some(order) = next.iter().find(|next| graph.is_past(next)) {
            return Layers::Order(order.trail);
        }
        while let Some(configuration) = next.pop() {
            let bytes = graph.bytes(&configuration);
            let layer = layers.entry(configuration.layer).or_insert_with(Layer::new);
            if !layer.seen.insert(&configuration) {
                continue;
            }
            if let Err(spent) = meter.take(budget, bytes + graph.trails.bytes()) {
                return Layers::Spent(spent, last);
            }
            layer.bytes += bytes;
            layer.visited += 1;
            layer.waiting.push(configuration);
            if layer.visited > width {
                return Layers::Wide(waiting(layers, next));
            }
        }
        let Some(mut layer) = layers.first_entry() else { return Layers::None(last) };
        let Some(configuration) = layer.get_mut().waiting.pop() else {
            meter.give_back(layer.remove().bytes);
            continue;
        };
        if configuration.layer > last.layer {
            last = configuration.clone();
        }
        if layer.get().seen.holds(&configuration) {
            graph.successors(&configuration, &mut next);
        }
    }
}

/// Collects all configurations that are still to be searched: `found` first, then by layer, the
/// furthest last.
fn waiting<S>(
    layers: BTreeMap<u32, Layer<S>>,
    mut found: Vec<Configuration<S>>,
) -> Vec<Configuration<S>> {
    found.extend(layers.into_values().flat_map(|layer| layer.waiting));
    found
}
