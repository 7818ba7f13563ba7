//! Finds the requests that can have created a revision which no response claims.

use std::collections::BTreeMap;

use super::index::{Change, Index, Sighting};
use super::store::{State, Store};
use crate::histories::etcd::{Operation, Step};

/// One way in which a request can have created the store's next revision.
pub(super) struct Candidate<'r> {
    pub(super) operation: &'r Operation,
    /// The possible states afterwards, of the keys that it may change.
    changes: BTreeMap<&'r str, Vec<State<'r>>>,
}

/// Whether `steps` can make the change of `sighting`.
pub(super) fn explains(steps: &[Step], sighting: &Sighting<'_>) -> bool {
    steps.iter().any(|step| match sighting.change {
        Change::Delete => step.deleted_key() == Some(sighting.key),
        Change::Put(value) => step.as_put().is_some_and(|put| {
            put.key == sighting.key && value.is_none_or(|value| *value == put.value)
        }),
    })
}

/// The next revision of a store, with the evidence about it.
pub(super) struct Gap<'a, 'r> {
    pub(super) index: &'a Index<'r>,
    pub(super) store: &'a Store<'r>,
    pub(super) sightings: &'a [Sighting<'r>],
}

impl<'r> Gap<'_, 'r> {
    pub(super) fn candidates(&self, operation: &'r Operation) -> Vec<Candidate<'r>> {
        let candidates = match operation.input.revoked_lease() {
            Some(lease) => [self.revocation(operation, lease), None],
            None => [false, true].map(|is_failure| self.branch(operation, is_failure)),
        };
        candidates.into_iter().flatten().filter(|it| self.fits(it)).collect()
    }

    fn revocation(&self, operation: &'r Operation, lease: i64) -> Option<Candidate<'r>> {
        if self.sightings.iter().any(|sighting| sighting.change != Change::Delete) {
            return None;
        }
        let revoke = |key| {
            let states = self.store.states(key).iter();
            let kept = |state: &State<'r>| state.filter(|it| it.lease != lease && !self.saw(key));
            (key, states.map(kept).collect())
        };
        let changes = self.store.leased_keys(lease).into_iter().map(revoke).collect();
        Some(Candidate { operation, changes })
    }

    fn branch(&self, operation: &'r Operation, is_failure: bool) -> Option<Candidate<'r>> {
        let steps = operation.input.branch(is_failure);
        if !self.sightings.iter().all(|sighting| explains(steps, sighting))
            || !self.store.may_take_branch(operation.input.guards(), is_failure)
        {
            return None;
        }
        let mut changes = BTreeMap::<&str, Vec<_>>::new();
        for step in steps {
            let states = |key: &str| changes.get(key).map_or(self.store.states(key), Vec::as_slice);
            if let Some(put) = step.as_put() {
                let record = self.store.record(put, states(&put.key));
                changes.insert(&put.key, vec![Some(record)]);
            } else if let Some(key) = step.deleted_key()
                && states(key).iter().any(Option::is_some)
            {
                changes.insert(key, vec![None]);
            }
        }
        Some(Candidate { operation, changes })
    }

    /// Whether `candidate` makes all the changes that were seen, and none that a watch would miss.
    fn fits(&self, candidate: &Candidate<'_>) -> bool {
        let is_missed = |key: &str, after: &[State<'_>]| {
            let revision = |state: &State<'_>| state.map(|it| it.mod_revision);
            let before = self.store.states(key);
            !self.saw(key)
                && self.index.is_watched(key, self.store.revision + 1)
                && !after.iter().any(|new| before.iter().any(|old| revision(old) == revision(new)))
        };
        !candidate.changes.is_empty()
            && self.sightings.iter().all(|sighting| candidate.changes.contains_key(sighting.key))
            && !candidate.changes.iter().any(|(key, after)| is_missed(key, after))
    }

    fn saw(&self, key: &str) -> bool {
        self.sightings.iter().any(|sighting| sighting.key == key)
    }
}

/// Gives each key the states that it can have after any one of `candidates`.
pub(super) fn apply_any<'r>(store: &mut Store<'r>, candidates: &[Candidate<'r>]) {
    let mut outcomes = BTreeMap::<&str, Vec<&[State<'r>]>>::new();
    for (key, states) in candidates.iter().flat_map(|candidate| &candidate.changes) {
        outcomes.entry(key).or_default().push(states);
    }
    for (key, outcomes) in outcomes {
        let mut states = outcomes.concat();
        if outcomes.len() < candidates.len() {
            states.extend(store.states(key));
        }
        merge(&mut states);
        store.set(key, states, (candidates.len() == 1).then(|| candidates[0].operation));
    }
}

/// Merges the records of one revision and lease, so that states do not multiply with candidates.
fn merge(states: &mut Vec<State<'_>>) {
    let identity = |state: &State<'_>| state.map(|it| (it.mod_revision, it.lease));
    states.sort_by_key(identity);
    states.dedup_by(|other, kept| {
        let is_same = identity(other) == identity(kept);
        if is_same && let (Some(other), Some(kept)) = (other, kept) {
            kept.value = kept.value.filter(|value| other.value == Some(value));
            kept.min_version = kept.min_version.min(other.min_version);
            kept.max_version = kept.max_version.max(other.max_version);
        }
        is_same
    });
}
