//! Finds reads of a bank whose accounts are wrong, whatever their total is.

use std::collections::{BTreeMap, BTreeSet};

use super::books::{BalanceRead, Books, amount, rows};
use crate::AnomalyKind;
use crate::algorithms::isolation::amount::Amount;
use crate::histories::prose::{count, steps};
use crate::ledger::{Datum, Ledger};

pub(super) const UNEXPECTED: AnomalyKind = AnomalyKind::UnexpectedAccount;

fn name(ledger: &Ledger, account: Datum) -> String {
    steps::key(&ledger.value(account))
}

/// Returns the kind of the first anomaly in the rows of `read`, and a description of what it shows.
pub(super) fn wrong_row(
    ledger: &Ledger,
    read: &BalanceRead,
    stated: Option<&BTreeSet<String>>,
) -> Option<(AnomalyKind, String)> {
    let mut seen = BTreeSet::new();
    for (account, balance) in rows(ledger, read.entry) {
        if balance.is_nil() {
            return Some((AnomalyKind::NilBalance, "nil in place of a balance".to_owned()));
        }
        let Some(account) = account else { continue };
        let name = || name(ledger, account);
        if account.is_nil() || stated.is_some_and(|all| !all.contains(&name())) {
            return Some((
                UNEXPECTED,
                format!("the account {}, which the bank does not have", name()),
            ));
        }
        if !seen.insert(account) {
            return Some((AnomalyKind::DuplicateAccount, format!("the account {} twice", name())));
        }
    }
    let stated = stated.map(BTreeSet::len).filter(|stated| read.accounts > *stated)?;
    Some((UNEXPECTED, format!("{}, and the bank has {stated}", count(read.accounts, "account"))))
}

/// Returns an account that no transfer names, with a read in which it has money and one that lacks it.
pub(super) fn unexplained<'b>(
    ledger: &Ledger,
    books: &'b Books,
) -> Option<(String, [&'b BalanceRead; 2])> {
    let mut funded = BTreeMap::new();
    let mut appearances = BTreeMap::<Datum, usize>::new();
    for read in &books.reads {
        for (account, balance) in rows(ledger, read.entry) {
            *appearances.entry(account?).or_default() += 1;
            if amount(ledger, balance)? != Amount::ZERO {
                funded.entry(account?).or_insert(read);
            }
        }
    }
    let transferred: BTreeSet<_> = books.transferred.iter().map(|it| name(ledger, *it)).collect();
    let is_transferred = |account: &Datum| transferred.contains(&name(ledger, *account));
    // Transfers may call accounts by other names than reads do.
    if !appearances.keys().any(is_transferred) {
        return None;
    }
    let (account, with) = funded
        .into_iter()
        .find(|(it, _)| appearances[it] < books.reads.len() && !is_transferred(it))?;
    let account = name(ledger, account);
    let is_other = |(it, _): (Option<Datum>, _)| it.is_some_and(|it| name(ledger, it) != account);
    let without = books.reads.iter().find(|read| rows(ledger, read.entry).all(is_other))?;
    Some((account, [with, without]))
}
