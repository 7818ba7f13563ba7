//! Decides isolation levels by trying every order of commits. Shares nothing with the checker.
//!
//! For the levels that are defined by visibility, it also tries every set of earlier commits that a
//! transaction may see, and tests the axioms on it.

use std::sync::LazyLock;

use checker::{ClientOrder, History, Isolation, Level, Operation, Outcome, Value};

/// The value that a delete writes.
const NIL: i64 = 0;

static LEVELS: LazyLock<Vec<Level>> = LazyLock::new(|| Level::all().collect());

/// A step. The result of a read of a register is a list of at most one value.
struct Step {
    key: i64,
    written: Option<i64>,
    result: Vec<i64>,
    version: Option<i64>,
}

struct Transaction<'h> {
    operation: &'h Operation,
    steps: Vec<Step>,
}

impl Transaction<'_> {
    fn writes(&self, key: i64) -> impl Iterator<Item = i64> {
        self.steps.iter().filter(move |step| step.key == key).filter_map(|step| step.written)
    }

    fn precedes(&self, other: &Transaction<'_>, level: Level) -> bool {
        match level.order {
            ClientOrder::Any => false,
            ClientOrder::Process if self.operation.process != other.operation.process => false,
            _ => self.operation.precedes(other.operation),
        }
    }

    fn conflicts(&self, other: &Transaction<'_>) -> bool {
        self.steps.iter().any(|step| step.written.is_some() && other.writes(step.key).count() > 0)
    }
}

struct Oracle<'h> {
    all: Vec<Transaction<'h>>,
    has_lists: bool,
}

/// Returns whether `history` allows each of [`Level::all`].
pub(super) fn allowed(history: &History, has_lists: bool) -> Vec<bool> {
    decide(history, has_lists, vec![false; LEVELS.len()])
}

/// Returns whether `history` allows `level`.
pub(super) fn allows(history: &History, has_lists: bool, level: Level) -> bool {
    let others = LEVELS.iter().map(|it| *it != level).collect();
    !decide(history, has_lists, others).contains(&false)
}

/// Decides the levels that are not `allowed` yet.
fn decide(history: &History, has_lists: bool, mut allowed: Vec<bool>) -> Vec<bool> {
    let oracle = Oracle { all: history.operations().iter().map(parse).collect(), has_lists };
    oracle.extend(&mut Vec::new(), &mut allowed);
    allowed
}

fn parse(operation: &Operation) -> Transaction<'_> {
    let Value::List(steps) = operation.reply().unwrap_or(&operation.argument) else { panic!() };
    let step = |step: &Value| {
        let Value::List(parts) = step else { panic!("{step}") };
        let is_read =
            matches!(&parts[0], Value::Text(name) | Value::Literal(name) if name.ends_with('r'));
        (operation.is_ok() || !is_read).then(|| Step {
            key: parts[1].to_string().bytes().fold(0, |key, byte| key << 8 | i64::from(byte)),
            written: (!is_read).then(|| parts[2].number().unwrap_or(NIL)),
            result: parts[2]
                .elements()
                .map_or_else(|| vec![parts[2].number().unwrap()], <[i64]>::to_vec),
            version: parts.get(3).and_then(Value::number),
        })
    };
    Transaction { operation, steps: steps.iter().filter_map(step).collect() }
}

