//! The workload `bank`: transfers between accounts, and reads of all balances.
//!
//! ```text
//! transfer  [["from", 0], ["to", 3], ["amount", 5]]
//! read      [[0, 95], [1, 100], [2, 100], [3, 105]]
//! ```
//!
//! An account is a register. One that was never written has the initial balance, so a bank needs no
//! setup that a replica could lag behind, or that a shrunk script could leave out.

use checker::{Function, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::micro_op::MicroOp;
use crate::generator::{Generator, Invocation};
use crate::objects::fields;

/// The accounts of a bank, numbered from zero.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Accounts {
    pub(crate) count: i64,
    pub(crate) initial_balance: i64,
}

impl Accounts {
    pub(super) fn total(self) -> i64 {
        self.count * self.initial_balance
    }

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
    pub(crate) fn decode(value: &Value, accounts: Accounts) -> Option<Transfer> {
        let field =
            |name: &str| fields::all(value).filter(|it| it.0 == name).find_map(|it| it.1.number());
        let [from, to, amount] = ["from", "to", "amount"].map(field);
        let transfer = Transfer { accounts, from: from?, to: to?, amount: amount? };
        (from != to).then_some(transfer)
    }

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
        let [from, to, amount] = [from, to, amount].map(Value::Int);
        let value = fields::map(&[("from", from), ("to", to), ("amount", amount)]);
        Some(Invocation { f: Function::Transfer, key: self.database.clone(), value })
    }

    fn next_read(&mut self, _worker: u32) -> Option<Invocation> {
        Some(read(&self.database))
    }
}
