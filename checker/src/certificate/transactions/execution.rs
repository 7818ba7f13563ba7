//! A store that runs transactions in a given order, and refuses what its isolation level forbids.
//!
//! | isolation | a read returns, besides the writes of its own transaction |
//! |---|---|
//! | serializable | the state when its transaction runs, all at once |
//! | snapshot isolation | the state when its transaction starts; no two open ones write one key |
//! | prefix | the state when its transaction starts |
//! | from monotonic atomic view to parallel snapshot isolation | as under read committed, and see `visibility` |
//! | cursor stability | as under read committed, but the current state of a key that its transaction writes |
//! | read committed | the state after any earlier commit |
//! | read uncommitted | anything that another transaction writes, of a list in the final order |

use std::collections::{BTreeMap, BTreeSet};

use super::recorded::{Id, Recorded, Transaction};
use super::visibility::Commits;
use crate::level::{ClientOrder, Isolation, Level};

/// The state of an execution.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Execution {
    level: Level,
    /// The elements of each list, and the value of each register unless it is the initial one.
    state: BTreeMap<Id, Vec<Id>>,
    /// The highest version that the store gave to a committed value of each key.
    versions: BTreeMap<Id, i64>,
    open: BTreeSet<usize>,
    committed: BTreeSet<usize>,
    /// The latest invocation among started transactions: of each process, or of all.
    latest: BTreeMap<Option<u32>, usize>,
    commits: Commits,
}

impl Execution {
    pub(super) fn new(level: Level) -> Execution {
        let (state, versions, latest) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        Execution {
            level,
            state,
            versions,
            open: BTreeSet::new(),
            committed: BTreeSet::new(),
            latest,
            commits: Commits::default(),
        }
    }

    /// Returns a copy without what has no bearing on how the execution can continue.
    pub(super) fn essence(&self) -> Execution {
        Execution { commits: self.commits.by_key(), ..self.clone() }
    }

