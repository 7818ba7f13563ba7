//! Checks recorded histories for violations of consistency. Has no clock, no async, no randomness
//! and no knowledge of any store.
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

mod amount;
mod bank_setup;
mod compat;
mod cut;
mod durability;
mod explanation;
mod isolation;
mod mixed_types;
mod naming;
mod number;
mod numbering;
mod orders;
mod origin;
mod pairing;
pub mod promise;
mod prose;
mod refusal;
mod service;
mod set_pattern;
pub mod shrink;
mod sides;
mod tally;
mod terms;

pub mod canonical;
pub mod certificate;
pub mod event;
pub mod fault;
pub mod finding;
pub mod format;
pub mod history;
pub mod judge;
mod key_types;
pub mod keyspace;
pub mod ledger;
pub mod level;
pub mod model;
pub mod operation;
pub mod panel;
pub mod pbs;
mod pipeline;
pub mod search;
pub mod zones;

pub use amount::Amount;
pub use bank_setup::BankSetup;
pub use event::{Event, Function, Kind, Note, Process, Value};
pub use fault::FaultWindow;
pub use finding::{Anomaly, Checker, Dependency, DependencyKind, Finding, LevelVerdict, Verdict};
pub use format::{Format, Independent, Keys, Options, Order, write_edn, write_subhistory};
pub use history::{History, HistoryError};
pub use judge::{
    Activity, Assertions, Availability, Bank, Causal, Commands, Convergence, Crashes, Distribution,
    Eventual, FalseSiblings, Faults, Linearizability, Liveness, LostWrites, Overdrafts, Pipelines,
    Quiescence, Reaping, Recovery, Resurrection, Scaling, Sequential, Service, Sessions, SetFull,
    StaleReads, Staleness, Starvation, Transactions, Uninterrupted,
};
pub use keyspace::Keyspace;
pub use level::{ClientOrder, Isolation, Level};
pub use mixed_types::mixed_types;
pub use operation::{Operation, Outcome};
pub use orders::promises::Promise as SessionPromise;
pub use panel::{check_all, for_history, usual_promise};
pub use promise::Promise;
pub use search::Budget;
pub use terms::Terms;
