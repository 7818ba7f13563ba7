//! The part of a model that the search needs: states and transitions, without a ledger.

use std::hash::Hash;

use crate::model::Model;

/// States and transitions. Methods without a comment are those of [`Model`].
pub(crate) trait Automaton {
    type Call: Clone + Eq + Hash;
    type State: Clone + Eq + Hash;

    fn init(&self) -> Self::State;

    fn step(&self, state: &Self::State, call: &Self::Call) -> Option<Self::State>;

    fn weight(&self, state: &Self::State) -> usize;

    fn is_read(&self, _: &Self::Call) -> bool {
        false
    }

    fn is_total(&self, _: &Self::Call) -> bool {
        false
    }

    fn overwrites(&self, _: &Self::Call) -> bool {
        false
    }

    fn is_blind(&self, _: &Self::Call) -> bool {
        false
    }

    fn is_dead_end(&self, _: &Self::State) -> bool {
        false
    }

    /// Whether `call` may return without having taken effect. Unlike a call that never returns, it
    /// cannot take effect later.
    fn is_skippable(&self, _: &Self::Call) -> bool {
        false
    }
}

impl<M: Model> Automaton for M {
    type Call = M::Call;
    type State = M::State;

    fn init(&self) -> M::State {
        Model::init(self)
    }

    fn step(&self, state: &M::State, call: &M::Call) -> Option<M::State> {
        Model::step(self, state, call)
    }

    fn weight(&self, state: &M::State) -> usize {
        Model::weight(self, state)
    }

    fn is_read(&self, call: &M::Call) -> bool {
        Model::is_read(self, call)
    }

    fn is_total(&self, call: &M::Call) -> bool {
        Model::is_total(self, call)
    }

    fn overwrites(&self, call: &M::Call) -> bool {
        Model::overwrites(self, call)
    }

    fn is_blind(&self, call: &M::Call) -> bool {
        Model::is_blind(self, call)
    }

    fn is_dead_end(&self, state: &M::State) -> bool {
        Model::is_dead_end(self, state)
    }
}
