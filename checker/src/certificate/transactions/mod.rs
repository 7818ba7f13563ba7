//! Verifies claims about isolation levels by running transactions, without any graph.
//!
//! A valid claim lists an execution, which is run once. An invalid one lists a few transactions, of which
//! every execution is tried.

mod execution;
mod recorded;

use std::collections::BTreeSet;

use self::execution::Execution;
use self::recorded::Recorded;
use crate::event::Value;
use crate::level::Level;
use crate::operation::Operation;

/// How many steps are tried for a witness, times the number of its transactions.
const WORK_MOST: usize = 50_000_000;

/// Returns an error unless `order` is an execution of `operations` under `level`.
pub(super) fn keep(
    operations: &[Operation],
    initial: &Value,
    level: Level,
    order: &[usize],
) -> Result<(), String> {
    let all = Recorded::of(operations, initial)?;
    if !all.ambiguous.is_empty() {
        return Err("a key gets one value twice, or is both a list and a register".to_owned());
    }
    let mut execution = Execution::new(level);
    for line in order {
        let transaction = all.all.get(line).ok_or(format!("line {line} invokes no transaction"))?;
        execution.step(&all, transaction).map_err(|why| format!("line {line} {why}"))?;
    }
    match execution.unexplained(&all) {
        Some(line) => {
            Err(format!("the order leaves out line {line}, or does not explain its reads"))
        }
        None => Ok(()),
    }
}

/// Returns an error unless the transactions at the lines of `witness` have no execution under `level`.
pub(super) fn are_broken(
    operations: &[Operation],
    initial: &Value,
    level: Level,
    witness: &[usize],
) -> Result<(), String> {
    let mut few = Recorded::of(operations, initial)?;
    few.keep(witness);
    let (mut open, mut seen, mut work) = (vec![Execution::new(level)], BTreeSet::new(), 0);
    while let Some(execution) = open.pop() {
        if execution.unexplained(&few).is_none() {
            return Err("the transactions of the witness have an execution".to_owned());
        }
        for transaction in few.all.values() {
            work += few.all.len();
            let mut next = execution.clone();
            if next.step(&few, transaction).is_ok()
                && !few.all.values().any(|other| next.excludes(&few, other))
                && seen.insert(next.clone())
            {
                open.push(next);
            }
        }
        if work > WORK_MOST {
            return Err("the witness has too many executions to try them all".to_owned());
        }
    }
    Ok(())
}
