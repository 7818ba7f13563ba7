//! Checks that transfers between accounts neither create nor destroy money.
//!
//! Every read returns the balances of all accounts, as a map or as a list. A store that shows half of a
//! transfer, or loses half of one, gives reads with another total. Each key of an event is a bank of its
//! own.
//!
//! Source: Berenson et al., "A Critique of ANSI SQL Isolation Levels", 1995 (read skew); Jepsen's `bank`.

use std::collections::BTreeMap;

use crate::event::Function;
use crate::finding::{Anomaly, Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Datum, Entry, Ledger, OfKey};
use crate::prose::{LabelledOperations, count, grouped};
use crate::tally::{Judgement, Tally};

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
    total: Option<i64>,
    overdrafts: Overdrafts,
}

/// An acknowledged read.
struct BalanceRead {
    /// The ledger's number of the read.
    entry: u32,
    accounts: usize,
    total: i128,
    lowest: i64,
}

impl Bank {
    /// Checks the banks of `keyspace`. The total of each is the one that most of its reads have.
    pub fn new(keyspace: impl Into<Keyspace>) -> Bank {
        Bank { keyspace: keyspace.into(), total: None, overdrafts: Overdrafts::default() }
    }

    /// Sets the total that every read must have.
    #[must_use]
    pub fn with_total(self, total: i64) -> Bank {
        Bank { total: Some(total), ..self }
    }

    /// Sets what a negative balance means.
    #[must_use]
    pub fn where_overdrafts_are(self, overdrafts: Overdrafts) -> Bank {
        Bank { overdrafts, ..self }
    }

    fn judge(&self, ledger: &Ledger, of: &OfKey) -> Judgement {
        let reads = match balance_reads(ledger, of) {
            Ok(reads) if reads.is_empty() => {
                return Judgement::Open("no read was answered".to_owned());
            }
            Ok(reads) => reads,
            Err(why) => return Judgement::Open(why),
        };
        let overdrawn = reads.iter().find(|read| read.lowest < 0);
        let forbidden = overdrawn.filter(|_| self.overdrafts == Overdrafts::Forbidden);
        let negative = forbidden.map(|read| {
            anomaly(ledger, "negative balance", &[read], |labels| {
                let lowest = read.lowest;
                format!(
                    "{} shows a balance of {lowest}, although no transfer may overdraw an account.",
                    labels[0]
                )
            })
        });
        let anomalies: Vec<Anomaly> =
            self.wrong_total(ledger, &reads).into_iter().chain(negative).collect();
        match overdrawn {
            _ if !anomalies.is_empty() => Judgement::Broken(anomalies),
            Some(read) if self.overdrafts == Overdrafts::Unknown => Judgement::Open(format!(
                "the total is constant, but a balance is {}: say -p bank if that is forbidden, else -p constant-sum",
                read.lowest
            )),
            _ => Judgement::Kept,
        }
    }

    /// Returns the anomaly for the first read with another total than the expected one.
    fn wrong_total(&self, ledger: &Ledger, reads: &[BalanceRead]) -> Option<Anomaly> {
        let mut counts = BTreeMap::<i128, usize>::new();
        for read in reads {
            *counts.entry(read.total).or_default() += 1;
        }
        let usual = reads.iter().rev().max_by_key(|read| counts[&read.total])?;
        let expected = self.total.map_or(usual.total, i128::from);
        let position = reads.iter().position(|read| read.total != expected)?;
        let (wrong, before) = (&reads[position], &reads[..position]);
        let right = before.last().or(self.total.is_none().then_some(usual));
        let witness: Vec<&BalanceRead> = [wrong].into_iter().chain(right).collect();
        let others = reads.len() - counts.get(&expected).copied().unwrap_or_default();
        Some(anomaly(ledger, "wrong total", &witness, |labels| {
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

/// Returns the acknowledged reads of one bank. *Errors* if another operation may change the total.
fn balance_reads(ledger: &Ledger, of: &OfKey) -> Result<Vec<BalanceRead>, String> {
    let mut reads = Vec::new();
    for (number, entry) in of.entries.iter().map(|number| (*number, ledger.entry(*number))) {
        let (f, line) = (ledger.function(entry), entry.invoked + 1);
        match f {
            Function::Read if entry.is_ok() && !entry.argument.is_nil() => {
                return Err(format!(
                    "the read of line {line} has an argument, so it may cover only some accounts"
                ));
            }
            Function::Read if entry.is_ok() => {
                let balances = balances(ledger, entry.reply).ok_or_else(|| {
                    format!("the read of line {line} returned no balances in integers")
                })?;
                let total = balances.iter().copied().map(i128::from).sum();
                let lowest = balances.iter().copied().min().unwrap_or_default();
                reads.push(BalanceRead { entry: number, accounts: balances.len(), total, lowest });
            }
            Function::Read | Function::ReadReplica => {}
            Function::Transfer if is_between_accounts(ledger, entry) => {}
            _ if !entry.may_have_happened() => {}
            _ => {
                return Err(format!(
                    "the {f} of line {line} may change the total: it is no transfer with from, to and amount"
                ));
            }
        }
    }
    Ok(reads)
}

/// Returns the balances in a map of accounts, or in a list. An account without one counts as empty.
fn balances(ledger: &Ledger, reply: Datum) -> Option<Vec<i64>> {
    let balance = |account: &Datum| match ledger.words().members(*account) {
        Some([_, Datum::Nil]) => Some(0),
        Some([_, balance]) => balance.number(),
        _ => account.number(),
    };
    let accounts = ledger.words().members(reply).filter(|_| !reply.is_nil())?;
    accounts.iter().map(balance).collect()
}

fn is_between_accounts(ledger: &Ledger, transfer: &Entry) -> bool {
    let words = ledger.words();
    let name = |field: &Datum| match words.members(*field)? {
        [Datum::Text(name), _] => Some(words.str(*name).trim_start_matches(':')),
        _ => None,
    };
    let fields = words.members(transfer.argument).unwrap_or_default();
    ["from", "to", "amount"].iter().all(|wanted| fields.iter().any(|it| name(it) == Some(wanted)))
}

/// Returns an anomaly of `reads`. `tell` gets their labels, in the same order.
fn anomaly(
    ledger: &Ledger,
    name: &str,
    reads: &[&BalanceRead],
    tell: impl FnOnce(&[&str]) -> String,
) -> Anomaly {
    let reads: Vec<_> = reads.iter().map(|read| ledger.operation(read.entry)).collect();
    let cast = LabelledOperations::new(&reads);
    let labels: Vec<&str> = reads.iter().map(|read| cast.label(read)).collect();
    Anomaly {
        name: name.to_owned(),
        key: reads[0].key.clone(),
        witness: cast.witness(),
        because: format!("{} {}", cast.introduction(), tell(&labels)),
        cycle: Vec::new(),
    }
}
