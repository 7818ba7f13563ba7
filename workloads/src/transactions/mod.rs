//! Workloads of transactions, for servers that have them.
//!
//! | workload | operations | finds |
//! |---|---|---|
//! | `append` | random reads of lists and appends to them | every anomaly, because a list shows the order of its writes |
//! | `rw-register` | random reads and writes of registers | fewer, unless the server reports versions |
//! | `predicate` | random inserts of rows, and selects by value | phantoms, and cycles through rows that a select missed |
//! | `long-fork` | single writes, and reads of the latest keys | two readers that see two writes in opposite orders |
//! | `write-skew` | two transactions read a pair of keys, and write one each | both miss the write of the other |
//! | `bank` | transfers, and reads of all balances | a total that changes, a negative balance |
//!
//! The key of an event names a database, `KEYSPACE:all`. The keys inside a transaction are integers
//! within that database. No value is written to a key twice, and no transaction is retried.
//!
//! Source: Kingsbury and Alvaro, "Elle", VLDB 2020, for the form of transactions.

mod bank;
mod long_fork;
mod lost_writes;
pub(crate) mod micro_op;
mod options;
mod property;
mod random;
mod reply_parts;
mod write_skew;

use std::collections::{BTreeMap, BTreeSet};

use checker::{Activity, Budget, Checker, Function, Gap, History, Value};
use rand::rngs::ChaCha8Rng;

pub(crate) use self::bank::{Accounts, Transfer};
use self::long_fork::LongForkGenerator;
use self::micro_op::{Action, MicroOp};
pub use self::options::{
    AppendOptions, BankOptions, LongForkOptions, PredicateOptions, RwRegisterOptions, SqlIsolation,
    WriteSkewOptions,
};
pub use self::property::TransactionProperty;
use self::write_skew::WriteSkewGenerator;
use crate::driver::ClientOptions;
use crate::generator::{Generator, Invocation};
use crate::property::Datatype;
use crate::reply_parts::SplitReply;
use crate::{FinalReads, Workload, WorkloadInfo};

/// The number of keys that one final transaction reads. More would make witnesses hard to read.
const FINAL_READ_KEYS: usize = 8;

pub(crate) struct TransactionWorkload {
    name: &'static str,
    keyspace: String,
    pattern: Pattern,
    isolation: Option<SqlIsolation>,
    replica_reads: bool,
    /// `None`: the default for the pattern and the isolation.
    promises: Option<Vec<TransactionProperty>>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Pattern {
    /// Random reads and writes.
    Random(random::Mix),
    /// Single writes, and reads of the latest `keys` keys.
    LongFork { keys: u64, read_ratio: f64 },
    /// Two transactions for each pair of keys.
    WriteSkew,
    /// Transfers of at most `max_transfer`, and reads of all accounts.
    Bank { accounts: Accounts, max_transfer: u64, read_ratio: f64 },
}

impl Pattern {
    pub(crate) fn has_lists(self) -> bool {
        matches!(self, Pattern::Random(mix) if mix.write == Action::Append)
    }

    fn has_predicates(self) -> bool {
        matches!(self, Pattern::Random(mix) if mix.read == Action::Select)
    }

    pub(crate) fn accounts(self) -> Option<Accounts> {
        if let Pattern::Bank { accounts, .. } = self { Some(accounts) } else { None }
    }
}

impl TransactionWorkload {
    fn promises(&self) -> Vec<TransactionProperty> {
        let level = TransactionProperty::of(self.isolation, self.replica_reads);
        self.promises.clone().unwrap_or_else(|| match self.pattern {
            Pattern::Bank { .. } => vec![TransactionProperty::Bank],
            Pattern::Random(_) => vec![level, TransactionProperty::LostWrites],
            Pattern::LongFork { .. } | Pattern::WriteSkew => vec![level],
        })
    }

    /// Returns the keys that transactions wrote or tried to write, by database.
    fn written_keys<'h>(&self, history: &'h History) -> BTreeMap<&'h str, BTreeSet<i64>> {
        let prefix = format!("{}:", self.keyspace);
        let mut written = BTreeMap::<&str, BTreeSet<i64>>::new();
        for operation in history.operation_refs() {
            let Some(database) = operation.key().filter(|it| it.starts_with(&prefix)) else {
                continue;
            };
            let ops = micro_op::decode(&operation.argument()).unwrap_or_default();
            let keys = ops.iter().filter(|op| !op.is_read()).map(|op| op.key);
            written.entry(database).or_default().extend(keys);
        }
        written
    }
}

