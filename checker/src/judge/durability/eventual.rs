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

use crate::durability::{Act, Key, Role};
use crate::event::Value;
use crate::finding::{Anomaly, Checker, Finding};
use crate::histories::prose::{LabelledOperations, count};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::Datum;
use crate::model::{ModelName, Taken};
use crate::operation::Operation;
use crate::verdict::tally::{Judgement, Tally};

/// The most distinct sums that are computed. With more, any sum between the smallest and the
/// largest is accepted.
const SUMS_MOST: usize = 1 << 16;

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
        let keys = Key::all(history, &self.keyspace);
        let judged = keys.iter().map(|key| (key.name().to_owned(), key.len(), judge(key)));
        Tally::of(judged).finding(
            self.name(),
            &self.keyspace,
            "with every update in the final reads",
        )
    }
}

fn judge(key: &Key<'_>) -> Judgement {
    let taken = key.taken();
    let misses: fn(&Key<'_>, &Act<'_>) -> Option<Anomaly> = match taken {
        Taken::For(ModelName::Counter) => wrong_sum,
        Taken::For(ModelName::Set) => wrong_elements,
        Taken::Foreign(foreign) => return Judgement::Open(foreign.why().to_owned()),
        other => {
            let why = format!("its inferred model is {other}; only counters and sets are checked");
            return Judgement::Open(why);
        }
    };
    let is_last = |act: &Act<'_>| act.role == Role::Read && act.is_ok() && act.is_final();
    let reads: Vec<Act<'_>> = key.acts().filter(is_last).collect();
    let Some(first) = reads.first() else {
        return Judgement::Open("no answered read is marked as final (:final? true)".to_owned());
    };
    let strange = key
        .acts()
        .filter(Act::may_have_happened)
        .find(|act| !matches!(act.role, Role::Read | Role::ReplicaRead | Role::Add));
    if let Some(strange) = strange {
        return Judgement::Open(format!("the effect of {} on it is unknown", strange.function()));
    }
    if let Some(anomaly) = reads.iter().find_map(|read| misses(key, read)) {
        return Judgement::Broken(vec![anomaly]);
    }
    let held = |read: &Act<'_>| {
        let mut members = read.shown().to_vec();
        members.sort_unstable();
        members
    };
    if reads.iter().any(|read| held(read) != held(first)) {
        let why = "its final reads differ in what indeterminate updates may have added";
        return Judgement::Open(why.to_owned());
    }
    Judgement::Kept
}

/// Returns the adds that `read` must show, and those that it may show.
fn adds<'h>(key: &Key<'h>, read: &Act<'h>) -> (Vec<Act<'h>>, Vec<Act<'h>>) {
    let begun = |add: &Act<'h>| {
        add.role == Role::Add && add.may_have_happened() && add.begin() < read.end()
    };
    key.acts().filter(begun).partition(|add| add.precedes(read))
}

fn wrong_sum(key: &Key<'_>, read: &Act<'_>) -> Option<Anomaly> {
    let sum = match read.entry.reply {
        Datum::Nil => 0,
        reply => i128::from(reply.number()?),
    };
    let (due, open) = adds(key, read);
    let amount = |add: &Act<'_>| add.entry.argument.number().map(i128::from);
    let initial = key.initial().number().unwrap_or(0);
    let due = i128::from(initial) + due.iter().filter_map(amount).sum::<i128>();
    let mut sums = BTreeSet::from([due]);
    for amount in open.iter().filter_map(amount) {
        if sums.len() > SUMS_MOST {
            return None;
        }
        let more: Vec<i128> = sums.iter().map(|sum| sum + amount).collect();
        sums.extend(more);
    }
    if sums.contains(&sum) {
        return None;
    }
    let operation = read.operation();
    let cast = LabelledOperations::new([&operation]);
    let beyond = match open.len() {
        0 => String::new(),
        open => format!(", with or without any of {} that had no answer", count(open, "add")),
    };
    let sentence = format!(
        "Then {} must return {due}, the sum of all adds acknowledged before it{beyond}. However it returned \
         {sum}: a contradiction.",
        cast.label(&operation),
    );
    Some(anomaly("lost update", &cast, &operation, &sentence))
}

fn wrong_elements(key: &Key<'_>, read: &Act<'_>) -> Option<Anomaly> {
    let shown: BTreeSet<Datum> = read.members()?.iter().copied().collect();
    let (due, open) = adds(key, read);
    let operation = read.operation();
    if let Some(add) = due.iter().find(|add| !shown.contains(&add.entry.argument)) {
        let add = add.operation();
        let cast = LabelledOperations::new([&add, &operation]);
        let sentence = format!(
            "Then {} comes before {read}, because {}, and nothing removes {element}. However \
             {read} misses {element} in the quiescent cluster: it is lost, a contradiction.",
            cast.label(&add),
            cast.before(&add, &operation),
            read = cast.label(&operation),
            element = add.argument,
        );
        return Some(anomaly("lost element", &cast, &operation, &sentence));
    }
    let added: BTreeSet<Datum> = due.iter().chain(&open).map(|add| add.entry.argument).collect();
    let phantom: &Value = &read.value(*shown.difference(&added).next()?);
    let cast = LabelledOperations::new([&operation]);
    let sentence = format!(
        "Then {} shows {phantom}, however no operation can have added it by then: a contradiction.",
        cast.label(&operation)
    );
    Some(anomaly("read of a value never written", &cast, &operation, &sentence))
}

fn anomaly(name: &str, cast: &LabelledOperations<'_>, read: &Operation, sentence: &str) -> Anomaly {
    let because = format!("{} {sentence}", cast.introduction());
    Anomaly {
        name: name.to_owned(),
        key: read.key.clone(),
        witness: cast.witness(),
        because,
        cycle: Vec::new(),
    }
}
