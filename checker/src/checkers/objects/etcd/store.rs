//! The model of etcd's keys, which executes answered requests and compares their results.
//!
//! A key has several possible states after a revision that several unanswered requests fit. Each
//! result removes the states that contradict it, and is wrong if none would remain.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::index::Source;
use super::violation::{Checked, Violation, describe_pair};
use crate::AnomalyKind;
use crate::histories::etcd::{Found, Guard, Operation, Pair, Put, Range, StepType, Stored};
use crate::histories::prose::{abbreviate, count};

const GUARD: AnomalyKind = AnomalyKind::WrongGuardResult;

/// The state of a key: `None` if it does not exist.
pub(super) type State<'r> = Option<Record<'r>>;

#[derive(Clone, Copy)]
pub(super) struct Record<'r> {
    /// `None` if several requests can have written the record.
    pub(super) value: Option<&'r Stored>,
    pub(super) mod_revision: i64,
    /// The bounds of the number of puts since the key was created.
    pub(super) min_version: i64,
    pub(super) max_version: i64,
    pub(super) lease: i64,
}

impl Record<'_> {
    fn may_have_version(&self, version: i64) -> bool {
        (self.min_version..=self.max_version).contains(&version)
    }

    /// Older reports omit some numbers, which are then 0.
    fn matches(&self, pair: &Pair, range: &Range) -> bool {
        let has_value = !range.keys_only || pair.value != Stored::default();
        (!has_value || self.value.is_none_or(|value| *value == pair.value))
            && (pair.mod_revision == 0 || pair.mod_revision == self.mod_revision)
            && (pair.version == 0 || self.may_have_version(pair.version))
    }

    fn describe(&self) -> String {
        let version = if self.min_version == self.max_version { self.min_version } else { 0 };
        describe_pair(self.value, self.mod_revision, version)
    }
}

/// Whether the result of `guard` can be `holds` for a key in `state`.
fn may_evaluate_to(holds: bool, guard: &Guard, state: &State<'_>) -> bool {
    match guard.expected_version {
        ..=0 => (state.map_or(0, |it| it.mod_revision) == guard.expected_revision) == holds,
        version if holds => state.is_some_and(|it| it.may_have_version(version)),
        version => state.is_none_or(|it| it.min_version != version || it.max_version != version),
    }
}

#[derive(Clone)]
pub(super) struct Store<'r> {
    pub(super) revision: i64,
    /// Whether the store is known to have begun empty.
    is_fresh: bool,
    /// The possible states of the keys that may exist.
    keys: BTreeMap<&'r str, Vec<State<'r>>>,
    /// The last request that certainly changed each key, or that ruled out one of its states.
    sources: HashMap<&'r str, &'r Operation>,
}

