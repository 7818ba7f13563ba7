//! The graph of configurations that both searches traverse; each edge is one update.
//!
//! At a configuration of layer `i` whose call is not yet ahead, any open call that the state allows
//! may take effect. Then every open read that the new state satisfies takes effect too, and layers
//! are passed as long as their call is ahead. These reductions skip configurations, and each keeps
//! at least one valid order if there is one:
//!
//! - *Reads at once.* An open read that the state satisfies changes nothing. Placing it first
//!   cannot make it wrong later, and the operations before it in any order still lead to the same
//!   states.
//! - *Equal calls by deadline.* If an order has the later of two equal open calls first, exchange
//!   them: the states stay the same, and the call that must return earlier comes earlier. A call
//!   that must return comes before an equal one that may never happen, because the latter can
//!   always be postponed.
//! - *Blind calls hidden.* An overwrite that no call observes takes effect just before the next
//!   overwrite that is possible in every state, where it changes nothing, or else at its deadline.
//!   In any order, only calls that cannot fail follow it up to such an overwrite, so it can be
//!   moved there.
//! - *Idle calls skipped.* A call that may never happen, and would neither change the state nor
//!   hide a blind call here, is not needed here.
//! - *Skips at the deadline.* A skippable call passes without a change of state only at its own
//!   layer, because doing so earlier gains nothing.
//! - *Dead ends.* A configuration is dropped if its state never again accepts a fallible call,
//!   although one must still take effect.
//!
//! Source: Lowe, "Testing for linearizability", 2017, §4 (just in time); Lee and Mathur, "Efficient
//! linearizability monitoring", 2025 (the graph of frontiers).

use smallvec::SmallVec;

use crate::search::Interval;
use crate::search::automaton::Automaton;
use crate::search::budget::{self, Budget, Meter};
use crate::search::configuration::{Configuration, Core, Slots, Spent};
use crate::search::timeline::Timeline;
use crate::search::trail::{START, Trails};

/// The configurations of a history and the edges between them.
pub(super) struct Graph<'m, 'i, M: Automaton> {
    model: &'m M,
    pub(super) timeline: Timeline<'i, M::Call>,
    pub(super) trails: Trails,
}

impl<'m, 'i, M: Automaton> Graph<'m, 'i, M> {
    pub(super) fn of(
        model: &'m M,
        intervals: &'i [Interval<M::Call>],
        trails: Trails,
        budget: &Budget,
        meter: &mut Meter,
    ) -> Result<Graph<'m, 'i, M>, budget::Spent> {
        let timeline = Timeline::of(model, intervals, budget, meter)?;
        Ok(Graph { model, timeline, trails })
    }

    /// Returns the configuration at which every order begins.
    pub(super) fn start(&mut self) -> Configuration<M::State> {
        let core = Core { ahead: Slots::default(), state: self.model.init() };
        let mut start = Configuration { layer: 0, core, spent: Spent::default(), trail: START };
        self.advance(&mut start);
        start
    }

    /// Estimates the bytes that a cache needs for `configuration`.
    pub(super) fn bytes(&self, configuration: &Configuration<M::State>) -> usize {
        configuration.bytes(self.model.weight(&configuration.core.state))
    }

    /// Whether every call that must take effect has done so.
    pub(super) fn is_past(&self, configuration: &Configuration<M::State>) -> bool {
        configuration.layer >= self.timeline.layers()
    }

    /// Adds every configuration that is one update later to `into`, beginning with the call that
    /// must return first.
    pub(super) fn successors(
        &mut self,
        from: &Configuration<M::State>,
        into: &mut Vec<Configuration<M::State>>,
    ) {
        let mut tried = SmallVec::<u32, 16>::new();
        let blind = self.open_blind_calls(from);
        for at in 0..self.timeline.open(from.layer).len() {
            let number = self.timeline.open(from.layer)[at];
            let (slot, kind) = (self.timeline.slot(number), self.timeline.kind_of(number));
            let is_idle = self.timeline.is_read(kind) || from.core.ahead.contains(slot);
            let call = self.timeline.call(kind);
            let is_early = number != from.layer && self.model.is_blind(call);
            if is_idle || is_early || tried.contains(&kind) {
                continue;
            }
            tried.push(kind);
            let mut state = self.model.step(&from.core.state, call);
            if self.model.is_skippable(call) {
                state = state.filter(|state| *state != from.core.state);
                if number == from.layer {
                    let mut skipped = from.clone();
                    skipped.core.ahead.insert(slot);
                    into.push(skipped);
                }
            }
            if let Some(state) = state {
                let hidden = if self.hides(call) { &blind[..] } else { &[] };
                let calls = hidden.iter().copied().filter(|it| *it != number).chain([number]);
                let (ahead, trail) = self.place(from, calls);
                let core = Core { ahead, state };
                into.push(Configuration { core, trail, spent: from.spent.clone(), ..*from });
            }
        }
        self.spend(from, &tried, &blind, into);
        into.retain_mut(|next| {
            self.advance(next);
            !self.is_dead(next)
        });
    }

