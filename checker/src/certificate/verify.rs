//! Verifies a certificate against the history it is about.

use std::collections::BTreeMap;

use hashbrown::HashSet;

use super::closure::alone;
use super::exhaust::{Time, no_order};
use super::object::{Duty, Kind};
use super::store::Store;
use super::{Certificate, Claim, OfKey, balances, elements, progress, transactions};
use crate::event::Function;
use crate::finding::Verdict;
use crate::histories::prose::of_key;
use crate::history::History;
use crate::ledger::{Datum, Entry, Ledger};
use crate::operation::Operation;
use crate::properties::Property;

/// Why a certificate is rejected. Line numbers start at one.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", of_key(key, why))]
pub struct Refuted {
    /// The key concerned; empty if the reason is about no single key.
    pub key: String,
    /// The reason.
    pub why: String,
}

/// Returns the verdict that `certificate` proves for `history`: the most severe of all keys. Every
/// key must have a claim. The verdict holds under the [assumption](Certificate::assumption) of the certificate.
pub fn verify(history: &History, certificate: &Certificate) -> Result<Verdict, Refuted> {
    let refuted = |key: &str, why: String| Refuted { key: key.to_owned(), why };
    if certificate.operations != history.ledger().entries().len() {
        return Err(refuted("", "it was made for a different history".to_owned()));
    }
    if let Some(line) = certificate.keys.iter().find_map(|of| unordered_read(history, of)) {
        return Err(refuted("", format!("line {line} reads a list as a set, which has no order")));
    }
    let (time, history) = match certificate.property {
        Property::Linearizability => (Time::Real, &*history.with_final_client_reads()),
        Property::Sequential => (Time::Session, history),
        _ => return of_all(history, certificate).map_err(|why| refuted("all keys", why)),
    };
    let mut keys = BTreeMap::<Option<&str>, Vec<&Operation>>::new();
    for operation in history.operations() {
        keys.entry(operation.key.as_deref()).or_default().push(operation);
    }
    // A replica read is no operation of the object.
    let is_answer =
        |operation: &&Operation| operation.is_ok() && operation.f != Function::ReadReplica;
    let mut verdicts = Vec::new();
    for of in &certificate.keys {
        let key = of.key.as_deref();
        let refuted = |why| refuted(key.unwrap_or_default(), why);
        let operations = keys.remove(&key);
        let operations =
            operations.ok_or_else(|| refuted("unknown or duplicate key".to_owned()))?;
        let verdict = judge(history.ledger(), time, &operations, of).map_err(refuted)?;
        // A claim about a key without any answered operation is true, but proves nothing.
        if operations.iter().any(is_answer) {
            verdicts.push(verdict);
        }
    }
    let mute = keys.into_iter().find(|(_, all)| all.iter().any(is_answer));
    match mute {
        Some((key, _)) => Err(refuted(
            key.unwrap_or_default(),
            "the certificate has no entry for this key".to_owned(),
        )),
        None => Ok(Verdict::worst(verdicts)),
    }
}

/// Returns a line of the claim whose operation reads a list as a set. An [`Operation`] has it sorted.
fn unordered_read(history: &History, of: &OfKey) -> Option<usize> {
    let (Claim::Valid { order: lines } | Claim::Invalid { witness: lines, .. }) = &of.claim else {
        return None;
    };
    let (entries, words) = (history.ledger().entries(), history.ledger().words());
    let has_appends = words.find(":append").or(words.find("append")).is_some();
    let is_set = |step: &Datum| matches!(words.members(*step), Some([_, _, it, ..]) if words.is_unordered(*it));
    let reads_set = |reply| match of.model {
        Some(Kind::Kv) => words.is_unordered(reply),
        _ => words.members(reply).is_some_and(|steps| steps.iter().any(is_set)),
    };
    if of.model != Some(Kind::Kv) && !has_appends {
        return None;
    }
    lines.iter().copied().find(|line| {
        let at = entries.binary_search_by_key(line, |entry| entry.invoked as usize + 1);
        at.is_ok_and(|at| reads_set(entries[at].reply))
    })
}

