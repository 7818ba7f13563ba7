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
use crate::prose::{LabelledOperations, count};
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
struct Statement {
    /// The ledger's number of the read.
    entry: u32,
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
        let statements = match statements(ledger, of) {
            Ok(statements) if statements.is_empty() => {
                return Judgement::Open("no read was answered".to_owned());
            }
            Ok(statements) => statements,
            Err(why) => return Judgement::Open(why),
        };
        let overdrawn = statements.iter().find(|statement| statement.lowest < 0);
        let forbidden = overdrawn.filter(|_| self.overdrafts == Overdrafts::Forbidden);
        let negative = forbidden.map(|statement| {
            anomaly(ledger, "negative balance", &[statement], |labels| {
                let lowest = statement.lowest;
                format!(
                    "{} shows a balance of {lowest}, although no transfer may overdraw an account.",
                    labels[0]
                )
            })
        });
        let anomalies: Vec<Anomaly> =
            self.wrong_total(ledger, &statements).into_iter().chain(negative).collect();
        match overdrawn {
            _ if !anomalies.is_empty() => Judgement::Broken(anomalies),
            Some(statement) if self.overdrafts == Overdrafts::Unknown => Judgement::Open(format!(
                "the total is constant, but a balance is {}: say -p bank if that is forbidden, else -p constant-sum",
                statement.lowest
            )),
            _ => Judgement::Kept,
        }
    }

    /// Returns the anomaly for the first read with another total than the expected one.
    fn wrong_total(&self, ledger: &Ledger, statements: &[Statement]) -> Option<Anomaly> {
        let mut counts = BTreeMap::<i128, usize>::new();
        for statement in statements {
            *counts.entry(statement.total).or_default() += 1;
        }
        let usual = statements.iter().rev().max_by_key(|statement| counts[&statement.total])?;
        let expected = self.total.map_or(usual.total, i128::from);
        let position = statements.iter().position(|statement| statement.total != expected)?;
        let (wrong, before) = (&statements[position], &statements[..position]);
        let right = before.last().or(self.total.is_none().then_some(usual));
        let witness: Vec<&Statement> = [wrong].into_iter().chain(right).collect();
        let others = statements.len() - counts.get(&expected).copied().unwrap_or_default();
        Some(anomaly(ledger, "wrong total", &witness, |labels| {
            let proof = labels
                .get(1)
                .map_or("the bank began with".to_owned(), |right| format!("those of {right} to"));
            format!(
                "The balances of {} add up to {}, and {proof} {expected}. Transfers leave the total as it is, so \
                 one was seen or applied in part. That shows in {} of {}.",
                labels[0],
                wrong.total,
                others,
                count(statements.len(), "read")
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
        let banks = ledger.by_key(&self.keyspace).into_iter().map(|of| {
            let name = ledger.key(ledger.entry(of.entries[0])).to_owned();
            (name, of.entries.len(), self.judge(ledger, &of))
        });
        Tally::of(banks).finding(self.name(), &self.keyspace, "with a constant total")
    }
}

/// Returns the acknowledged reads of one bank. *Errors* if another operation may change the total.
fn statements(ledger: &Ledger, of: &OfKey) -> Result<Vec<Statement>, String> {
    let mut statements = Vec::new();
    for (number, entry) in of.entries.iter().map(|number| (*number, ledger.entry(*number))) {
        let (f, line) = (ledger.function(entry), entry.invoked + 1);
        match f {
            Function::Read if entry.is_ok() => {
                let balances = balances(ledger, entry.reply)
                    .ok_or_else(|| format!("the read of line {line} returned no balances"))?;
                let total = balances.iter().copied().map(i128::from).sum();
                let lowest = balances.into_iter().min().unwrap_or_default();
                statements.push(Statement { entry: number, total, lowest });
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
    Ok(statements)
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
    reads: &[&Statement],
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
