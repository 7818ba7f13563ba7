//! A workload: a generator, the operations that it needs, and the checkers that apply.

use std::collections::BTreeSet;

use checker::{Budget, Checker, Function, Gap, History, Value};
use rand::rngs::ChaCha8Rng;

use crate::{
    CheckerCommand, ClientOptions, Datatype, FinalReads, Generator, Invocation, OwnOperations,
};

/// A generator and its checkers. [`registry`](crate::registry) has an example.
pub trait Workload: Send + Sync {
    /// Returns the facts about it.
    fn describe(&self) -> WorkloadInfo<'_>;
    /// Returns a new generator that takes all its random choices from `rng`.
    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator>;
    /// Returns its checkers, limited to its keyspace. Each key has `replicas` copies (0: not
    /// known), and `budget` limits the search of each key.
    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>>;
    /// Returns what its checkers cannot tell from `history`.
    fn gaps(&self, _history: &History) -> Vec<Gap> {
        Vec::new()
    }
    /// Returns how a run reads its data at the end, if [replica reads](WorkloadInfo::replica_reads) do not.
    fn final_reads(&self) -> Option<&dyn FinalReads> {
        None
    }
    /// Returns what its operations mean and which clients run them, if that does not follow from their names.
    fn own_operations(&self) -> Option<&dyn OwnOperations> {
        None
    }
}

/// The facts about a workload. Start from [`WorkloadInfo::new`], because releases may add fields.
#[derive(Clone, Debug)]
pub struct WorkloadInfo<'a> {
    /// Its name, such as `register`.
    pub name: &'static str,
    /// The keyspace of its keys, which are named `KEYSPACE:NAME`.
    pub keyspace: &'a str,
    /// What its keys hold, which gives operations such as `read` their meaning.
    pub datatype: Datatype,
    /// The operations that a [`Driver`](crate::Driver) must support to run it.
    pub operations: Vec<Function>,
    /// How clients should run its operations.
    pub client_options: ClientOptions,
    /// Whether clients of replicas stay there and only read, so that every node needs clients.
    pub reads_from_replicas: bool,
    /// The most keys that get replica reads at the end of a run. `None`: all keys.
    pub final_keys: Option<usize>,
    /// A program that checks the history, besides [`Workload::checkers`].
    pub checker_command: Option<CheckerCommand>,
}

impl<'a> WorkloadInfo<'a> {
    /// Describes a workload with defaults for the other fields.
    pub fn new(
        name: &'static str,
        keyspace: &'a str,
        datatype: Datatype,
        operations: impl IntoIterator<Item = Function>,
    ) -> WorkloadInfo<'a> {
        WorkloadInfo {
            name,
            keyspace,
            datatype,
            operations: operations.into_iter().collect(),
            client_options: ClientOptions::default(),
            reads_from_replicas: false,
            final_keys: None,
            checker_command: None,
        }
    }

    /// Returns the replica reads that end a run, if its operations include them: one for each of its keys among
    /// `keys`, in order of first appearance. Each is sent to every node.
    pub fn replica_reads(&self, keys: &[impl AsRef<str>]) -> Vec<Invocation> {
        if !self.operations.contains(&Function::ReadReplica) {
            return Vec::new();
        }
        let are_distinct = keys.is_sorted_by(|one, next| one.as_ref() < next.as_ref());
        let mut seen = BTreeSet::new();
        keys.iter()
            .map(AsRef::as_ref)
            .filter(|key| key.split_once(':').is_some_and(|(prefix, _)| prefix == self.keyspace))
            .filter(|&key| are_distinct || seen.insert(key))
            .take(self.final_keys.unwrap_or(usize::MAX))
            .map(|key| Invocation { f: Function::ReadReplica, key: key.into(), value: Value::Nil })
            .collect()
    }
}
