//! The workload `bank`: transfers between accounts, and reads of all balances.
//!
//! ```text
//! transfer  [["from", 0], ["to", 3], ["amount", 5]]
//! read      [[0, 95], [1, 100], [2, 100], [3, 105]]
//! ```
//!
//! An account is a register. One that was never written has the initial balance, so a bank needs no
//! setup that a replica could lag behind, or that a shrunk script could leave out.

use checker::{Event, Function, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::micro_op::MicroOp;
use crate::generator::{Generator, Invocation};

/// The fields of a transfer in a history, in their order.
const FIELDS: [&str; 3] = ["from", "to", "amount"];

/// The accounts of a bank, numbered from zero.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Accounts {
    pub(crate) count: i64,
    pub(crate) initial_balance: i64,
}

impl Accounts {
    /// Returns the sum of all balances.
    pub(super) fn total(self) -> i64 {
        self.count * self.initial_balance
    }

    /// Returns a read of each account.
    pub(crate) fn reads(self) -> Vec<MicroOp> {
        (0..self.count).map(MicroOp::read).collect()
    }

    /// Returns the reply to a read of the bank, from the completed reads of its accounts.
    pub(crate) fn balances(self, reads: &[MicroOp]) -> Value {
        let pair = |read: &MicroOp| Value::Set(vec![read.key, self.balance(read)]);
        Value::List(reads.iter().map(pair).collect())
    }

    fn balance(self, read: &MicroOp) -> i64 {
        read.value.number().unwrap_or(self.initial_balance)
    }
}

/// A transfer between two different accounts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer {
    pub(crate) accounts: Accounts,
    pub(crate) from: i64,
    pub(crate) to: i64,
    pub(crate) amount: i64,
}

impl Transfer {
    /// Returns the transfer that `value` describes, or `None` if it is not one.
    pub(crate) fn decode(value: &Value, accounts: Accounts) -> Option<Transfer> {
        let Value::List(pairs) = value else { return None };
        let field = |name: &str| {
            pairs.iter().find_map(|pair| match pair {
                Value::List(pair) => match &pair[..] {
                    [Value::Text(text), Value::Int(number)] if text == name => Some(*number),
                    _ => None,
                },
                _ => None,
            })
        };
        let [from, to, amount] = FIELDS.map(field);
        let transfer = Transfer { accounts, from: from?, to: to?, amount: amount? };
        (from != to).then_some(transfer)
    }

    /// Returns the reads with which the transfer begins.
    pub(crate) fn reads(self) -> [MicroOp; 2] {
        [self.from, self.to].map(MicroOp::read)
    }

    /// Returns the writes that follow from the completed reads, or `None` if the transfer would overdraw.
    pub(crate) fn writes(self, [from, to]: &[MicroOp; 2]) -> Option<[MicroOp; 2]> {
        let left = self.accounts.balance(from).saturating_sub(self.amount);
        let raised = self.accounts.balance(to).saturating_add(self.amount);
        (left >= 0).then(|| [MicroOp::write(self.from, left), MicroOp::write(self.to, raised)])
    }
}

/// Returns the read of all accounts in `database`.
pub(super) fn read(database: &str) -> Invocation {
    Invocation { f: Function::Read, key: database.to_owned(), value: Value::Nil }
}

pub(super) struct BankGenerator {
    pub(super) rng: ChaCha8Rng,
    pub(super) database: String,
    pub(super) accounts: Accounts,
    pub(super) max_transfer: u64,
    pub(super) read_ratio: f64,
}

impl Generator for BankGenerator {
    fn next(&mut self, worker: u32) -> Option<Invocation> {
        if self.rng.random_bool(self.read_ratio) {
            return self.next_read(worker);
        }
        let count = self.accounts.count;
        let from = self.rng.random_range(0..count);
        let to = (from + self.rng.random_range(1..count)) % count;
        let amount = self.rng.random_range(1..=self.max_transfer).cast_signed();
        let pair = |(name, number): (&str, i64)| {
            Value::List(vec![Value::Text(name.to_owned()), Value::Int(number)])
        };
        let value = Value::List(FIELDS.into_iter().zip([from, to, amount]).map(pair).collect());
        Some(Invocation { f: Function::Transfer, key: self.database.clone(), value })
    }

    fn next_read(&mut self, _worker: u32) -> Option<Invocation> {
        Some(read(&self.database))
    }

    fn observe(&mut self, _event: &Event) {}
}
