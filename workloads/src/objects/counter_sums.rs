//! Finds the indeterminate adds in the value of a counter.

use std::collections::BTreeMap;

use checker::{Function, History, Outcome, Value};

use crate::reply_parts::{ReplyPart, SplitReply};

/// A counter with more possible values is opaque.
const SUMS_MAX: usize = 4096;

/// The values that one counter can have once it has every acknowledged add.
struct Sums {
    acknowledged: i64,
    /// For each excess over that, the indeterminate adds that make it up. `None`: several choices do.
    excesses: BTreeMap<i64, Option<Vec<i64>>>,
}

pub(super) fn split(history: &History) -> SplitReply {
    let mut counters = BTreeMap::<String, Sums>::new();
    let adds = history.operation_refs().filter(|it| *it.f() == Function::Add);
    for add in adds.map(checker::OperationRef::to_operation) {
        if let (Some(key), Some(amount)) = (&add.key, add.argument.number()) {
            counters.entry(key.clone()).or_insert_with(Sums::new).add(amount, &add.outcome);
        }
    }
    Box::new(move |read, reply| {
        let part = counters.get(&read.key).and_then(|it| it.explain(reply));
        vec![part.unwrap_or_else(|| ReplyPart::certain(reply.clone()))]
    })
}

impl Sums {
    fn new() -> Sums {
        Sums { acknowledged: 0, excesses: [(0, Some(Vec::new()))].into() }
    }

    fn add(&mut self, amount: i64, outcome: &Outcome) {
        match outcome {
            Outcome::Ok(_) => self.acknowledged = self.acknowledged.saturating_add(amount),
            Outcome::Info if self.excesses.len() <= SUMS_MAX => {
                for (excess, adds) in self.excesses.clone() {
                    let adds = adds.map(|it| [it, vec![amount]].concat());
                    let entry = self.excesses.entry(excess.saturating_add(amount));
                    entry.and_modify(|it| *it = None).or_insert(adds);
                }
            }
            Outcome::Info | Outcome::Fail => {}
        }
    }

    /// Returns `None` if no choice of indeterminate adds leads to `reply`.
    fn explain(&self, reply: &Value) -> Option<ReplyPart> {
        if self.excesses.len() > SUMS_MAX {
            return Some(ReplyPart::replaced(reply.clone()));
        }
        // A counter that was never added to may be missing.
        let value = reply.number().or(reply.is_nil().then_some(0))?;
        let excess = value.checked_sub(self.acknowledged)?;
        let rest = Value::Int(self.acknowledged);
        Some(match self.excesses.get(&excess)? {
            Some(adds) => ReplyPart::itemized(rest, adds.clone()),
            None => ReplyPart { rest: Some(rest), ..ReplyPart::replaced(Value::Set(vec![excess])) },
        })
    }
}
