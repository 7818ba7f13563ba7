//! Searches for an order of calls that respects real time and that a model accepts.
//!
//! The returns of a history are its *layers*. A `configuration` has reached a layer if every call
//! that returned before has taken effect. It stores which of the open calls have taken effect too,
//! and the resulting state. Two orders that reach the same configuration have the same future, so
//! it is visited only once. The `graph` has the edges between configurations and the reductions
//! that skip some. Two searches traverse it:
//!
//! ```text
//! layers   breadth-first: all configurations of a return, then of the next. Needs the memory of
//!          the widest layer, and finds the earliest return at which the history is invalid.
//! depth    depth-first: one order as far as possible. Fast if a layer is wide and the history
//!          valid, but stores all configurations that it has visited.
//! ```
//!
//! [`search`] begins breadth-first, and switches to depth-first at the first layer that exceeds
//! [`Strategy::width`]. Both stop when their [`Budget`] is spent, and report how far they got.
//!
//! Source: Wing and Gong, 1993; Lowe, 2017; Horn and Kroening, 2015; Lee and Mathur, 2025.

mod automaton;
mod budget;
mod configuration;
mod depth;
mod graph;
mod layers;
mod seen;
mod timeline;
mod trail;

pub(crate) use automaton::Automaton;
pub(crate) use budget::Meter;
pub use budget::{Budget, Spent};

use crate::model::Model;
pub use crate::model::interval::{Interval, intervals};
pub(crate) use crate::model::interval::{observed, recorded};
use configuration::Configuration;
use depth::{Depth, descend};
use graph::Graph;
use layers::{Layers, walk};
use trail::Trails;

/// The result of a search.
#[derive(Clone, Debug, PartialEq)]
pub enum Found<S> {
    /// There is a valid order.
    Order,
    /// There is no valid order.
    None(Stuck<S>),
    /// The search gave up at this limit. The history is valid up to this line.
    Spent(Spent, u32),
}

/// How far the best orders got.
#[derive(Clone, Debug, PartialEq)]
pub struct Stuck<S> {
    /// Line of the return past which no order continues. The history up to this line is already
    /// invalid, unless the model uses knowledge of later replies.
    pub line: u32,
    /// The state at the end of an order that got this far.
    pub state: S,
}

/// The order in which the configurations are searched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// Breadth-first, then depth-first from the first wide layer on.
    Automatic,
    /// Always breadth-first.
    Breadth,
    /// Always depth-first.
    Depth,
}

impl Strategy {
    /// Returns how many configurations a layer may have before the search switches to depth-first.
    pub fn width(self) -> usize {
        match self {
            // Wide enough that a handful of clients never exceed it.
            Strategy::Automatic => 4_096,
            Strategy::Breadth => usize::MAX,
            Strategy::Depth => 0,
        }
    }
}

/// The cost of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Effort {
    /// The number of configurations visited.
    pub configurations: usize,
    /// The peak of bytes held, as counted by the budget.
    pub bytes: usize,
    /// Whether part of the search was depth-first.
    pub went_deep: bool,
}

/// Searches for an order of `intervals` that `model` accepts, within `budget`.
pub fn search<M: Model>(
    model: &M,
    intervals: &[Interval<M::Call>],
    budget: &Budget,
) -> (Found<M::State>, Effort) {
    let mut meter = Meter::default();
    let found = by(Strategy::Automatic, model, intervals, budget, &mut meter);
    (found, meter.effort())
}

/// Searches like [`search`], with a fixed strategy.
pub fn search_by<M: Model>(
    strategy: Strategy,
    model: &M,
    intervals: &[Interval<M::Call>],
    budget: &Budget,
) -> (Found<M::State>, Effort) {
    let mut meter = Meter::default();
    let found = by(strategy, model, intervals, budget, &mut meter);
    (found, meter.effort())
}

/// Returns an order of `intervals` that `model` accepts, as numbers of ledger entries. Calls that
/// may never have happened are included only if the order needs them. `None` if there is no order,
/// or none was found within `budget`.
pub fn order<M: Model>(
    model: &M,
    intervals: &[Interval<M::Call>],
    budget: &Budget,
) -> Option<Vec<u32>> {
    let mut meter = Meter::default();
    let mut graph = Graph::of(model, intervals, Trails::kept(), budget, &mut meter).ok()?;
    let Ended::Order(trail) = run(&mut graph, Strategy::Automatic, budget, &mut meter) else {
        return None;
    };
    let mut order = graph.trails.along(trail);
    order.extend(graph.timeline.left_out());
    Some(order.into_iter().map(|number| intervals[number as usize].entry).collect())
}

/// Searches like [`search`], with a meter that can be shared, so that several searches have one
/// budget.
pub(crate) fn metered<M: Automaton>(
    model: &M,
    intervals: &[Interval<M::Call>],
    budget: &Budget,
    meter: &mut Meter,
) -> Found<M::State> {
    by(Strategy::Automatic, model, intervals, budget, meter)
}

fn by<M: Automaton>(
    strategy: Strategy,
    model: &M,
    intervals: &[Interval<M::Call>],
    budget: &Budget,
    meter: &mut Meter,
) -> Found<M::State> {
    let held = meter.held();
    let found = match Graph::of(model, intervals, Trails::default(), budget, meter) {
        Ok(mut graph) => match run(&mut graph, strategy, budget, meter) {
            Ended::Order(_) => Found::Order,
            Ended::None(last) => {
                let line = graph.timeline.deadline(last.layer);
                Found::None(Stuck { line, state: last.core.state })
            }
            Ended::Spent(spent, last) => Found::Spent(spent, graph.timeline.deadline(last.layer)),
        },
        Err(spent) => Found::Spent(spent, 0),
    };
    // Memory held by one search is free again for the next.
    meter.give_back(meter.held() - held);
    found
}

enum Ended<S> {
    Order(u32),
    None(Configuration<S>),
    Spent(Spent, Configuration<S>),
}

fn run<M: Automaton>(
    graph: &mut Graph<'_, '_, M>,
    strategy: Strategy,
    budget: &Budget,
    meter: &mut Meter,
) -> Ended<M::State> {
    let waiting = match walk(graph, strategy.width(), budget, meter) {
        Layers::Order(trail) => return Ended::Order(trail),
        Layers::None(last) => return Ended::None(last),
        Layers::Spent(spent, last) => return Ended::Spent(spent, last),
        Layers::Wide(waiting) => waiting,
    };
    meter.go_deep();
    match descend(graph, waiting, budget, meter) {
        Depth::Order(trail) => Ended::Order(trail),
        Depth::None(last) => Ended::None(last),
        Depth::Spent(spent, last) => Ended::Spent(spent, last),
    }
}