impl Workload for TransactionWorkload {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = match self.pattern {
            Pattern::Bank { .. } => vec![Function::Read, Function::Transfer],
            // `select` is only a step, but drivers must declare that they support it.
            _ if self.pattern.has_predicates() => {
                vec![Function::Txn, Function::Other("select".into())]
            }
            _ => vec![Function::Txn],
        };
        let (has_lists, accounts) = (self.pattern.has_lists(), self.pattern.accounts());
        let batches_reads = matches!(self.pattern, Pattern::LongFork { .. });
        WorkloadInfo {
            client_options: ClientOptions {
                batches_reads,
                isolation: self.isolation,
                has_lists,
                has_predicates: self.pattern.has_predicates(),
                accounts,
                ..ClientOptions::default()
            },
            reads_from_replicas: self.replica_reads,
            ..WorkloadInfo::new(self.name, &self.keyspace, Datatype::Transactional, operations)
        }
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let database = format!("{}:all", self.keyspace);
        match self.pattern {
            Pattern::Random(mix) => {
                let reads = if self.pattern.has_predicates() { 0.0 } else { mix.read_ratio };
                crate::rereads::with_rereads(rng, reads, random::read_of_first_write, |rng| {
                    random::RandomGenerator::new(rng, database, mix)
                })
            }
            Pattern::LongFork { keys, read_ratio } => {
                let window = keys.cast_signed();
                Box::new(LongForkGenerator { rng, database, window, read_ratio, next_key: 0 })
            }
            Pattern::WriteSkew => Box::new(WriteSkewGenerator { database, next_key: 0 }),
            Pattern::Bank { accounts, max_transfer, read_ratio } => {
                Box::new(bank::BankGenerator { rng, database, accounts, max_transfer, read_ratio })
            }
        }
    }

    fn checkers(&self, _: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        let total = self.pattern.accounts().map_or(0, Accounts::total);
        let judges = self.promises().into_iter().map(|it| it.judge(&self.keyspace, total, budget));
        let activity: Box<dyn Checker> =
            Box::new(Activity::new(self.keyspace.as_str()).needing_updates());
        std::iter::once(activity).chain(judges).collect()
    }

    fn gaps(&self, _: &History) -> Vec<Gap> {
        let gap = match self.pattern {
            Pattern::Bank { .. } => "lost transfers, which leave the total unchanged",
            Pattern::Random(_) if !self.pattern.has_lists() && !self.pattern.has_predicates() => {
                "a register that falls back to an older value, unless the isolation level forbids it"
            }
            _ if self.promises().contains(&TransactionProperty::LostWrites) => return Vec::new(),
            Pattern::Random(_) => {
                "lost writes that the isolation level allows; add `lost-writes` to `checkers`"
            }
            Pattern::LongFork { .. } | Pattern::WriteSkew => {
                "lost writes, as there are no final reads; add `lost-writes` to `checkers`"
            }
        };
        vec![Gap::scope(format!("{}: {gap}", self.keyspace))]
    }

    fn final_reads(&self) -> Option<&dyn FinalReads> {
        Some(self)
    }
}

impl FinalReads for TransactionWorkload {
    fn transactions(&self, history: &History) -> Vec<Invocation> {
        let reads_of = |(database, keys): (&str, BTreeSet<i64>)| match self.pattern {
            // Their anomalies are among concurrent transactions, and they write very many keys.
            Pattern::LongFork { .. } | Pattern::WriteSkew
                if !self.promises().contains(&TransactionProperty::LostWrites) =>
            {
                Vec::new()
            }
            Pattern::Bank { .. } => vec![bank::read(database)],
            _ => Vec::from_iter(keys)
                .chunks(FINAL_READ_KEYS)
                .map(|keys| {
                    micro_op::transaction(database, keys.iter().copied().map(MicroOp::read))
                })
                .collect(),
        };
        self.written_keys(history).into_iter().flat_map(reads_of).collect()
    }

    fn split_replies(&self, history: &History) -> Option<SplitReply> {
        match self.pattern {
            // A balance does not tell which transfers have led to it.
            Pattern::Bank { .. } => None,
            pattern => Some(reply_parts::split(history, pattern.has_lists())),
        }
    }
}

pub(crate) fn is_read_only(value: &Value) -> bool {
    micro_op::decode(value).is_some_and(|ops| ops.iter().all(MicroOp::is_read))
}