    /// Runs `transaction`; under prefix and snapshot isolation starts it, or commits it if it is open.
    /// *Errors* with the reason if that is impossible now.
    pub(super) fn step(
        &mut self,
        all: &Recorded<'_>,
        transaction: &Transaction<'_>,
    ) -> Result<(), &'static str> {
        let line = transaction.operation.line();
        if !self.open.remove(&line) {
            self.start(all, transaction)?;
            if matches!(self.level.isolation, Isolation::Prefix | Isolation::Snapshot) {
                self.open.insert(line);
                return Ok(());
            }
        }
        self.commit(all, transaction)
    }

    fn start(
        &mut self,
        all: &Recorded<'_>,
        transaction: &Transaction<'_>,
    ) -> Result<(), &'static str> {
        let operation = transaction.operation;
        if !operation.may_have_happened() || self.committed.contains(&operation.line()) {
            return Err("failed, or appears twice in the order");
        }
        let is_written = |key| transaction.writes().any(|write| write.0 == key);
        let mut held = self.open.iter().flat_map(|line| all.all[line].writes());
        if self.level.isolation == Isolation::Snapshot && held.any(|write| is_written(write.0)) {
            return Err("writes a key that an open transaction writes");
        }
        if !transaction.reads().all(|(key, result, own)| self.can_return(all, key, result, &own)) {
            return Err("returned a value that it cannot read at its place in the order");
        }
        let is_overwritten = |(key, result, own): (Id, &[Id], Vec<Id>)| {
            own.is_empty() && is_written(key) && result != self.state(key)
        };
        if self.level.isolation == Isolation::CursorStability
            && transaction.reads().any(is_overwritten)
        {
            return Err("writes a key that has changed since it read it");
        }
        if self.commits.are_missed_by(all, transaction, self.level) {
            return Err("misses a write that it must see");
        }
        let latest = self.latest.entry(transaction.session(self.level)).or_default();
        *latest = operation.invoked.max(*latest);
        Ok(())
    }

    /// Whether a read of `key` can return `result` now, after its transaction wrote `own`.
    fn can_return(&self, all: &Recorded<'_>, key: Id, result: &[Id], own: &[Id]) -> bool {
        let (state, is_list) = (self.state(key), all.lists.contains(&key));
        let is_committed = |value: &Id| {
            all.writer(key, *value).is_some_and(|writer| {
                self.committed.contains(&writer.operation.line()) && writer.ends_with(key, *value)
            })
        };
        match (self.level.isolation, own.last()) {
            (_, Some(last)) if !is_list => result == [*last],
            // The rest is checked against the final state.
            (Isolation::ReadUncommitted, _) => result.ends_with(own),
            (isolation, None) if !isolation.implies(Isolation::Prefix) => {
                (!is_list || state.starts_with(result)) && result.last().is_none_or(is_committed)
            }
            _ => result.strip_suffix(own) == Some(state),
        }
    }

    fn commit(
        &mut self,
        all: &Recorded<'_>,
        transaction: &Transaction<'_>,
    ) -> Result<(), &'static str> {
        if self.is_overtaken(transaction) {
            return Err("commits after the start of a transaction that must follow it");
        }
        for (key, value) in transaction.writes() {
            let state = self.state.entry(key).or_default();
            if !all.lists.contains(&key) {
                state.clear();
            }
            state.push(value);
            let given =
                all.versions.get(&(key, value)).filter(|_| transaction.ends_with(key, value));
            if given.is_some_and(|given| self.versions.insert(key, *given) > Some(*given)) {
                return Err("commits after a write with a higher version");
            }
        }
        self.commits.add(transaction, self.level);
        self.committed.insert(transaction.operation.line());
        Ok(())
    }

    fn state(&self, key: Id) -> &[Id] {
        self.state.get(&key).map_or(&[], Vec::as_slice)
    }

    /// Whether a transaction has started that must come after `transaction`.
    fn is_overtaken(&self, transaction: &Transaction<'_>) -> bool {
        let latest = self.latest.get(&transaction.session(self.level));
        let ended = transaction.operation.acknowledged();
        self.level.order != ClientOrder::Any && ended.zip(latest).is_some_and(|(end, it)| end < *it)
    }

    /// Returns the elements of `result` that may have been committed.
    fn without_failed(all: &Recorded<'_>, key: Id, result: &[Id]) -> Vec<Id> {
        let has_failed = |value: &Id| {
            all.writer(key, *value).is_some_and(|writer| !writer.operation.may_have_happened())
        };
        result.iter().copied().filter(|value| !has_failed(value)).collect()
    }

    /// Whether `transaction` is acknowledged, and no continuation of this execution can explain it.
    pub(super) fn excludes(&self, all: &Recorded<'_>, transaction: &Transaction<'_>) -> bool {
        let line = transaction.operation.line();
        let is_done = self.committed.contains(&line);
        let must_be_fresh = self.level.isolation.implies(Isolation::Prefix)
            && !is_done
            && !self.open.contains(&line);
        let is_lost = |(key, result, own): (Id, &[Id], Vec<Id>)| {
            let state = self.state(key);
            if all.lists.contains(&key) {
                let result = Execution::without_failed(all, key, result);
                return !result.starts_with(state)
                    && (must_be_fresh || !state.starts_with(&result));
            }
            let is_past = |value: &Id| {
                all.writer(key, *value)
                    .is_none_or(|it| self.committed.contains(&it.operation.line()))
            };
            must_be_fresh && own.is_empty() && result != state && result.iter().all(is_past)
        };
        !is_done && self.is_overtaken(transaction) || transaction.reads().any(is_lost)
    }

    /// Returns a transaction that the execution does not explain if it ends here.
    pub(super) fn unexplained(&self, all: &Recorded<'_>) -> Option<usize> {
        let is_explained = |transaction: &Transaction<'_>| {
            let line = transaction.operation.line();
            let is_visible = |(key, result, own): (Id, &[Id], Vec<Id>)| {
                let is_list = all.lists.contains(&key);
                let is_written = |value: &Id| {
                    let writer = all.writer(key, *value).map(|writer| writer.operation.line());
                    writer.is_some_and(|writer| writer != line || own.contains(value))
                };
                // A store gives versions only to what took effect.
                let lacks_commit = |value: &Id| {
                    let writer = all.writer(key, *value).filter(|it| it.ends_with(key, *value));
                    all.versions.contains_key(&(key, *value))
                        && writer.map(|writer| writer.operation).is_some_and(|writer| {
                            writer.may_have_happened() && !self.committed.contains(&writer.line())
                        })
                };
                result.iter().all(is_written)
                    && !result.iter().any(lacks_commit)
                    && BTreeSet::from_iter(result).len() == result.len()
                    && (!is_list
                        || self
                            .state(key)
                            .starts_with(&Execution::without_failed(all, key, result)))
            };
            self.committed.contains(&line) && transaction.reads().all(is_visible)
        };
        let mut acknowledged = all.all.iter().filter(|(_, it)| it.operation.is_ok());
        acknowledged.find(|(_, it)| !is_explained(it)).map(|(line, _)| *line)
    }
}
