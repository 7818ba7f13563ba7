//! Checks that transfers between accounts neither create nor destroy money.
//!
//! Every read returns the balances of all accounts, as a map or as a list. A store that shows half of a
//! transfer, or loses half of one, gives reads with another total. Each key of an event is a bank of its
//! own.
//!
//! Source: Berenson et al., "A Critique of ANSI SQL Isolation Levels", 1995 (read skew); Jepsen's `bank`.

mod accounts;
mod books;

use std::collections::BTreeMap;

use self::books::{BalanceRead, Books};
use crate::AnomalyKind;
use crate::algorithms::isolation::amount::Amount;
use crate::algorithms::isolation::bank_setup::BankSetup;
use crate::event::Function;
use crate::finding::{Anomaly, Checker, Finding};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::prose::{LabelledOperations, count, grouped};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Ledger, OfKey};
use crate::verdict::tally::{KeyResult, Tally};

/// What a negative balance means.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Overdrafts {
    /// Transfers never overdraw an account, so it is a violation.
    #[default]
    Forbidden,
    /// Transfers may overdraw an account.
    Allowed,
    /// The history does not tell, so the verdict is unknown.
    Unknown,
}

/// Checks that all reads of a bank have the same total.
pub struct Bank {
    keyspace: Keyspace,
    setup: BankSetup,
    overdrafts: Overdrafts,
}

impl Bank {
    /// Checks the banks of `keyspace`. The total of each is the one that most of its reads have.
    pub fn new(keyspace: impl Into<Keyspace>) -> Bank {
        Bank {
            keyspace: keyspace.into(),
            setup: BankSetup::default(),
            overdrafts: Overdrafts::default(),
        }
    }

    /// Sets the total that every read must have.
    #[must_use]
    pub fn with_total(self, total: i64) -> Bank {
        Bank { setup: BankSetup { total: Some(total.into()), ..self.setup }, ..self }
    }

    /// Sets the total and the accounts, as far as they are known.
    pub(crate) fn with_setup(self, setup: BankSetup) -> Bank {
        Bank { setup, ..self }
    }

    /// Sets what a negative balance means.
    #[must_use]
    pub fn where_overdrafts_are(self, overdrafts: Overdrafts) -> Bank {
        Bank { overdrafts, ..self }
    }

    fn judge(&self, ledger: &Ledger, of: &OfKey) -> KeyResult {
        let books = match Books::of(ledger, of) {
            Ok(books) if books.reads.is_empty() => {
                return KeyResult::Open(Reason::NothingSucceeded.because("no read was answered"));
            }
            Ok(books) => books,
            Err(why) => return KeyResult::Open(Reason::UnsupportedOperation.because(why)),
        };
        let reads = &books.reads;
        let overdrawn = reads.iter().find(|read| read.lowest.is_overdrawn());
        let forbidden = overdrawn.filter(|_| self.overdrafts == Overdrafts::Forbidden);
        let negative = forbidden.map(|read| {
            anomaly(ledger, AnomalyKind::NegativeBalance, &[read], |labels| {
                let lowest = read.lowest;
                format!(
                    "{} shows a balance of {lowest}, although no transfer may overdraw an account.",
                    labels[0]
                )
            })
        });
        let mut anomalies = Vec::from_iter(self.wrong_row(ledger, reads));
        anomalies.extend(self.wrong_total(ledger, reads));
        if anomalies.is_empty() {
            anomalies.extend(unexplained_account(ledger, &books));
        }
        anomalies.extend(negative);
        match overdrawn {
            _ if !anomalies.is_empty() => KeyResult::Broken(anomalies),
            Some(read) if self.overdrafts == Overdrafts::Unknown => KeyResult::Open(Reason::AmbiguousModel.because(format!(
                "the total is constant, but a balance is {}: pass -p bank if that is forbidden, else -p constant-sum",
                read.lowest
            ))),
            _ => self.doubt(reads).map_or(KeyResult::Kept, KeyResult::Open),
        }
    }

    /// Returns why `reads`, which have no anomaly, do not show that the bank is correct.
    fn doubt(&self, reads: &[BalanceRead]) -> Option<Undecided> {
        let total = self.setup.total.unwrap_or(reads.first()?.total);
        let is_inexact = |read: &BalanceRead| {
            read.total != total
                || read.lowest < Amount::ZERO && self.overdrafts != Overdrafts::Allowed
        };
        if reads.iter().any(is_inexact) {
            Some(Reason::RoundingError.because(
                "a total or a balance is off by less than 0.001, which may be a rounding error",
            ))
        } else if total == Amount::ZERO && reads.iter().all(|read| read.lowest == Amount::ZERO) {
            Some(Reason::NothingSucceeded.because(
                "no read shows a nonzero balance: pass --total if the accounts were funded",
            ))
        } else {
            None
        }
    }