/// Verifies the claim about one key, whose operations are `all`. A claim that fails becomes
/// `Unknown` with the reason.
pub(crate) fn checked(ledger: &Ledger, time: Time, all: &[Operation], mut of: OfKey) -> OfKey {
    if let Err(why) = judge(ledger, time, &all.iter().collect::<Vec<&Operation>>(), &of) {
        of.claim = Claim::Unknown { why };
    }
    of
}

/// Verifies a claim about all keys together.
fn of_all(history: &History, certificate: &Certificate) -> Result<Verdict, String> {
    let (property, ledger) = (certificate.property, history.ledger());
    let [OfKey { key: None, initial, claim, model }] = &certificate.keys[..] else {
        return Err(format!("a certificate of {property} has one entry for all keys together"));
    };
    let all: Vec<&Entry> = ledger.entries().iter().collect();
    let every = || history.operations().iter().collect::<Vec<&Operation>>();
    let may_overdraw = property == Property::ConstantSum;
    let uncertified = || Err(format!("the property {property} has no certificates"));
    match claim {
        Claim::Unknown { .. } => Ok(Verdict::Unknown),
        Claim::Valid { order } => match property {
            Property::Causal | Property::Sessions => {
                Store::of(ledger, &all, initial).keeps(property, &named_entries(&all, order)?)
            }
            Property::Isolation(level) => {
                transactions::keep(history, initial, level, order, &certificate.sources)
            }
            Property::Bank | Property::ConstantSum => {
                balances::agree(&every(), &certificate.bank, may_overdraw)
            }
            Property::Set => elements::keep(ledger),
            Property::Liveness => progress::is_made(history),
            _ => uncertified(),
        }
        .map(|()| Verdict::Valid),
        Claim::Invalid { witness, .. } => {
            let (entries, few) = (named_entries(&all, witness)?, || named(&every(), witness));
            match property {
                Property::Causal | Property::Sessions => {
                    Store::of(ledger, &all, initial).breaks(property, &entries)
                }
                Property::Isolation(level) => {
                    transactions::are_broken(history, initial, model.is_none(), level, witness)
                }
                Property::Bank | Property::ConstantSum => {
                    balances::are_broken(&every(), &few()?, &certificate.bank, may_overdraw)
                }
                Property::Set => elements::are_broken(ledger, &entries),
                Property::Liveness => progress::is_missing(history, &few()?),
                _ => uncertified(),
            }
            .map(|()| Verdict::Invalid)
        }
    }
}

fn judge(
    ledger: &Ledger,
    time: Time,
    operations: &[&Operation],
    of: &OfKey,
) -> Result<Verdict, String> {
    if let Claim::Unknown { .. } = of.claim {
        return Ok(Verdict::Unknown);
    }
    let model = of.model.ok_or("the certificate names no model for this key")?;
    if time == Time::Session && model != Kind::Register {
        return Err("only registers can be checked against session order".to_owned());
    }
    let strange =
        |operation: &&&Operation| model.duty(operation) != Duty::None && !model.knows(operation);
    if let Some(strange) = operations.iter().find(strange) {
        return Err(format!("line {} is not an operation of the key's model", strange.line()));
    }
    match &of.claim {
        Claim::Valid { order } => {
            in_order(of, model, time, operations, order).map(|()| Verdict::Valid)
        }
        Claim::Invalid { witness, .. }
            if time == Time::Session && breaks_sessions(ledger, operations, of, witness) =>
        {
            Ok(Verdict::Invalid)
        }
        Claim::Invalid { witness, .. } => {
            let few = named(operations, witness)?;
            let few = alone(model, &of.initial, time, operations, &few).map_err(|missing| {
                format!("the counterexample leaves out line {}", missing[0].line())
            })?;
            no_order(model, &of.initial, time, &few).map(|()| Verdict::Invalid)
        }
        Claim::Unknown { .. } => Ok(Verdict::Unknown),
    }
}