impl<'r> Store<'r> {
    pub(super) fn empty_at(revision: i64) -> Store<'r> {
        Store { revision, is_fresh: revision == 1, keys: BTreeMap::new(), sources: HashMap::new() }
    }

    /// Returns the number of entries that a clone copies.
    pub(super) fn size(&self) -> usize {
        self.keys.len() + self.sources.len()
    }

    pub(super) fn states(&self, key: &str) -> &[State<'r>] {
        self.keys.get(key).map_or(&[None], Vec::as_slice)
    }

    pub(super) fn set(&mut self, key: &'r str, states: Vec<State<'r>>, by: Option<&'r Operation>) {
        if states.iter().all(Option::is_none) {
            self.keys.remove(key);
        } else {
            self.keys.insert(key, states);
        }
        self.sources.extend(by.map(|operation| (key, operation)));
    }

    /// Returns the keys that may be attached to `lease`.
    pub(super) fn leased_keys(&self, lease: i64) -> Vec<&'r str> {
        let keys = self.keys.iter();
        let leased = keys.filter(|(_, states)| states.iter().flatten().any(|it| it.lease == lease));
        leased.map(|(key, _)| *key).collect()
    }

    /// Returns the record that `put` writes at the next revision over one of `previous`.
    pub(super) fn record(&self, put: &'r Put, previous: &[State<'r>]) -> Record<'r> {
        let lowest = previous.iter().map(|state| state.map_or(0, |it| it.min_version)).min();
        let highest = previous.iter().flatten().map(|it| it.max_version).max();
        let is_counted = self.is_fresh || self.sources.contains_key(put.key.as_str());
        Record {
            value: Some(&put.value),
            mod_revision: self.revision + 1,
            min_version: lowest.unwrap_or(0).saturating_add(1),
            max_version: if is_counted { highest.unwrap_or(0).saturating_add(1) } else { i64::MAX },
            lease: put.lease,
        }
    }

    pub(super) fn may_take_branch(&self, guards: &[Guard], is_failure: bool) -> bool {
        let agrees = |guard: &Guard| {
            self.states(&guard.key).iter().any(|state| may_evaluate_to(!is_failure, guard, state))
        };
        if is_failure { guards.iter().any(agrees) } else { guards.iter().all(agrees) }
    }

    /// Executes an answered request. The keys of a revocation must have been deleted already.
    pub(super) fn execute(&mut self, operation: &'r Operation) -> Checked<'r> {
        if let Some(lease) = operation.input.revoked_lease() {
            for key in self.leased_keys(lease) {
                if !self.narrow(key, operation, &|state| state.is_none_or(|it| it.lease != lease)) {
                    let claim = "revoked its lease without deleting it";
                    return Err(self.contradict(AnomalyKind::RevokedLease, key, operation, claim));
                }
            }
        }
        if let Some(range) = &operation.input.range
            && let Some(found) = &operation.output.range
        {
            self.read(operation, range, found)?;
        }
        self.check_guards(operation)?;
        for (number, step) in operation.steps().iter().enumerate() {
            match (step.r#type, operation.results().get(number)) {
                (StepType::Put, _) => {
                    let record = self.record(&step.put, self.states(&step.put.key));
                    self.set(&step.put.key, vec![Some(record)], Some(operation));
                }
                (StepType::Delete, Some(found)) => {
                    self.delete(operation, &step.delete.key, found.deleted)?;
                }
                (StepType::Range, Some(found)) => self.read(operation, &step.range, found)?,
                (_, None) => {}
            }
        }
        Ok(())
    }

    fn check_guards(&mut self, operation: &'r Operation) -> Checked<'r> {
        let guards = operation.input.guards();
        let holds = !operation.is_failure();
        let claim = format!("found its guard {holds}");
        if !holds && guards.is_empty() {
            return Err(Violation::new(GUARD, operation, claim)
                .given(None, "an empty guard is true".to_owned()));
        }
        // The response does not say which of several comparisons failed.
        if !holds && guards.len() > 1 && self.may_take_branch(guards, true) {
            return Ok(());
        }
        for guard in guards {
            if !self.narrow(&guard.key, operation, &|state| may_evaluate_to(holds, guard, state)) {
                return Err(self.contradict(GUARD, &guard.key, operation, &claim));
            }
        }
        Ok(())
    }

    fn delete(&mut self, operation: &'r Operation, key: &'r str, deleted: i64) -> Checked<'r> {
        if !self.narrow(key, operation, &|state| i64::from(state.is_some()) == deleted) {
            let kind = if deleted == 0 {
                AnomalyKind::DeleteMissedValue
            } else {
                AnomalyKind::DeleteOfAbsentValue
            };
            return Err(self.contradict(kind, key, operation, &format!("deleted {deleted}")));
        }
        self.set(key, vec![None], Some(operation));
        Ok(())
    }

    fn read(&mut self, operation: &'r Operation, range: &Range, found: &'r Found) -> Checked<'r> {
        let kind = match range.requested_revision() {
            Some(_) => AnomalyKind::WrongHistoricalRead,
            None if range.end.is_empty() => AnomalyKind::WrongRead,
            None => AnomalyKind::WrongList,
        };
        let pairs = found.pairs();
        let limit = if range.limit > 0 { range.limit as usize } else { usize::MAX };
        if pairs.len() > limit
            || !pairs.is_sorted_by(|first, second| first.key < second.key)
            || !pairs.iter().all(|pair| range.contains(&pair.key))
        {
            let rule = "a read returns the keys of its range in ascending order, up to its limit";
            let violation = Violation::new(kind, operation, "did not".to_owned());
            return Err(violation.given(None, rule.to_owned()));
        }
        for pair in pairs {
            let fits = |state: &State<'_>| state.is_some_and(|it| it.matches(pair, range));
            if !self.narrow(&pair.key, operation, &fits) {
                let value = (!range.keys_only).then_some(&pair.value);
                let claim = describe_pair(value, pair.mod_revision, pair.version);
                return Err(self.contradict(kind, &pair.key, operation, &format!("read {claim}")));
            }
            self.learn_version(pair);
        }
        let cutoff = pairs.last().filter(|_| pairs.len() == limit);
        let due = self.scan(range).map(|(key, _)| *key);
        let due = due.take_while(|key| cutoff.is_none_or(|last| *key < last.key.as_str()));
        let mut returned = pairs.iter().peekable();
        let omitted: Vec<_> =
            due.filter(|key| returned.next_if(|pair| pair.key == *key).is_none()).collect();
        for key in omitted {
            if !self.narrow(key, operation, &|state| state.is_none()) {
                return Err(self.contradict(kind, key, operation, "did not return it"));
            }
        }
        found.count.map_or(Ok(()), |counted| self.check_count(operation, range, counted))
    }

    fn learn_version(&mut self, pair: &Pair) {
        let states = self.keys.get_mut(pair.key.as_str()).filter(|_| pair.version != 0);
        for record in states.into_iter().flatten().flatten() {
            record.min_version = pair.version;
            record.max_version = pair.version;
        }
    }

    fn check_count(&self, operation: &'r Operation, range: &Range, counted: i64) -> Checked<'r> {
        let most = self.scan(range).count();
        let least = self.scan(range).filter(|(_, it)| it.iter().all(Option::is_some)).count();
        if usize::try_from(counted).is_ok_and(|counted| (least..=most).contains(&counted)) {
            return Ok(());
        }
        let from = if least == most { String::new() } else { format!("{least} to ") };
        let fact =
            format!("at revision {} the range had {from}{}", self.revision, count(most, "key"));
        Err(Violation::new(AnomalyKind::WrongCount, operation, format!("counted {counted}"))
            .given(None, fact))
    }

    fn scan(&self, range: &Range) -> impl Iterator<Item = (&&'r str, &Vec<State<'r>>)> {
        let from = (std::ops::Bound::Included(range.start.as_str()), std::ops::Bound::Unbounded);
        self.keys.range::<str, _>(from).take_while(|(key, _)| range.contains(key))
    }

    /// Keeps the states of `key` that fit a result. Returns false, and keeps all, if none does.
    fn narrow(
        &mut self,
        key: &'r str,
        operation: &'r Operation,
        fits: &dyn Fn(&State<'r>) -> bool,
    ) -> bool {
        let states = self.states(key);
        if states.iter().all(fits) {
            return true;
        }
        let rest: Vec<_> = states.iter().copied().filter(fits).collect();
        if rest.is_empty() {
            return false;
        }
        self.set(key, rest, Some(operation));
        true
    }

    fn contradict(
        &self,
        kind: AnomalyKind,
        key: &'r str,
        operation: &'r Operation,
        claim: &str,
    ) -> Violation<'r> {
        let describe = |state: &State<'_>| state.map_or("no value".to_owned(), |it| it.describe());
        let states: Vec<_> = self.states(key).iter().map(describe).collect();
        let had = abbreviate(&format!("{key:?} had {}", states.join(" or ")));
        let source = self.sources.get(key).map(|source| Source::Request(source));
        let mut violation = Violation::new(kind, operation, claim.to_owned())
            .given(source, format!("at revision {} {had}", self.revision));
        violation.key = Some(key);
        violation
    }
}
