//! Finds the writes of indeterminate transactions in a reply.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Ended, History, Value};

use super::micro_op::{self, MicroOp};
use crate::reply_parts::{ReplyPart, SplitReply};

/// Returns what splits a reply into one part for each list or register.
pub(super) fn split(history: &History, has_lists: bool) -> SplitReply {
    // For each database, pairs of a key and a value.
    let mut writes = BTreeMap::<String, BTreeSet<(i64, i64)>>::new();
    for operation in history.operation_refs().filter(|it| it.outcome() == Ended::Info) {
        let steps = micro_op::decode(&operation.argument()).unwrap_or_default();
        let updates = steps.iter().filter(|it| !it.is_read()).map(|it| (it.key, it.number()));
        writes.entry(operation.key().unwrap_or_default().to_owned()).or_default().extend(updates);
    }
    Box::new(move |read, reply| {
        let Some(steps) = micro_op::decode(reply) else {
            return vec![ReplyPart::certain(reply.clone())];
        };
        let writes = writes.get(&read.key);
        let part = |MicroOp { key, value, .. }| {
            let is_indeterminate = |number| writes.is_some_and(|it| it.contains(&(key, number)));
            match value.elements().filter(|_| has_lists) {
                Some(elements) => {
                    let (shown, rest) = elements.iter().partition(|it| is_indeterminate(**it));
                    ReplyPart::itemized(Value::Set(rest), shown)
                }
                None if value.number().is_some_and(is_indeterminate) => ReplyPart::replaced(value),
                None => ReplyPart::certain(value),
            }
        };
        steps.into_iter().map(part).collect()
    })
}
