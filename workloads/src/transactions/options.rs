//! The options of the workloads of transactions, with their defaults and limits.

use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use super::micro_op::Action;
use super::property::NamedProperty;
use super::random::{Mix, WRITES_PER_KEY_MAX};
use super::{Accounts, Pattern, TransactionProperty, TransactionWorkload};
use crate::options::{self, OptionsError};
use crate::{Variation, Workload, WorkloadOptions};

/// The most keys in one transaction. By default etcd takes 128 operations in one.
const KEYS_MAX: u64 = 100;
/// The largest balance and transfer, with which no sum overflows.
const AMOUNT_MAX: u64 = 1_000_000_000;

/// An isolation level of SQL, which clients ask their server for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SqlIsolation {
    /// Each statement sees what was committed before it began.
    ReadCommitted,
    /// In PostgreSQL: snapshot isolation.
    RepeatableRead,
    /// Transactions behave as if they ran one after the other.
    Serializable,
}

/// Defines the options of one workload: those that all have, and its own with their defaults.
/// `serde(flatten)` would lose the position and the list of known names in the error for a misspelt option.
macro_rules! workload_options {
    ($(#[$($outer:tt)*])* $options:ident, $name:literal, $summary:literal, { $($(#[$($attribute:tt)*])* $field:ident: $type:ty = $default:expr,)* }) => {
        #[doc = concat!("Options of the `", $name, "` workload.")]
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
        #[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
        $(#[$($outer)*])*
        pub struct $options {
            /// The keyspace of its database.
            pub keyspace: String,
            $($(#[$($attribute)*])* pub $field: $type,)*
            /// The isolation level that SQL clients ask for. Absent: the strongest of the server.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub isolation: Option<SqlIsolation>,
            /// Whether clients of replicas stay there, and run read-only transactions.
            pub replica_reads: bool,
            /// The properties to check. Absent: what follows from the other options.
            #[serde(skip_serializing_if = "Option::is_none")]
            pub checkers: Option<Vec<TransactionProperty>>,
        }

        impl Default for $options {
            fn default() -> $options {
                $options {
                    keyspace: $name.into(),
                    $($field: $default,)*
                    isolation: None,
                    replica_reads: false,
                    checkers: None,
                }
            }
        }

        impl WorkloadOptions for $options {
            const NAME: &str = $name;
            const SUMMARY: &str = $summary;

            fn build(&self) -> Arc<dyn Workload> {
                Arc::new(self.workload())
            }

            fn validate(&self) -> Result<(), OptionsError> {
                self.workload().validate()
            }

            fn vary(&mut self, variation: &mut Variation<'_>) {
                self.vary_pattern(variation);
                if let Some(checkers) = &mut self.checkers {
                    checkers.retain(|it| !it.is_deadline());
                }
            }
        }

        impl $options {
            fn workload(&self) -> TransactionWorkload {
                TransactionWorkload {
                    name: $name,
                    keyspace: self.keyspace.clone(),
                    pattern: self.pattern(),
                    isolation: self.isolation,
                    replica_reads: self.replica_reads,
                    promises: self.checkers.clone(),
                }
            }
        }
    };
}

/// The options of random transactions as they are written, because the default of `varying` depends on
/// the others.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case", expecting = "a map of options")]
struct RandomInput {
    #[serde(deserialize_with = "present")]
    keyspace: Option<String>,
    #[serde(deserialize_with = "present")]
    keys: Option<u64>,
    #[serde(deserialize_with = "present")]
    writes_per_key: Option<u64>,
    #[serde(deserialize_with = "present")]
    max_length: Option<u64>,
    #[serde(deserialize_with = "present")]
    read_ratio: Option<f64>,
    #[serde(deserialize_with = "present")]
    varying: Option<bool>,
    isolation: Option<SqlIsolation>,
    replica_reads: bool,
    checkers: Option<Vec<NamedProperty>>,
}

/// Parses an option that may be absent, but not null.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

/// Defines the options of a workload of random transactions, whose steps are `$read` and `$write`.
macro_rules! random_options {
    ($(#[$($outer:tt)*])* $options:ident, $name:literal, $read:expr, $write:expr, $summary:literal) => {
        workload_options!($(#[$($outer)*])* #[serde(try_from = "RandomInput")] #[schemars(!try_from)] $options, $name, $summary, {
            /// How many keys are in use at a time.
            #[schemars(range(min = 1, max = 1_000_000))]
            keys: u64 = 8,
            /// Writes of a key before a new one replaces it.
            #[schemars(range(min = 1, max = 1000))]
            writes_per_key: u64 = 32,
            /// The most steps in one transaction.
            #[schemars(range(min = 1, max = KEYS_MAX))]
            max_length: u64 = 4,
            /// The share of reads among all steps, from 0 to 1.
            #[schemars(range(min = 0, max = 1))]
            read_ratio: f64 = 0.5,
            /// Whether `keys`, `writes-per-key` and `max-length` are upper limits, below which the values
            /// change during a run. Absent: true for an `append` or `predicate` that changes none of the three.
            #[schemars(skip_serializing_if = "options::is_default")]
            varying: bool = false,
        });

        impl TryFrom<RandomInput> for $options {
            type Error = &'static str;

            fn try_from(input: RandomInput) -> Result<$options, Self::Error> {
                let has_predicates = matches!($read, Action::Select);
                if has_predicates && input.checkers.iter().flatten().any(|it| it.is_item_only) {
                    return Err("`repeatable-read` is not checked for predicate reads; use \
                        `read-committed`, `snapshot-isolation` or `serializable`");
                }
                let may_vary = has_predicates || matches!($write, Action::Append);
                let default = $options::default();
                let has_shape = input.keys.is_some_and(|it| it != default.keys)
                    || input.writes_per_key.is_some_and(|it| it != default.writes_per_key)
                    || input.max_length.is_some_and(|it| it != default.max_length);
                Ok($options {
                    keyspace: input.keyspace.unwrap_or(default.keyspace),
                    keys: input.keys.unwrap_or(default.keys),
                    writes_per_key: input.writes_per_key.unwrap_or(default.writes_per_key),
                    max_length: input.max_length.unwrap_or(default.max_length),
                    read_ratio: input.read_ratio.unwrap_or(default.read_ratio),
                    varying: input.varying.unwrap_or(may_vary && !has_shape),
                    isolation: input.isolation,
                    replica_reads: input.replica_reads,
                    checkers: input.checkers.map(|all| all.into_iter().map(|it| it.property).collect()),
                })
            }
        }

        impl $options {
            fn pattern(&self) -> Pattern {
                let $options { keys, writes_per_key, max_length, read_ratio, varying, .. } = *self;
                Pattern::Random(Mix { read: $read, write: $write, keys, writes_per_key, max_length, read_ratio, varying })
            }

            fn vary_pattern(&mut self, variation: &mut Variation<'_>) {
                self.varying = false;
                self.keys = variation.one_of("keys of transactions", [2, 8, 40]);
                self.max_length = variation.one_of("length of transactions", [2, 4, 10]);
                self.read_ratio = variation.read_ratio();
            }
        }
    };
}

random_options!(
    AppendOptions,
    "append",
    Action::Read,
    Action::Append,
    "Transactions that read lists and append to them."
);
random_options!(
    RwRegisterOptions,
    "rw-register",
    Action::Read,
    Action::Write,
    "Transactions that read and write registers."
);
random_options!(
    #[non_exhaustive]
    PredicateOptions,
    "predicate",
    Action::Select,
    Action::Write,
    "Transactions that insert rows and select them by value."
);

workload_options!(LongForkOptions, "long-fork", "Single writes, and reads that must agree on their order.", {
    /// How many of the latest keys a read takes.
    #[schemars(range(min = 2, max = KEYS_MAX))]
    keys: u64 = 8,
    /// The share of reads among the transactions of a client that can write, from 0 to 1.
    #[schemars(range(min = 0, max = 1))]
    read_ratio: f64 = 0.5,
});

impl LongForkOptions {
    fn vary_pattern(&mut self, variation: &mut Variation<'_>) {
        self.read_ratio = variation.read_ratio();
    }

    fn pattern(&self) -> Pattern {
        Pattern::LongFork { keys: self.keys, read_ratio: self.read_ratio }
    }
}

workload_options!(
    WriteSkewOptions,
    "write-skew",
    "Pairs of transactions that read the same two keys, and write one each.",
    {}
);

#[expect(clippy::unused_self, reason = "the macro calls these alike for all options")]
impl WriteSkewOptions {
    fn vary_pattern(&mut self, _: &mut Variation<'_>) {}

    fn pattern(&self) -> Pattern {
        Pattern::WriteSkew
    }
}

workload_options!(BankOptions, "bank", "Transfers between accounts, whose total must not change.", {
    /// The number of accounts.
    #[schemars(range(min = 2, max = KEYS_MAX))]
    accounts: u32 = 8,
    /// The balance of each account at the start.
    #[schemars(range(min = 1, max = AMOUNT_MAX))]
    initial_balance: u32 = 100,
    /// The largest amount of a transfer.
    #[schemars(range(min = 1, max = AMOUNT_MAX))]
    max_transfer: u64 = 20,
    /// The share of reads among all operations, from 0 to 1.
    #[schemars(range(min = 0, max = 1))]
    read_ratio: f64 = 0.5,
});

impl BankOptions {
    fn vary_pattern(&mut self, variation: &mut Variation<'_>) {
        self.accounts = variation.one_of("accounts", [2, 8, 40]);
        self.read_ratio = variation.read_ratio();
    }

    fn pattern(&self) -> Pattern {
        let BankOptions { accounts, initial_balance, max_transfer, read_ratio, .. } = *self;
        let accounts = Accounts { count: accounts.into(), initial_balance: initial_balance.into() };
        Pattern::Bank { accounts, max_transfer, read_ratio }
    }
}

impl TransactionWorkload {
    pub(crate) fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        self.pattern.validate()?;
        let Some(promises) = &self.promises else { return Ok(()) };
        let datatype = if self.pattern.accounts().is_some() { "bank" } else { "transactions" };
        let applies = |property: &TransactionProperty| {
            checker::Property::from(*property).applies_to(datatype)
        };
        options::properties(
            promises,
            &TransactionProperty::all().filter(applies).collect::<Vec<_>>(),
        )
    }
}

impl Pattern {
    fn validate(self) -> Result<(), OptionsError> {
        match self {
            Pattern::Random(mix) => {
                options::count("keys", mix.keys, 1_000_000)?;
                options::count("writes-per-key", mix.writes_per_key, WRITES_PER_KEY_MAX)?;
                options::count("max-length", mix.max_length, KEYS_MAX)?;
                options::ratio("read-ratio", mix.read_ratio)
            }
            Pattern::LongFork { keys, read_ratio } => {
                options::between("keys", keys, 2, KEYS_MAX)?;
                options::ratio("read-ratio", read_ratio)
            }
            Pattern::WriteSkew => Ok(()),
            Pattern::Bank { accounts, max_transfer, read_ratio } => {
                options::between("accounts", accounts.count.cast_unsigned(), 2, KEYS_MAX)?;
                let balance = accounts.initial_balance.cast_unsigned();
                options::count("initial-balance", balance, AMOUNT_MAX)?;
                options::count("max-transfer", max_transfer, AMOUNT_MAX)?;
                options::ratio("read-ratio", read_ratio)
            }
        }
    }
}
