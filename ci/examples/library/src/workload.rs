//! Increments and reads of a counter, and the model that they are checked against.

use std::sync::Arc;

use harness::api::{
    Budget, ChaCha8Rng, Checker, Datatype, Function, Generator, Invocation, ModelChecker,
    SequentialModel, Value, Workload, WorkloadInfo, WorkloadOptions,
};
use rand::RngExt;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Counter(i64);

#[derive(Debug, PartialEq, Eq, Hash)]
enum Op {
    Increment(i64),
    Read,
}

impl SequentialModel for Counter {
    type Input = Op;
    type Output = i64;

    fn step(&mut self, op: &Op) -> i64 {
        if let Op::Increment(amount) = op {
            self.0 += amount;
        }
        self.0
    }
}

#[derive(Clone, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Increments {}

impl WorkloadOptions for Increments {
    const NAME: &str = "increments";
    const SUMMARY: &str = "Increments and reads of one counter.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(self.clone())
    }
}

impl Workload for Increments {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = [Function::named("increment"), Function::Read];
        WorkloadInfo::new(Self::NAME, Self::NAME, Datatype::Custom, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        Box::new(Mix(rng))
    }

    fn checkers(&self, _replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        let checker = ModelChecker::new(
            Self::NAME,
            Counter(0),
            |_, argument| Some(argument.number().map_or(Op::Read, Op::Increment)),
            |_, result| result.number(),
        );
        vec![Box::new(checker.within(budget.clone()))]
    }
}

struct Mix(ChaCha8Rng);

impl Generator for Mix {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let (f, value) = match self.0.random_range(0..3) {
            0 => (Function::Read, Value::Nil),
            amount => (Function::named("increment"), Value::Int(amount)),
        };
        Some(Invocation { f, key: "increments:0".to_owned(), value })
    }
}