/// Whether `witness` breaks the session guarantees, which every sequential order has. Unlike trying
/// every order, this is fast however many sessions take part.
fn breaks_sessions(
    ledger: &Ledger,
    operations: &[&Operation],
    of: &OfKey,
    witness: &[usize],
) -> bool {
    let entries = ledger.entries();
    let entry = |it: &&Operation| {
        &entries[entries.partition_point(|entry| (entry.invoked as usize) < it.invoked)]
    };
    let all: Vec<&Entry> = operations.iter().map(entry).collect();
    let store = Store::of(ledger, &all, &of.initial);
    named_entries(&all, witness).and_then(|few| store.breaks(Property::Sessions, &few)).is_ok()
}

/// Steps through `order`. Every operation that happened must be in it once, and none may come
/// before one that had ended when it began (or that its process ran earlier). Each must reply as
/// the object would.
fn in_order(
    of: &OfKey,
    kind: Kind,
    time: Time,
    operations: &[&Operation],
    order: &[usize],
) -> Result<(), String> {
    let ordered = named(operations, order)?;
    let lines: HashSet<usize> = order.iter().copied().collect();
    let absent = |operation: &&&Operation| {
        kind.duty(operation) == Duty::Must && !lines.contains(&operation.line())
    };
    if let Some(missing) = operations.iter().find(absent) {
        return Err(format!("the order leaves out line {}", missing.line()));
    }
    let (mut state, mut latest_begins) = (kind.start(&of.initial), BTreeMap::new());
    for operation in ordered {
        let line = operation.line();
        if kind.duty(operation) == Duty::None {
            return Err(format!("line {line} is in the order, but had no effect"));
        }
        let (session, ended) = match time {
            Time::Real if kind.duty(operation) == Duty::Must => (None, operation.completed),
            Time::Real => (None, None),
            Time::Session => (Some(operation.process), Some(operation.invoked)),
        };
        let latest_begin = latest_begins.entry(session).or_insert(0);
        if ended.is_some_and(|ended| ended < *latest_begin) {
            return Err(format!(
                "line {line} completed before an operation that is ordered before it began"
            ));
        }
        *latest_begin = operation.invoked.max(*latest_begin);
        if !kind.step(&mut state, operation) {
            return Err(format!(
                "line {line} has a result that the model forbids at its place in the order"
            ));
        }
    }
    Ok(())
}

/// Returns the operations invoked at `lines`, each of which may occur only once.
fn named<'h>(operations: &[&'h Operation], lines: &[usize]) -> Result<Vec<&'h Operation>, String> {
    let invoked: Vec<usize> = operations.iter().map(|operation| operation.invoked).collect();
    Ok(positions(&invoked, lines)?.into_iter().map(|at| operations[at]).collect())
}

/// Returns the entries invoked at `lines`, each of which may occur only once.
fn named_entries<'h>(entries: &[&'h Entry], lines: &[usize]) -> Result<Vec<&'h Entry>, String> {
    let invoked: Vec<usize> = entries.iter().map(|entry| entry.invoked as usize).collect();
    Ok(positions(&invoked, lines)?.into_iter().map(|at| entries[at]).collect())
}

/// Returns the position of each of `lines` in `invoked`, whose lines ascend and count from zero.
fn positions(invoked: &[usize], lines: &[usize]) -> Result<Vec<usize>, String> {
    let mut is_seen = vec![false; invoked.len()];
    let find = |line: &usize| {
        let at = invoked.binary_search(&line.wrapping_sub(1)).ok();
        at.filter(|at| !std::mem::replace(&mut is_seen[*at], true)).ok_or_else(|| {
            format!("line {line} is listed twice, or is not an invocation on this key")
        })
    };
    lines.iter().map(find).collect()
}