    /// Returns the anomaly for the first read with a wrong account or a nil balance.
    fn wrong_row(&self, ledger: &Ledger, reads: &[BalanceRead]) -> Option<Anomaly> {
        reads.iter().find_map(|read| {
            let (kind, shown) = accounts::wrong_row(ledger, read, self.setup.accounts.as_ref())?;
            Some(anomaly(ledger, kind, &[read], |labels| format!("{} shows {shown}.", labels[0])))
        })
    }

    /// Returns the anomaly for the first read with another total than the expected one.
    fn wrong_total(&self, ledger: &Ledger, reads: &[BalanceRead]) -> Option<Anomaly> {
        let mut counts = BTreeMap::<Amount, usize>::new();
        for read in reads {
            *counts.entry(read.total).or_default() += 1;
        }
        let usual = reads.iter().rev().max_by_key(|read| counts[&read.total])?;
        let expected = self.setup.total.unwrap_or(usual.total);
        let position = reads.iter().position(|read| read.total.is_far_from(expected))?;
        let (wrong, before) = (&reads[position], &reads[..position]);
        let right = before.iter().rfind(|read| read.total == expected);
        let right = right.or(self.setup.total.is_none().then_some(usual));
        let witness: Vec<&BalanceRead> = [wrong].into_iter().chain(right).collect();
        let others = reads.len() - counts.get(&expected).copied().unwrap_or_default();
        Some(anomaly(ledger, AnomalyKind::WrongTotal, &witness, |labels| {
            let proof = labels
                .get(1)
                .map_or("the bank began with".to_owned(), |right| format!("those of {right} to"));
            let cause = match right.filter(|right| right.accounts != wrong.accounts) {
                Some(right) => format!(
                    "{} has {}, and {} has {}",
                    labels[0],
                    count(wrong.accounts, "account"),
                    labels[1],
                    right.accounts
                ),
                None if wrong.accounts == 0 => format!("{} has no account", labels[0]),
                None => "Transfers leave the total as it is, so one was seen or applied in part"
                    .to_owned(),
            };
            format!(
                "The balances of {} add up to {}, and {proof} {expected}. {cause}. That shows in {} of {}.",
                labels[0],
                wrong.total,
                grouped(others),
                count(reads.len(), "read")
            )
        }))
    }
}

impl Checker for Bank {
    fn name(&self) -> &'static str {
        if self.overdrafts == Overdrafts::Allowed { "constant-sum" } else { "bank" }
    }

    fn check(&self, history: &History) -> Finding {
        let ledger = history.ledger();
        let is_transaction = |it: &u32| *ledger.function(ledger.entry(*it)) == Function::Txn;
        let mut banks = ledger.by_key(&self.keyspace);
        banks.retain(|of| !of.entries.iter().all(is_transaction));
        let banks = banks.into_iter().map(|of| {
            let name = ledger.key(ledger.entry(of.entries[0])).to_owned();
            (name, of.entries.len(), self.judge(ledger, &of))
        });
        Tally::of(banks).finding(self.name(), &self.keyspace, "with correct balances")
    }
}

fn unexplained_account(ledger: &Ledger, books: &Books) -> Option<Anomaly> {
    let (account, reads) = accounts::unexplained(ledger, books)?;
    Some(anomaly(ledger, accounts::UNEXPECTED, &reads, |labels| {
        format!(
            "{} shows money in the account {account}, which {} lacks and no transfer names.",
            labels[0], labels[1]
        )
    }))
}

/// Returns an anomaly of `reads`. `tell` gets their labels, in the same order.
fn anomaly(
    ledger: &Ledger,
    kind: AnomalyKind,
    reads: &[&BalanceRead],
    tell: impl FnOnce(&[&str]) -> String,
) -> Anomaly {
    let reads: Vec<_> = reads.iter().map(|read| ledger.operation(read.entry)).collect();
    let cast = LabelledOperations::new(&reads);
    let labels: Vec<&str> = reads.iter().map(|read| cast.label(read)).collect();
    Anomaly::new(
        kind,
        reads[0].key.clone(),
        cast.witness(),
        format!("{} {}", cast.introduction(), tell(&labels)),
    )
}
