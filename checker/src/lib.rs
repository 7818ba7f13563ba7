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
//! checker            question                                        modules
//! Linearizability    does one order of all operations respect        origin; zones; backjumping;
//!                    real time?                                      fifo, grow_only, guided;
//!                                                                    model, search; naming
//! Sequential         does one order respect every process?           orders
//! Causal, Sessions   are the causes of a write visible before it?    orders
//! Transactions       which isolation levels do transactions allow?   isolation
//! Bank               do transfers leave the total as it is?
//! StaleReads         do reads return what was acknowledged before?   durability, zones
//! Staleness          how far behind were reads?                      zones, pbs
//! LostWrites         are acknowledged writes still there at the end? durability
//! SetFull            what became of every element of a set?          durability
//! Eventual           do the final reads hold every update?           durability
//! FalseSiblings      are all siblings concurrent?                    durability
//! Resurrection       do deleted values stay deleted?                 durability
//! Convergence        do all replicas hold the same data?             durability
//! Availability       which sides of a partition answer?              cut, sides, refusal
//! Service, Liveness  how much was answered; do answers resume?       service
//! Uninterrupted      are clients always answered?                    service
//! Pipelines          did pipelined commands take effect in order?
//! Recovery           did the cluster recover after the last fault?
//! Elections          did a connected majority settle on one leader in time?
//! CorruptValues      did a client report a corrupt value?
//! MalformedNotes     can the notes be read on which the verdict depends?
//! Crashes            did any node end by itself?
//! Quiescence         were the replicas at rest before they were read?
//! Faults, Activity   did faults take effect; were there operations to check?
//! Reaping            were tombstones reaped, in a suite about that?
//! Scaling            did the cluster grow or shrink, in a suite about that?
//! Starvation         did nodes wait for a processor or for their disk?
//! ```
//!
//! Each layer imports only those before it: histories and their [formats](mod@format), algorithms,
//! [`checkers`], the [`properties`] that name them, and the [`selection`] of properties for a history.
//!
//! Checkers compute with a [`ledger`], a compact table of operations. A [`certificate`] lets others
//! verify a verdict. Start reading with [`zones`], which decides registers with unique values, then
//! [`search`], which works for every model.

mod algorithms;
mod anomaly_kind;
mod gaps;
mod histories;
#[doc(hidden)]
pub mod migration;
#[doc(hidden)]
pub mod test_support;
mod verdict;

pub mod certificate;
pub mod checkers;
pub mod format;
pub mod properties;
pub mod selection;

use histories::pipeline;

pub use algorithms::durability::Conflicts;
pub use algorithms::isolation::amount::Amount;
pub use algorithms::isolation::bank_setup::BankSetup;
pub use algorithms::linearizability::custom::{
    CheckResult, Counterexample, ModelChecker, PendingOperation, SequentialModel, TypedHistory,
    check, check_within,
};
pub use algorithms::linearizability::{model, pbs, search, zones};
pub use algorithms::orders::sessions::promises::SessionGuarantee;
pub use anomaly_kind::AnomalyKind;
pub use checkers::{
    Activity, Assertions, Availability, Bank, Causal, Commands, Convergence, CorruptValues,
    Crashes, Distribution, Elections, Eventual, FalseSiblings, Faults, Linearizability, Liveness,
    LostWrites, MalformedNotes, Overdrafts, Pipelines, Quiescence, Reaping, Recovery, Resurrection,
    Scaling, Sequential, Service, Sessions, SetFull, StaleReads, Staleness, Starvation,
    Transactions, Uninterrupted,
};
pub use event::{Event, Function, Kind, Note, Process, Value};
pub use fault::FaultWindow;
pub use finding::{
    Anomaly, AwaitedData, Checker, Dependency, DependencyKind, Finding, LevelVerdict, Needs,
    ReplicaReads, Verdict,
};
pub use format::{Format, Independent, Keys, Options, Order, write_edn, write_subhistory};
pub use gaps::gap::{Gap, GapKind};
pub use gaps::reason::{Reason, Undecided};
pub use histories::input_report::{IgnoredField, InputReport};
pub use histories::mixed_types::mixed_types;
#[doc(hidden)]
pub use histories::objects::{Effect, object_effect, object_operation};
#[doc(hidden)]
pub use histories::prose::{group_digits, pluralize};
#[doc(hidden)]
pub use histories::rounds::{RecordedRound, Rounds};
pub use histories::{canonical, event, fault, history, keyspace, ledger, notes, operation};
pub use history::{History, HistoryError};
pub use keyspace::Keyspace;
pub use ledger::{Ended, OperationRef};
pub use level::{ClientOrder, Isolation, Level};
pub use operation::{Operation, Outcome};
pub use properties::Property;
pub use properties::terms::CheckSettings;
pub use search::Budget;
pub use selection::{check_all, for_history, usual_property};
#[doc(hidden)]
pub use verdict::crash_cause::CrashCause;
pub use verdict::obligation::Obligations;
#[doc(hidden)]
pub use verdict::obligation::{Obligation, Status};
pub use verdict::ruling::Ruling;
pub use verdict::signature::{Occurrence, Signature};
pub use verdict::waiver::{Waived, Waiver, WaiverError, WaiverSyntax};
pub use verdict::{finding, level, shrink};
