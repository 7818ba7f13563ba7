//! The visited configurations of one layer, without those that another one covers.

use hashbrown::HashMap;
use smallvec::SmallVec;

use crate::search::configuration::{Configuration, Core, Spent};

/// The visited configurations of one layer.
pub(super) struct Seen<S> {
    /// For each core, the sets of spent calls, of which none covers another. Only looked up, never
    /// iterated.
    by_core: HashMap<Core<S>, SmallVec<Spent, 1>>,
}

impl<S: Clone + Eq + std::hash::Hash> Seen<S> {
    pub(super) fn new() -> Seen<S> {
        Seen { by_core: HashMap::new() }
    }

    /// Adds `configuration`. Returns false if a known one covers it.
    pub(super) fn insert(&mut self, configuration: &Configuration<S>) -> bool {
        let Configuration { core, spent, .. } = configuration;
        let Some(known) = self.by_core.get_mut(core) else {
            self.by_core.insert(core.clone(), SmallVec::from([spent.clone()]));
            return true;
        };
        if known.iter().any(|known| known.covers(spent)) {
            return false;
        }
        known.retain(|known| !spent.covers(known));
        known.push(spent.clone());
        true
    }

    /// Whether `configuration` is still in the set, because no later one covers it.
    pub(super) fn holds(&self, configuration: &Configuration<S>) -> bool {
        let known = self.by_core.get(&configuration.core);
        known.is_some_and(|known| known.contains(&configuration.spent))
    }
}
