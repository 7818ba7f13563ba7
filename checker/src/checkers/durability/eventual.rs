//! Checks that the final reads return every acknowledged update.
//!
//! This is the promise of a counter or a set whose replicas converge: while updates are running,
//! reads may miss any of them and may disagree. Only reads marked as final (`:final? true`) are
//! checked, which ran after all was at rest. Each must return every update that had been
//! acknowledged when it began, and beyond that only updates without an answer. So final reads
//! agree, except about unanswered updates; if they differ in those, the verdict is unknown.
//!
//! Source: Maelstrom's `pn-counter` and `g-set`. Difference: there final reads need not agree.

use std::collections::BTreeSet;

use crate::algorithms::durability::{Act, Key, Role};
use crate::checkers::objects::{Decided, Report, counter};
use crate::finding::{Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::Datum;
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
        for key in Key::all(history, &self.keyspace) {
            let decided = check_key(&mut report, &key);
            report.finish_key(key.name(), key.len(), decided);
        }
        report.finding(self.name(), &self.keyspace, "with every update in the final reads")
    }
}

fn check_key(report: &mut Report<'_>, key: &Key<'_>) -> Decided {
    let model = match key.taken() {
        Taken::For(model @ (ModelName::Counter | ModelName::Set)) => model,
        Taken::Foreign(foreign) => return Err(foreign.why().to_owned()),
        other => {
            return Err(format!(
                "its inferred model is {other}; only counters and sets are checked"
            ));
        }
    };
    let is_final_read = |act: &Act<'_>| act.role == Role::Read && act.is_ok() && act.is_final();
    let reads: Vec<Act<'_>> = key.acts().filter(is_final_read).collect();
    let first = reads.first().ok_or("no answered read is marked as final (:final? true)")?;
    let is_known = |act: &Act<'_>| matches!(act.role, Role::Read | Role::ReplicaRead | Role::Add);
    if let Some(unknown) = key.acts().find(|act| act.may_have_happened() && !is_known(act)) {
        return Err(format!("the effect of {} on it is unknown", unknown.function()));
    }
    if model == ModelName::Counter {
        counter::check_final_reads(report, &key.acts().map(|act| act.entry).collect::<Vec<_>>())?;
    } else {
        reads.iter().try_for_each(|read| read_has_the_added_elements(report, key, read))?;
    }
    let result = |read: &Act<'_>| {
        let mut members = read.shown().to_vec();
        members.sort_unstable();
        members
    };
    if reads.iter().any(|read| result(read) != result(first)) {
        return Err("its final reads differ in what indeterminate updates may have added".into());
    }
    Ok(())
}

fn read_has_the_added_elements(report: &mut Report<'_>, key: &Key<'_>, read: &Act<'_>) -> Decided {
    let elements = read.members().ok_or("a final read returned neither a number nor a set")?;
    let elements: BTreeSet<Datum> = elements.iter().copied().collect();
    let adds = key
        .acts()
        .filter(|add| add.role == Role::Add && add.may_have_happened() && add.begin() < read.end());
    let mut due = adds.clone().filter(|add| add.precedes(read));
    if let Some(lost) = due.find(|add| !elements.contains(&add.entry.argument)) {
        let element = lost.value(lost.entry.argument);
        report.add("lost element", [lost.entry, read.entry], |[add, read]| {
            format!(
                "Then {add} was acknowledged before {read} began, and nothing removes {element}. \
                 However {read} misses {element} in the quiescent cluster"
            )
        });
    } else if let Some(phantom) =
        elements.difference(&adds.map(|add| add.entry.argument).collect()).next()
    {
        let phantom = read.value(*phantom);
        report.add("read of a value never written", [read.entry], |[read]| {
            format!(
                "Then {read} returned {phantom}. However no operation can have added it by then"
            )
        });
    }
    Ok(())
}
