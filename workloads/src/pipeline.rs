//! Pipelines: many commands in one packet, which must take effect in their order.
//!
//! Each operation has four keys of its own, `KEY/a` to `KEY/d`, and sends a random sequence of `SET`, `GET`, `DEL`,
//! `EXISTS`, `MSET` and `MGET` for them. Intervals of time cannot express the order within a connection, so
//! [`Pipelines`] judges whole sequences. Keys are never used again, which also makes the data of a store grow.
//!
//! Only a second client can notice that commands on different keys were reordered. An `observe` therefore sends
//! `GET`s for the keys of the latest pipeline.

use std::sync::Arc;

use checker::{Activity, Budget, Checker, Convergence, Function, Pipelines, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::driver::ClientOptions;
use crate::generator::{Generator, Invocation};
use crate::operation_kind::OperationKind;
use crate::options::{self, OptionsError};
use crate::property::Datatype;
use crate::registry::WorkloadOptions;
use crate::variation::Variation;
use crate::{OwnOperations, Workload, WorkloadInfo};

/// The keys of one pipeline, as its commands name them.
const KEYS: [&str; 4] = ["a", "b", "c", "d"];

/// Options of the `pipeline` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct PipelineOptions {
    /// The keyspace of its keys, in which a client must read its own writes.
    pub keyspace: String,
    /// The most commands in one pipeline.
    #[schemars(range(min = 1, max = 1000))]
    pub depth: u64,
    /// The share of operations that read the keys of another client's pipeline, from 0 to 1. Needs a
    /// linearizable keyspace.
    #[schemars(range(min = 0, max = 1))]
    #[serde(skip_serializing_if = "options::is_default")]
    #[schemars(extend("default" = 0.0))]
    pub observe_ratio: f64,
    /// Whether `SET` has a distant expiry time, and `UNLINK` replaces `DEL`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub expiry: bool,
}

impl Default for PipelineOptions {
    fn default() -> PipelineOptions {
        PipelineOptions {
            keyspace: "pipeline".into(),
            depth: 16,
            observe_ratio: 0.0,
            expiry: false,
        }
    }
}

impl WorkloadOptions for PipelineOptions {
    const NAME: &str = "pipeline";
    const SUMMARY: &str = "Many commands in one packet, which must take effect in their order.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(self.clone())
    }

    fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::ratio("observe-ratio", self.observe_ratio)?;
        options::count("depth", self.depth, 1000)
    }

    fn vary(&mut self, variation: &mut Variation<'_>) {
        self.depth = variation.one_of("pipeline depth", [4, 16, 100]);
        variation.requests = self.depth as f64 / 2.0;
    }
}

impl Workload for PipelineOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let observe = (self.observe_ratio > 0.0).then(|| Function::named("observe"));
        let operations =
            [Function::named("pipeline"), Function::ReadReplica].into_iter().chain(observe);
        WorkloadInfo {
            client_options: ClientOptions { expiry: self.expiry, ..ClientOptions::default() },
            ..WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Register, operations)
        }
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        Box::new(PipelineGenerator { rng, options: self.clone(), pipelines: 0 })
    }

    fn checkers(&self, replicas: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        let keyspace = self.keyspace.as_str();
        vec![
            Box::new(Activity::new(keyspace)),
            Box::new(Pipelines::new(keyspace)),
            Box::new(Convergence::new(keyspace).with_replicas(replicas)),
        ]
    }

    fn own_operations(&self) -> Option<&dyn OwnOperations> {
        Some(self)
    }
}

impl OwnOperations for PipelineOptions {
    /// A pipeline succeeds as soon as its first command does.
    fn classify(&self, _: &Function, _: &str, argument: &Value) -> Option<OperationKind> {
        let Value::Text(commands) = argument else { return None };
        (commands.starts_with("SET") || commands.starts_with("MSET"))
            .then_some(OperationKind::Update)
    }
}

struct PipelineGenerator {
    rng: ChaCha8Rng,
    options: PipelineOptions,
    pipelines: u64,
}

impl PipelineGenerator {
    /// An operation on the keys of the latest pipeline.
    fn invocation(&self, f: &str, commands: &[String]) -> Invocation {
        Invocation {
            f: Function::named(f),
            key: format!("{}:{}", self.options.keyspace, self.pipelines),
            value: Value::Text(commands.join(Pipelines::SEPARATOR)),
        }
    }

    /// Draws a command. What it writes follows from `number`, so that no two commands write the same.
    fn command(&mut self, number: u64, is_plain: bool) -> String {
        let mut keys = KEYS;
        keys.shuffle(&mut self.rng);
        let ([key, other, ..], value) = (keys, number * 2 + 1);
        match self.rng.random_range(0..if is_plain { 8 } else { 13 }) {
            0..4 => format!("SET {key} {value}"),
            4..8 => format!("GET {key}"),
            8 => format!("DEL {key}"),
            9 => format!("DEL {key} {other}"),
            10 => format!("EXISTS {key} {other}"),
            11 => format!("MSET {key} {value} {other} {}", value + 1),
            _ => format!("MGET {}", keys.join(" ")),
        }
    }
}

impl Generator for PipelineGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let ratio = self.options.observe_ratio;
        if self.pipelines > 0 && ratio > 0.0 && self.rng.random_bool(ratio) {
            let mut keys = KEYS;
            keys.shuffle(&mut self.rng);
            // Twice, so that each key is read after each other one.
            let reads: Vec<String> =
                keys.iter().chain(&keys).map(|key| format!("GET {key}")).collect();
            return Some(self.invocation("observe", &reads));
        }
        self.pipelines += 1;
        let depth = self.rng.random_range(1..=self.options.depth);
        // Servers have fast paths for batches of nothing but `SET` and `GET`.
        let is_plain = self.rng.random();
        let commands: Vec<String> =
            (0..depth).map(|number| self.command(number, is_plain)).collect();
        Some(self.invocation("pipeline", &commands))
    }
}
