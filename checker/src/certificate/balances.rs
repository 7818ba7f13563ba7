//! Verifies claims about a bank by adding up its balances again.

use std::collections::BTreeMap;

use crate::event::{Function, Value};
use crate::operation::Operation;

/// Whether `reads` of one bank have different totals, or, unless `may_overdraw`, a negative balance.
fn disagree(reads: &[&Operation], may_overdraw: bool) -> Result<bool, String> {
    let mut totals = BTreeMap::new();
    for read in reads.iter().filter(|operation| operation.f == Function::Read) {
        let Some(reply) = read.reply() else { continue };
        let balances = balances(reply).ok_or(format!("line {} reads no balances", read.line()))?;
        if !read.argument.is_nil() {
            return Err(format!("line {} may read only some accounts", read.line()));
        }
        let total: i128 = balances.iter().copied().map(i128::from).sum();
        let is_overdrawn = !may_overdraw && balances.iter().any(|balance| *balance < 0);
        if is_overdrawn || *totals.entry(&read.key).or_insert(total) != total {
            return Ok(true);
        }
    }
    Ok(false)
}

fn balances(reply: &Value) -> Option<Vec<i64>> {
    let balance = |account: &Value| match account {
        Value::Set(pair) if pair.len() == 2 => Some(pair[1]),
        Value::List(pair) if pair.len() == 2 => pair[1].number().or(pair[1].is_nil().then_some(0)),
        _ => None,
    };
    match reply {
        Value::Set(balances) => Some(balances.clone()),
        Value::List(accounts) => accounts.iter().map(balance).collect(),
        _ => None,
    }
}

/// Returns an error unless all reads of each bank agree.
pub(super) fn agree(all: &[&Operation], may_overdraw: bool) -> Result<(), String> {
    if disagree(all, may_overdraw)? {
        Err("some read breaks the promise".to_owned())
    } else {
        Ok(())
    }
}

/// Returns an error unless the reads of `witness` break the promise, and money enters or leaves the bank
/// by no operation of `all`.
pub(super) fn are_broken(
    all: &[&Operation],
    witness: &[&Operation],
    may_overdraw: bool,
) -> Result<(), String> {
    let is_known = |it: &Operation| match (&it.f, &it.argument) {
        _ if witness.iter().all(|read| read.key != it.key) => true,
        (Function::Transfer, Value::List(fields)) => fields.len() >= 3,
        (f, _) => matches!(f, Function::Read | Function::ReadReplica) || !it.may_have_happened(),
    };
    if let Some(other) = all.iter().find(|operation| !is_known(operation)) {
        return Err(format!("line {} may have changed the total", other.line()));
    }
    if disagree(witness, may_overdraw)? {
        Ok(())
    } else {
        Err("the reads of the witness agree".to_owned())
    }
}
