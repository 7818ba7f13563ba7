//! The public API for adding your own servers, clients, workloads, checkers and faults. [The guide] has an example.
//!
//! | To | Implement | Then call |
//! |---|---|---|
//! | start your server | [`Target`] | [`register_target`] |
//! | talk to it | [`Driver`], [`Connector`], [`Client`] | |
//! | send your own operations | [`WorkloadOptions`], [`Workload`], [`Generator`] | [`register_workload`] |
//! | check them | [`SequentialModel`] or [`Checker`] | [`ModelChecker::new`], or [`check`] without a cluster |
//! | inject your own fault | [`CustomFault`], which gets the [`Cluster`] | [`register_fault`] |
//!
//! Register these in your `main`, and then call [`run_cli`]. A `cargo test` starts that binary with a [`Runner`].
//!
//! [The guide]: https://github.com/OWNER/schism/blob/main/docs/guides/library.md

pub use async_trait::async_trait;
#[doc(inline)]
pub use {
    crate::command_line::run_cli,
    crate::registry::register_target,
    crate::runner::{RunResult, Runner},
    bundled::clients::StoreDriver,
    checker::{
        Anomaly, AnomalyKind, AwaitedData, Budget, CheckResult, Checker, Counterexample, Event,
        Finding, Function, Gap, History, ModelChecker, Needs, Operation, Reason, ReplicaReads,
        SequentialModel, TypedHistory, Undecided, Value, Verdict, check, check_within,
    },
    cluster::{Cluster, Disk, Links},
    faults::{CustomFault, Evidence, Injection, register as register_fault},
    plan::Plan,
    plan::configuration::Configuration,
    plan::fault::ImpairAct,
    plan::scale::LoadSurvey,
    plan::suite::{Suite, ValidationError},
    plan::targets::inspection::{Inspector, KeyReport, PeerView},
    plan::targets::keyspaces::{ConfigEdit, Keyspaces},
    plan::targets::{
        Capability, ClientEnvironment, Launch, Leader, MarkSource, MayExit, NodeContext, NodeGroup,
        NodeKind, Peer, Repairer, ReplicaState, Replicas, RestartPolicy, SetupScope,
        StartCondition, Status, Target, TargetInfo, membership,
    },
    results::Snapshot,
    results::marks::Marks,
    sandbox::network::{grudge::Grudge, impairment::Impairment},
    workloads::{
        BoxFuture, BrokenClient, ChaCha8Rng, CheckerCommand, Client, ClientOptions, Completion,
        Connector, Datatype, Driver, FinalReads, Generator, Invocation, Leadership, OperationKind,
        Operations, OptionalVariations, OptionsError, OwnOperations, Protocol, RecoveryTracker,
        RunHooks, SplitReply, Variation, Workload, WorkloadInfo, WorkloadOptions,
        antithesis::Assertions, registry::register as register_workload,
        test_template::QuietRequests,
    },
};
