//! Verifies claims about a bank by adding up its balances again.

use std::collections::{BTreeMap, BTreeSet};

use crate::algorithms::isolation::amount::Amount;
use crate::algorithms::isolation::bank_setup::BankSetup;
use crate::event::{Function, Value};
use crate::histories::prose::steps::key as name;
use crate::operation::Operation;

/// The account, unless the read is a plain list, and its balance, unless that is nil.
type Row = (Option<Value>, Option<Amount>);

/// Whether `reads` of one bank have different totals, wrong accounts, or, unless `may_overdraw`, a negative
/// balance.
fn disagree(
    all: &[&Operation],
    reads: &[&Operation],
    setup: &BankSetup,
    may_overdraw: bool,
) -> Result<bool, String> {
    let mut banks = BTreeMap::new();
    for read in reads.iter().filter(|operation| operation.f == Function::Read) {
        let Some(reply) = read.reply() else { continue };
        let unreadable = || format!("line {} reads no balances", read.line());
        let rows = rows(reply).ok_or_else(unreadable)?;
        if !read.argument.is_nil() {
            return Err(format!("line {} may read only some accounts", read.line()));
        }
        let balances = || rows.iter().filter_map(|(_, balance)| *balance);
        let total = Amount::sum(balances()).ok_or_else(unreadable)?;
        let (expected, earlier) =
            banks.entry(&read.key).or_insert((setup.total.unwrap_or(total), Vec::new()));
        let is_overdrawn = !may_overdraw && balances().any(Amount::is_overdrawn);
        if is_overdrawn || total.is_far_from(*expected) || are_malformed(&rows, setup) {
            return Ok(true);
        }
        earlier.push(rows);
    }
    let mut transferred = BTreeMap::<_, BTreeSet<String>>::new();
    for transfer in all.iter().filter(|it| it.f == Function::Transfer) {
        let fields = members(&transfer.argument).unwrap_or_default();
        let accounts = fields.iter().filter_map(|field| match &members(field)?[..] {
            [role, account] if matches!(&*name(role), "from" | "to") => Some(name(account)),
            _ => None,
        });
        transferred.entry(&transfer.key).or_default().extend(accounts);
    }
    Ok(banks.iter().any(|(key, (_, reads))| {
        transferred.get(key).is_some_and(|named| has_stray_account(reads, named))
    }))
}

fn are_malformed(rows: &[Row], setup: &BankSetup) -> bool {
    let (stated, mut seen) = (setup.accounts.as_ref(), BTreeSet::new());
    let mut is_wrong = |account: &Value| {
        account.is_nil()
            || !seen.insert(account.to_string())
            || stated.is_some_and(|all| !all.contains(&name(account)))
    };
    stated.is_some_and(|all| rows.len() > all.len())
        || rows
            .iter()
            .any(|(account, balance)| balance.is_none() || account.iter().any(&mut is_wrong))
}

/// Whether an account that is not among those `transferred` has money in one read and is missing in another.
fn has_stray_account(reads: &[Vec<Row>], transferred: &BTreeSet<String>) -> bool {
    let mut balances = BTreeMap::<String, Vec<Amount>>::new();
    for row in reads.iter().flatten() {
        let (Some(account), Some(balance)) = row else { return false };
        balances.entry(name(account)).or_default().push(*balance);
    }
    let (named, others): (Vec<_>, Vec<_>) =
        balances.iter().partition(|(account, _)| transferred.contains(*account));
    let is_stray =
        |all: &[Amount]| all.len() < reads.len() && all.iter().any(|it| *it != Amount::ZERO);
    !named.is_empty() && others.iter().any(|(_, all)| is_stray(all))
}

fn rows(reply: &Value) -> Option<Vec<Row>> {
    let row = |row: Value| {
        let (account, balance) = match members(&row).as_deref() {
            Some([account, balance]) => (Some(account.clone()), balance.clone()),
            _ => (None, row),
        };
        match balance {
            Value::Nil => Some((account, None)),
            Value::Text(decimal) | Value::Literal(decimal) => {
                Some((account, Some(decimal.parse().ok()?)))
            }
            whole => Some((account, Some(whole.number()?.into()))),
        }
    };
    members(reply)?.into_iter().map(row).collect()
}

fn members(value: &Value) -> Option<Vec<Value>> {
    match value {
        Value::Set(numbers) => Some(numbers.iter().copied().map(Value::Int).collect()),
        Value::List(values) => Some(values.clone()),
        _ => None,
    }
}

/// Returns an error unless all reads of each bank agree, and some read shows money.
pub(super) fn agree(
    all: &[&Operation],
    setup: &BankSetup,
    may_overdraw: bool,
) -> Result<(), String> {
    let reads = all.iter().filter(|it| it.f == Function::Read).filter_map(|it| rows(it.reply()?));
    if reads.flatten().all(|(_, balance)| balance == Some(Amount::ZERO)) {
        Err("no read shows a nonzero balance".to_owned())
    } else if disagree(all, all, setup, may_overdraw)? {
        Err("some read violates the property".to_owned())
    } else {
        Ok(())
    }
}

/// Returns an error unless the reads of `witness` break the property, and money enters or leaves the bank
/// by no operation of `all`.
pub(super) fn are_broken(
    all: &[&Operation],
    witness: &[&Operation],
    setup: &BankSetup,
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
    if disagree(all, witness, setup, may_overdraw)? {
        Ok(())
    } else {
        Err("the reads of the counterexample agree".to_owned())
    }
}
