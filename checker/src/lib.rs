//! Checks recorded histories for violations of consistency. Has no clock, no async, no randomness
//! and no knowledge of any store.
//!
//! To check an object against a model of your own, start at [`check`]. A [`ModelChecker`] applies
//! such a model to recorded runs.
//!
//! A run is recorded as a [`History`]: invocations and completions of clients, and the faults of
//! the nemesis, in real-time order. A [`Checker`] reads it and returns a [`Finding`]: a
//! [`Verdict`], its named anomalies, and for each the fewest operations that show it. The same
//! history gives the same findings, byte for byte, on every machine.
//!
//! ```text
//! file --format--> History --Checker::check--> Finding --worst wins--> Verdict
//!
//! checker                   question                                        modules
//! judge::Linearizability    does one order of all operations respect        origin; zones;
//!                           real time?                                      model, search; naming
//! judge::Sequential         does one order respect every process?           orders
//! judge::Causal, Sessions   are the causes of a write visible before it?    orders
//! judge::Transactions       which isolation levels do transactions allow?   isolation
//! judge::Bank               do transfers leave the total as it is?
//! judge::StaleReads         do reads return what was acknowledged before?   durability, zones
//! judge::Staleness          how far behind were reads?                      zones, pbs
//! judge::LostWrites         are acknowledged writes still there at the end? durability
//! judge::SetFull            what became of every element of a set?          durability
//! judge::Eventual           do the final reads hold every update?           durability
//! judge::FalseSiblings      are all siblings concurrent?                    durability
//! judge::Resurrection       do deleted values stay deleted?                 durability
//! judge::Convergence        do all replicas hold the same data?             durability
//! judge::Availability       which sides of a partition answer?              cut, sides, refusal
//! judge::Service, Liveness  how much was answered; do answers resume?       service
//! judge::Uninterrupted      are clients always answered?                    service
//! judge::Pipelines          did pipelined commands take effect in order?
//! judge::Recovery           did the cluster recover after the last fault?
//! judge::Crashes            did any node end by itself?
//! judge::Quiescence         were the replicas at rest before they were read?
//! judge::Faults, Activity   did faults take effect; were there operations to check?
//! judge::Reaping            were tombstones reaped, in a suite about that?
//! judge::Scaling            did the cluster grow or shrink, in a suite about that?
//! judge::Starvation         did nodes wait for a processor or for their disk?
//! ```
//!
//! Checkers compute with a [`ledger`], a compact table of operations. A [`certificate`] lets others
//! verify a verdict. Start reading with [`zones`], which decides registers with unique values, then
//! [`search`], which decides everything else.

mod compat;
mod components;
#[doc(hidden)]
pub mod display_name;
mod durability;
mod histories;
mod isolation;
mod linearizability;
mod orders;
mod service;
mod terms;
#[doc(hidden)]
pub mod test_support;
mod verdict;

pub mod certificate;
pub mod format;
pub mod judge;
pub mod panel;
pub mod promise;

use histories::pipeline;

pub use event::{Event, Function, Kind, Note, Process, Value};
pub use fault::FaultWindow;
pub use finding::{
    Anomaly, AwaitedData, Checker, Dependency, DependencyKind, Finding, LevelVerdict, Verdict,
};
pub use format::{Format, Independent, Keys, Options, Order, write_edn, write_subhistory};
pub use histories::mixed_types::mixed_types;
pub use histories::{canonical, event, fault, history, keyspace, ledger, operation};
pub use history::{History, HistoryError};
pub use isolation::amount::Amount;
pub use isolation::bank_setup::BankSetup;
pub use judge::{
    Activity, Assertions, Availability, Bank, Causal, Commands, Convergence, Crashes, Distribution,
    Eventual, FalseSiblings, Faults, Linearizability, Liveness, LostWrites, Overdrafts, Pipelines,
    Quiescence, Reaping, Recovery, Resurrection, Scaling, Sequential, Service, Sessions, SetFull,
    StaleReads, Staleness, Starvation, Transactions, Uninterrupted,
};
pub use keyspace::Keyspace;
pub use level::{ClientOrder, Isolation, Level};
pub use linearizability::custom::{
    CheckResult, Counterexample, ModelChecker, PendingOperation, SequentialModel, TypedHistory,
    check, check_within,
};
pub use linearizability::{model, pbs, search, zones};
pub use operation::{Operation, Outcome};
pub use orders::sessions::promises::Promise as SessionPromise;
pub use panel::{check_all, for_history, usual_promise};
pub use promise::Promise;
pub use search::Budget;
pub use terms::Terms;
pub use verdict::{finding, level, shrink};