    /// Returns the blind calls that are open and have not taken effect.
    fn open_blind_calls(&self, from: &Configuration<M::State>) -> SmallVec<u32, 16> {
        let timeline = &self.timeline;
        let is_waiting = |number: &u32| {
            self.model.is_blind(timeline.call(timeline.kind_of(*number)))
                && !from.core.ahead.contains(timeline.slot(*number))
        };
        timeline.open(from.layer).iter().copied().filter(is_waiting).collect()
    }

    /// Whether blind calls can take effect just before `call` without any consequence.
    fn hides(&self, call: &M::Call) -> bool {
        self.model.overwrites(call) && self.model.is_total(call)
    }

    /// Returns the calls that are ahead, and the trail, once `calls` have taken effect too.
    fn place(
        &mut self,
        from: &Configuration<M::State>,
        calls: impl Iterator<Item = u32>,
    ) -> (Slots, u32) {
        let (mut ahead, mut trail) = (from.core.ahead.clone(), from.trail);
        for number in calls {
            ahead.insert(self.timeline.slot(number));
            trail = self.trails.step(trail, self.timeline.given(number));
        }
        (ahead, trail)
    }

    /// Adds the configurations in which a call that may never happen takes effect.
    fn spend(
        &mut self,
        from: &Configuration<M::State>,
        tried: &[u32],
        blind: &[u32],
        into: &mut Vec<Configuration<M::State>>,
    ) {
        let optional: SmallVec<(u32, u32), 16> = self.timeline.optional(from.layer).collect();
        for (kind, invoked) in optional {
            let used = from.spent.of(kind);
            if used == invoked || tried.contains(&kind) {
                continue;
            }
            let call = self.timeline.call(kind);
            let hidden = if self.hides(call) { blind } else { &[] };
            let is_useful = |state: &M::State| *state != from.core.state || !hidden.is_empty();
            let Some(state) = self.model.step(&from.core.state, call).filter(is_useful) else {
                continue;
            };
            let mut spent = from.spent.clone();
            spent.spend(kind);
            let given = self.timeline.given_optional(kind, used).unwrap_or(START);
            let (ahead, trail) = self.place(from, hidden.iter().copied());
            let trail = self.trails.step(trail, given);
            let core = Core { ahead, state };
            into.push(Configuration { core, spent, trail, ..*from });
        }
    }

    /// Lets open reads take effect where the state allows them, and passes the layers whose call
    /// has taken effect.
    fn advance(&mut self, configuration: &mut Configuration<M::State>) {
        let Configuration { layer, core, trail, .. } = configuration;
        while *layer < self.timeline.layers() {
            for &number in self.timeline.open(*layer) {
                let (slot, kind) = (self.timeline.slot(number), self.timeline.kind_of(number));
                let open_read = self.timeline.is_read(kind) && !core.ahead.contains(slot);
                if open_read && self.model.step(&core.state, self.timeline.call(kind)).is_some() {
                    core.ahead.insert(slot);
                    *trail = self.trails.step(*trail, self.timeline.given(number));
                }
            }
            let slot = self.timeline.slot(*layer);
            if !core.ahead.contains(slot) {
                return;
            }
            core.ahead.remove(slot);
            *layer += 1;
        }
    }

    fn is_dead(&self, configuration: &Configuration<M::State>) -> bool {
        let Configuration { layer, core, .. } = configuration;
        if self.is_past(configuration) || !self.model.is_dead_end(&core.state) {
            return false;
        }
        let ahead = |number: &&u32| {
            self.timeline.is_fallible(**number) && core.ahead.contains(self.timeline.slot(**number))
        };
        let done = self.timeline.open(*layer).iter().filter(ahead).count() as u32;
        self.timeline.fallible(*layer) > done
    }
}
