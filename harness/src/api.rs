//! Everything that a test suite in Rust needs. [The guide] has a complete example.
//!
//! | To | Implement | Then call |
//! |---|---|---|
//! | start your server | [`Target`] | [`register_target`] |
//! | talk to it | [`Driver`], [`Connector`], [`Client`] | |
//! | send your own operations | [`WorkloadOptions`], [`Workload`], [`Generator`] | [`register_workload`] |
//! | check them | [`SequentialModel`] or [`Checker`] | [`ModelChecker::new`], or [`check`] without a cluster |
//! | inject your own fault | [`CustomFault`], which gets the [`Cluster`] | [`register_fault`] |
//!
//! Register these at the start of your binary, and then call [`run_cli`]. Tests run it with a [`Runner`].
//!
//! [The guide]: https://github.com/OWNER/schism/blob/main/docs/guides/library.md

pub use async_trait::async_trait;
#[doc(inline)]
pub use bundled::clients::StoreDriver;
#[doc(inline)]
pub use checker::{
    Anomaly, AnomalyKind, AwaitedData, Budget, CheckResult, Checker, Counterexample, Event,
    Finding, Function, Gap, History, ModelChecker, Needs, Operation, Reason, ReplicaReads,
    SequentialModel, TypedHistory, Undecided, Value, Verdict, check, check_within,
};
#[doc(inline)]
pub use cluster::Cluster;
#[doc(inline)]
pub use cluster::{Disk, Links};
#[doc(inline)]
pub use faults::{CustomFault, Evidence, Injection, register as register_fault};
#[doc(inline)]
pub use plan::Plan;
#[doc(inline)]
pub use plan::configuration::Configuration;
#[doc(inline)]
pub use plan::fault::Impaired;
#[doc(inline)]
pub use plan::scale::LoadSurvey;
#[doc(inline)]
pub use plan::suite::{Suite, ValidationError};
#[doc(inline)]
pub use plan::targets::inspection::{Inspector, KeyReport, PeerView};
#[doc(inline)]
pub use plan::targets::keyspaces::{ConfigEdit, Keyspaces};
#[doc(inline)]
pub use plan::targets::{
    Capability, ClientEnvironment, Launch, Leader, MarkSource, MayExit, NodeContext, NodeGroup,
    NodeKind, Peer, Repairer, ReplicaState, Replicas, RestartPolicy, SetupScope, StartCondition,
    Status, Target, TargetInfo, membership,
};
#[doc(inline)]
pub use results::Snapshot;
#[doc(inline)]
pub use results::marks::Marks;
#[doc(inline)]
pub use sandbox::network::{grudge::Grudge, impairment::Impairment};
#[doc(inline)]
pub use workloads::{
    BoxFuture, BrokenClient, ChaCha8Rng, CheckerCommand, Client, ClientOptions, Completion,
    Connector, Datatype, Driver, FinalReads, Generator, Invocation, Leadership, OperationKind,
    Operations, OptionsError, OwnOperations, Protocol, RunHooks, Variation, Workload, WorkloadInfo,
    WorkloadOptions, antithesis::Assertions, registry::register as register_workload,
    test_template::QuietRequests,
};

#[doc(inline)]
pub use crate::command_line::run_cli;
#[doc(inline)]
pub use crate::registry::register_target;
#[doc(inline)]
pub use crate::runner::{RunResult, Runner};
