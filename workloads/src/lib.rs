//! Workloads: generators of operations, clients that carry them out, and the checkers that apply.
//!
//! A [`Generator`] is a seeded source of [`Invocation`]s. A [`Client`] carries one out against one
//! node and returns how it ended. A [`Workload`] is a generator with its checkers, and names the
//! operations that it needs; a [`Driver`] declares those that its clients support. A suite selects a
//! workload of the [`registry`] with a [`WorkloadSpec`].
//!
//! ```text
//! WorkloadSpec --build--> Workload --generator(rng)--> Generator --next--> Invocation
//!                                  --describe--------> Driver --> Client --invoke--> Completion
//!                                  --checkers--------> Finding
//! ```
//!
//! # Adding a built-in workload
//!
//! 1. Copy `objects/unique_ids.rs`, the shortest workload, to `objects/NAME.rs`. Give it its own name,
//!    options, operations and checkers. Keep the derives of the options, and their field `keyspace`, which the
//!    registry reads. The example in [`registry`] shows the operations of a register.
//! 2. Add `pub mod NAME;` to `objects/mod.rs`.
//! 3. Add a line such as `Name(crate::objects::NAME::NameOptions),` at the end of the registry, which is
//!    the list `built_in!` in `spec.rs`.
//!
//! Suites, their schema and `schism workloads` then know it, and it runs on every target whose [`Driver`]
//! supports its operations. Another crate adds a workload with [`registry::register`] instead.
//!
//! A test requires that the manual describes it: copy the marker `generated: workload unique-ids` in
//! `docs/reference/workloads.md`, and run the system tests of the manual with `SCHISM_UPDATE_DOCS=1`.
//!
//! # Modules
//!
//! | module | content |
//! |---|---|
//! | [`register`] | one integer for each key, which is read, overwritten and deleted |
//! | [`cas_register`] | registers with compare-and-set |
//! | [`mv_register`] | siblings that are overwritten and deleted with the context of an earlier read |
//! | [`set`] | a set for each key, which grows by read, merge and write-back |
//! | [`pipeline`] | many commands in one packet, which must take effect in their order |
//! | [`transactions`] | transactions on lists, registers and accounts, for servers that have them |
//! | [`objects`] | counters, unique ids, queues, leased locks, logs and watches |
//! | [`custom`] | operations that a suite declares, for a subprocess client |
//! | [`test_template`] | programs of the user that check the store themselves |
//! | [`mod@bench`] | operations and pipelined connections of benchmarks, which record no history |
//! | [`request_error`] | the table of definite errors, which decides between `fail` and `info` |
//! | [`foreign`] | clients for other servers: Redis, etcd, and programs of the user |
//! | [`connection`] | a connection with one request at a time, unusable after a missing reply |

mod activity;
pub mod antithesis;
pub mod bench;
pub mod cas_register;
mod checker_command;
pub mod client;
pub mod custom;
mod driver;
pub mod elements;
pub mod etcd;
#[doc(hidden)]
pub mod exported;
pub mod filler;
mod final_reads;
pub mod foreign;
pub mod generator;
mod http_connection;
mod http_recovery;
mod json;
mod key_options;
mod keys;
pub mod mv_register;
mod name_parser;
pub mod objects;
mod operation_kind;
pub mod options;
mod overwriting;
mod own_operations;
pub mod pipeline;
mod process_group;
pub mod property;
pub mod register;
pub mod registry;
mod reply_parts;
pub mod request_error;
mod rereads;
pub mod set;
pub mod spec;
pub mod test_template;
pub mod transactions;
mod variation;
mod with_command;
pub mod workload;
mod write_once;

pub use checker_command::CheckerCommand;
pub use client::{BoxFuture, Client, Completion, Connector};
pub use driver::{ClientOptions, Driver, Operations, Unsupported, connector, final_connector};
pub use foreign::command::BrokenClient;
pub use foreign::{Leadership, Login, LoginDriver, Protocol};
pub use generator::{Generator, Invocation};
pub use http_recovery::{HttpOptions, RecoveryTracker};
pub use mv_register::MvRegisterOptions;
pub use operation_kind::OperationKind;
pub use options::OptionsError;
pub use pipeline::PipelineOptions;
pub use property::{Datatype, KeyProperty};
pub use rand::rngs::ChaCha8Rng;
pub use register::RegisterOptions;
pub use registry::WorkloadOptions;
pub use reply_parts::{ReplyPart, SplitReply};
pub use request_error::{RequestError, classify};
pub use resp::{RespStream, connection};
pub use set::{Adds, SetOptions};
pub use settings::Level;
pub use spec::WorkloadSpec;

pub use final_reads::FinalReads;
pub use own_operations::{OwnOperations, RunHooks};
pub use test_template::TestTemplateOptions;
pub use transactions::{
    AppendOptions, BankOptions, LongForkOptions, PredicateOptions, RwRegisterOptions, SqlIsolation,
    TransactionProperty, WriteSkewOptions,
};
pub use variation::{OptionalVariations, Variation};
pub use workload::{Workload, WorkloadInfo};
