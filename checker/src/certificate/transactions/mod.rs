//! Verifies claims about isolation levels by running transactions, without any graph.
//!
//! A valid claim lists an execution, which is run once. An invalid one lists a few transactions, of which
//! every execution is tried. The steps come from the checker's [`Table`](crate::algorithms::isolation::Table); which
//! write a read saw, and all that follows from it, is worked out here again.

mod ambiguous;
mod execution;
mod recorded;
mod sources;
mod visibility;

use std::borrow::Cow;
use std::collections::BTreeSet;

use self::execution::Execution;
use self::recorded::Recorded;
use crate::algorithms::isolation::{ReadSource, Unwritten};
use crate::event::Value;
use crate::history::History;
use crate::level::{ClientOrder, Level};

/// How many steps are tried for a witness, times the number of its transactions.
const WORK_MOST: usize = 50_000_000;

/// Returns an error unless `order` is an execution of `history` under `level`. `sources` may name the writes
/// that ambiguous reads saw.
pub(super) fn keep(
    history: &History,
    initial: &Value,
    level: Level,
    order: &[usize],
    sources: &[ReadSource],
) -> Result<(), String> {
    let history = starting_with(history, initial)?;
    let mut all = Recorded::of(&history, Unwritten::Garbage)?;
    if let Some(why) = all.incomplete {
        return Err(why);
    }
    if level != observable(&history, level) {
        return Err("the history has no real-time order".to_owned());
    }
    all.resolve_by(order, sources);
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
    history: &History,
    initial: &Value,
    is_initial_unknown: bool,
    level: Level,
    witness: &[usize],
) -> Result<(), String> {
    let history = starting_with(history, initial)?;
    let all = Recorded::of(&history, Unwritten::of(&history, is_initial_unknown))?;
    let (level, erasable) =
        (observable(&history, level), (!all.repeated.is_empty()).then(|| all.clone()));
    let refute = |mut few: Recorded<'_>, erases| {
        few.keep(witness, level, erases);
        have_no_execution(&few, level, &mut 0)
    };
    refute(all, false).or_else(|why| refute(erasable.ok_or(why)?, true))
}

fn starting_with<'h>(history: &'h History, initial: &Value) -> Result<Cow<'h, History>, String> {
    if history.ledger().value(history.ledger().initial(None)) == *initial {
        return Ok(Cow::Borrowed(history));
    }
    crate::ledger::Words::default().datum(initial).ok_or("a register holds a value, not a map")?;
    Ok(Cow::Owned(history.clone().starting_with(initial)))
}

/// Returns `level` without an order of clients that `history` does not record.
fn observable(history: &History, level: Level) -> Level {
    let has_order = history.ledger().has_real_time();
    if has_order { level } else { Level { order: level.order.min(ClientOrder::Process), ..level } }
}

/// Tries every execution, for each way to resolve as many ambiguous reads as it takes.
fn have_no_execution(few: &Recorded<'_>, level: Level, work: &mut usize) -> Result<(), String> {
    try_every_order(few, level, work).or_else(|why| {
        let mut variants = few.resolve_first().filter(|_| *work <= WORK_MOST).ok_or(why)?;
        // Copies cost far more than steps. This also bounds the depth of the recursion.
        *work += WORK_MOST / 1_000;
        variants.try_for_each(|variant| have_no_execution(&variant, level, work))
    })
}

fn try_every_order(few: &Recorded<'_>, level: Level, work: &mut usize) -> Result<(), String> {
    let (mut open, mut seen) = (vec![Execution::new(level)], BTreeSet::new());
    while let Some(execution) = open.pop() {
        if execution.unexplained(few).is_none() {
            return Err("the transactions of the counterexample have an execution".to_owned());
        }
        for transaction in few.all.values() {
            *work += few.all.len();
            let mut next = execution.clone();
            if next.step(few, transaction).is_ok()
                && !few.all.values().any(|other| next.excludes(few, other))
                && seen.insert(next.essence())
            {
                open.push(next);
            }
        }
        if *work > WORK_MOST {
            return Err("the counterexample has too many executions to try them all".to_owned());
        }
    }
    Ok(())
}
