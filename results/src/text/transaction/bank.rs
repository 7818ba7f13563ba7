//! The operations of a bank: transfers, and reads of all accounts. Both are lists of pairs.

use checker::{Function, Operation, Value};

use super::{Part, keyword, name};

/// Returns the words of a transfer: `transfer 5`, `from 0`, `to 1`. Returns `None` if `operation` is none.
pub(super) fn transfer(operation: &Operation) -> Option<Vec<String>> {
    let (Function::Transfer, Value::List(fields)) = (&operation.f, &operation.argument) else {
        return None;
    };
    let field = |wanted: &str| {
        let found =
            fields.iter().filter_map(pair).find(|(field, _)| keyword(field) == Some(wanted));
        found.map(|(_, value)| name(&value))
    };
    let (amount, from, to) = (field("amount")?, field("from")?, field("to")?);
    Some(vec![format!("transfer {amount}"), format!("from {from}"), format!("to {to}")])
}

/// Returns the accounts that a read of a bank returned, as `0=45`, and the total of their balances. Accounts with a
/// negative balance or without one are relevant. Returns `None` if `operation` is no such read.
pub(super) fn accounts(operation: &Operation) -> Option<(Vec<Part>, i128)> {
    let (Function::Read, Some(Value::List(pairs))) = (&operation.f, operation.reply()) else {
        return None;
    };
    let (mut accounts, mut total) = (Vec::new(), 0);
    for each in pairs {
        let (account, balance) = pair(each)?;
        let number = if balance.is_nil() { None } else { Some(balance.number()?) };
        total += i128::from(number.unwrap_or(0));
        let text = format!("{}={balance}", name(&account));
        accounts.push(Part { text, is_relevant: number.is_none_or(i64::is_negative) });
    }
    (!accounts.is_empty()).then_some((accounts, total))
}

/// Returns the members of a pair. A history has a pair of two numbers as a `Value::Set`.
fn pair(value: &Value) -> Option<(Value, Value)> {
    match value {
        Value::Set(two) if two.len() == 2 => Some((Value::Int(two[0]), Value::Int(two[1]))),
        Value::List(two) if two.len() == 2 => Some((two[0].clone(), two[1].clone())),
        _ => None,
    }
}
