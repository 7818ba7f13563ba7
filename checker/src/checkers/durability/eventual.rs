//! Checks that the final reads return every acknowledged update.
//!
//! This is the property of a counter or a set whose replicas converge. While updates are running,
//! reads may miss any of them, but must invent none. A read that is marked as final (`:final? true`)
//! must return every update that was acknowledged, or shown by an earlier read that is not final. If
//! final reads differ in the remaining indeterminate updates, the verdict is unknown.
//!
//! Source: Maelstrom's `pn-counter` and `g-set`. Difference: there final reads need not agree.

use hashbrown::HashSet;

use crate::AnomalyKind;
use crate::algorithms::durability::{Act, Key, Origins, Role};
use crate::checkers::objects::{Decided, Report, counter};
use crate::finding::{Checker, Finding};
use crate::gaps::reason::Reason;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry};
use crate::model::{ModelName, Taken};

/// Checks that counters and sets converge.
pub struct Eventual {
    keyspace: Keyspace,
}

impl Eventual {
    /// Checks the keys of `keyspace`.
    pub fn new(keyspace: impl Into<Keyspace>) -> Eventual {
        Eventual { keyspace: keyspace.into() }
    }
}

impl Checker for Eventual {
    fn name(&self) -> &'static str {
        "eventual"
    }

    fn check(&self, history: &History) -> Finding {
        let mut report = Report::new(history);
        let is_counter = |key: Key<'_>| key.taken() == Taken::For(ModelName::Counter);
        let has_counters = Key::all(history, &self.keyspace).into_iter().any(is_counter);
        for key in Key::all(history, &self.keyspace) {
            let decided = check_key(&mut report, &key, has_counters);
            report.finish_key(key.name(), key.len(), decided);
        }
        report.finding(self.name(), &self.keyspace, "with every update in the final reads")
    }
}

fn check_key(report: &mut Report<'_>, key: &Key<'_>, has_counters: bool) -> Decided {
    let model = match key.taken() {
        Taken::For(model @ (ModelName::Counter | ModelName::Set)) => model,
        // A counter that was only read looks like a register.
        Taken::For(ModelName::Register) if has_counters => ModelName::Counter,
        Taken::Foreign(foreign) => return Err(foreign.undecided()),
        other => {
            return Err(Reason::UnsupportedOperation.because(format!(
                "its inferred model is {other}; only counters and sets are checked"
            )));
        }
    };
    let is_final_read = |act: &Act<'_>| act.role == Role::Read && act.is_ok() && act.is_final();
    let reads: Vec<Act<'_>> = key.acts().filter(is_final_read).collect();
    let is_known = |act: &Act<'_>| matches!(act.role, Role::Read | Role::ReplicaRead | Role::Add);
    if let Some(unknown) = key.acts().find(|act| act.may_have_happened() && !is_known(act)) {
        return Err(Reason::UnsupportedOperation
            .because(format!("the effect of {} on it is unknown", unknown.function())));
    }
    if model == ModelName::Counter {
        counter::check_eventual(report, &key.acts().map(|act| act.entry).collect::<Vec<_>>())?;
    } else {
        check_set(report, key)?;
    }
    let first = reads.first().ok_or_else(|| {
        Reason::NoFinalRead.because("no answered read is marked as final (:final? true)")
    })?;
    let last = reads.iter().max_by_key(|read| read.entry.completed).unwrap_or(first);
    if key.acts().any(|act| act.role == Role::Add && act.is_ok() && last.precedes(&act)) {
        return Err(Reason::NoFinalRead.because("it has no final read after its last add"));
    }
    let result = |read: &Act<'_>| {
        let mut members = read.shown().to_vec();
        members.sort_unstable();
        members
    };
    if reads.iter().any(|read| result(read) != result(first)) {
        return Err(Reason::TooManyIndeterminate
            .because("its final reads differ in what indeterminate updates may have added"));
    }
    Ok(())
}

/// Checks the reads of a set in order of completion.
fn check_set(report: &mut Report<'_>, key: &Key<'_>) -> Decided {
    let origins = Origins::of(key);
    let first_adds: Vec<u32> = origins.first_writers().map(|add| add.entry.invoked).collect();
    // For each element, by its index, the first operation to complete that acknowledged or showed it.
    let mut known = vec![None; first_adds.len()];
    let mut acts: Vec<_> =
        key.acts().filter(|act| act.is_ok() && act.role != Role::ReplicaRead).collect();
    acts.sort_by_key(|act| act.entry.completed);
    let mut decided = Ok(());
    for act in acts {
        if act.role == Role::Add {
            let number = origins.number(act.entry.argument).expect("every add has a number");
            known[number].get_or_insert((act.entry.argument, act.entry));
            continue;
        }
        let Some(elements) = act.members() else {
            decided =
                Err(Reason::UnsupportedOperation
                    .because("a read returned neither a number nor a set"));
            continue;
        };
        let is_final = act.is_final();
        if is_final {
            known_elements_are_read(report, &known, &act);
        }
        for &element in elements {
            let number = origins.number(element).filter(|it| first_adds[*it] < act.entry.completed);
            let Some(number) = number else {
                let phantom = act.value(element);
                report.add(AnomalyKind::ReadOfValueNeverWritten, [act.entry], |[read]| {
                    format!("Then {read} returned {phantom}. However no operation can have added it by then")
                });
                continue;
            };
            if !is_final {
                known[number].get_or_insert((element, act.entry));
            }
        }
    }
    decided
}

fn known_elements_are_read(
    report: &mut Report<'_>,
    known: &[Option<(Datum, &Entry)>],
    read: &Act<'_>,
) {
    let elements: HashSet<_> = read.shown().iter().collect();
    let due = known.iter().flatten().filter(|(_, proof)| proof.precedes(read.entry));
    let missing = due.filter(|(element, _)| !elements.contains(element));
    let Some((element, proof)) = missing.min_by_key(|(element, _)| element) else { return };
    let element = read.value(*element);
    report.add(AnomalyKind::LostElement, [proof, read.entry], |[proof, read]| {
        format!(
            "Then {proof} was acknowledged before {read} began, and nothing removes {element}. \
             However {read} misses {element} in the quiescent cluster"
        )
    });
}