impl<'h> Oracle<'h> {
    /// Tries `order` and everything that begins with it.
    fn extend<'a>(&'a self, order: &mut Vec<&'a Transaction<'h>>, allowed: &mut [bool]) {
        if !allowed.contains(&false) {
            return;
        }
        let is_absent = |it: &&Transaction<'_>| order.iter().all(|own| !std::ptr::eq(*own, *it));
        let absent: Vec<_> = self.all.iter().filter(is_absent).collect();
        if !absent.iter().any(|it| it.operation.is_ok()) && self.versions_ascend(order) {
            let fits = |level| (0..order.len()).all(|at| self.fits(order, at, level));
            // `fits` requires this at all levels but read uncommitted, and most orders fail it.
            let reads_committed = fits(Isolation::ReadCommitted.into());
            for (&level, is_allowed) in LEVELS.iter().zip(allowed.iter_mut()) {
                *is_allowed = *is_allowed
                    || (reads_committed || level.isolation == Isolation::ReadUncommitted)
                        && fits(level)
                        && self.has_views(order, &mut Vec::new(), level);
            }
        }
        for next in absent.into_iter().filter(|it| it.operation.outcome != Outcome::Fail) {
            order.push(next);
            self.extend(order, allowed);
            order.pop();
        }
    }

    /// Whether `order` has all writes that the store gave versions, in the order of these.
    fn versions_ascend(&self, order: &[&Transaction<'_>]) -> bool {
        let steps = || self.all.iter().flat_map(|it| &it.steps);
        let version = |key: i64, value: i64| {
            let same = || steps().filter(move |step| step.key == key && step.result == [value]);
            let own = same().filter(|step| step.written.is_some()).find_map(|step| step.version);
            own.or_else(|| same().find_map(|step| step.version))
        };
        steps().filter(|step| step.version.is_some()).all(|Step { key, .. }| {
            let of = |it: &Transaction<'_>| version(*key, it.writes(*key).last()?);
            let given: Vec<i64> = order.iter().filter_map(|it| of(it)).collect();
            let may_commit = self.all.iter().filter(|it| it.operation.outcome != Outcome::Fail);
            given.is_sorted() && given.len() == may_commit.filter_map(of).count()
        })
    }

    /// Whether the transaction at position `at` of `order` keeps `level`.
    fn fits(&self, order: &[&Transaction<'_>], at: usize, level: Level) -> bool {
        let own = order[at];
        let comes_first = |other: &&Transaction<'_>| other.precedes(own, level);
        let conflicts =
            |other: &&Transaction<'_>| level.isolation != Isolation::Prefix && other.conflicts(own);
        let mut reads = (0..own.steps.len()).filter(|index| own.steps[*index].written.is_none());
        let sees = |index: usize, commits: usize| self.sees(own, index, &order[..commits]);
        let has_snapshot = |commits: usize| {
            !order[commits..at].iter().any(|other| comes_first(other) || conflicts(other))
                && reads.clone().all(|index| sees(index, commits))
        };
        let is_committed = |index: usize| {
            let is_locked = level.isolation == Isolation::CursorStability
                && own.writes(own.steps[index].key).count() > 0;
            let earliest = if own_before(own, index).is_empty() && !is_locked { 0 } else { at };
            (earliest..=at).any(|commits| sees(index, commits))
        };
        !order[at..].iter().any(comes_first)
            && match level.isolation {
                Isolation::Serializable => has_snapshot(at),
                Isolation::Snapshot | Isolation::Prefix => {
                    (0..=at).any(has_snapshot) && reads.all(is_committed)
                }
                Isolation::ReadUncommitted => reads.all(|index| self.may_see(own, index, order)),
                _ => reads.all(is_committed),
            }
    }

    /// Whether the rest of `order` has views under `level`, given `views` of its first transactions.
    /// A view has a bit for each position that the transaction sees.
    fn has_views(&self, order: &[&Transaction<'_>], views: &mut Vec<u32>, level: Level) -> bool {
        use Isolation::{Causal, MonotonicAtomicView, ParallelSnapshot, ReadAtomic};
        let at = views.len();
        let Some(own) = order.get(at) else { return true };
        let reads = || (0..own.steps.len()).filter(|index| own.steps[*index].written.is_none());
        let explains = |view: u32, index: usize| {
            let visible = (0..at).filter(|other| view >> other & 1 == 1).map(|other| order[other]);
            // A list shows its first appends. With repeated elements, later ones could have the same values.
            let writers = (0..at).filter(|it| order[*it].writes(own.steps[index].key).count() > 0);
            let is_prefix = writers.map(|other| view >> other & 1 == 0).is_sorted();
            (is_prefix || !self.has_lists) && self.sees(own, index, &visible.collect::<Vec<_>>())
        };
        let keeps_axioms = |view: &u32| {
            (0..at).all(|other| {
                if view >> other & 1 == 1 {
                    return level.isolation == ReadAtomic || views[other] & !view == 0;
                }
                !(order[other].precedes(own, level)
                    || level.isolation == ParallelSnapshot && order[other].conflicts(own))
            })
        };
        let mut possible: Vec<u32> = match level.isolation {
            MonotonicAtomicView => reads().fold(vec![0], |before, index| {
                let has_grown = |view: &u32| before.iter().any(|old| old & !view == 0);
                (0..1 << at).filter(has_grown).filter(|view| explains(*view, index)).collect()
            }),
            ReadAtomic | Causal | ParallelSnapshot => (0..1 << at)
                .filter(keeps_axioms)
                .filter(|view| reads().all(|index| explains(*view, index)))
                .collect(),
            _ => return true,
        };
        if matches!(level.isolation, MonotonicAtomicView | ReadAtomic) {
            // Later transactions do not depend on this view.
            possible.truncate(1);
        }
        possible.into_iter().any(|view| {
            views.truncate(at);
            views.push(view);
            self.has_views(order, views, level)
        })
    }

    /// Whether step `index` of `own` returned the state after `commits`, with its own writes.
    fn sees(&self, own: &Transaction<'_>, index: usize, commits: &[&Transaction<'_>]) -> bool {
        let Step { key, result, .. } = &own.steps[index];
        let log = commits.iter().flat_map(|it| it.writes(*key)).chain(own_before(own, index));
        if self.has_lists {
            log.eq(result.iter().copied())
        } else {
            log.last().unwrap_or(NIL) == *result.first().unwrap_or(&NIL)
        }
    }

    /// Whether step `index` of `own` returned something that a dirty read can.
    fn may_see(&self, own: &Transaction<'_>, index: usize, order: &[&Transaction<'_>]) -> bool {
        let (Step { key, result, .. }, before) = (&own.steps[index], own_before(own, index));
        let is_known = |value: &i64| {
            let mut others = self.all.iter().filter(|it| !std::ptr::eq(*it, own));
            before.contains(value) || others.any(|it| it.writes(*key).any(|v| v == *value))
        };
        let appends = |value: &i64| {
            self.all.iter().flat_map(|it| it.writes(*key)).filter(|it| it == value).count()
        };
        let is_surplus =
            |value: &i64| result.iter().filter(|it| *it == value).count() > appends(value);
        if !result.iter().all(is_known) || result.iter().any(is_surplus) {
            return false;
        }
        if !self.has_lists {
            return before.is_empty() || before.last() == result.first().or(Some(&NIL));
        }
        let lasts = |value: &&i64| {
            let mut live = self.all.iter().filter(|it| it.operation.outcome != Outcome::Fail);
            live.any(|it| it.writes(*key).any(|v| v == **value))
        };
        let mut log =
            order.iter().flat_map(|it| it.writes(*key).map(|v| (v, std::ptr::eq(*it, own))));
        let others = result.len().saturating_sub(before.len());
        let mut shown = result.iter().enumerate().filter(|(_, value)| lasts(value));
        result.ends_with(&before)
            && shown.all(|(at, value)| log.next() == Some((*value, at >= others)))
    }
}

/// Returns what `own` wrote to the key of step `index` before that step.
fn own_before(own: &Transaction<'_>, index: usize) -> Vec<i64> {
    let same = own.steps[..index].iter().filter(|step| step.key == own.steps[index].key);
    same.filter_map(|step| step.written).collect()
}
