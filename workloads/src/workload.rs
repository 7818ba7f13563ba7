//! A workload: a generator, a client for its operations, and the checkers that apply, under one
//! name.

use std::net::SocketAddr;
use std::sync::Arc;

use checker::{Budget, Checker, Function, History, Value};
use rand::rngs::ChaCha8Rng;

use crate::antithesis::Assertions;
use crate::client::Connector;
use crate::foreign::Speaks;
use crate::generator::{Generator, Invocation};
use crate::promise::Datatype;

/// A generator, a client for its operations, and the checkers that apply, under one name.
pub trait Workload: Send + Sync {
    /// Returns the workload's name, such as `register`.
    fn name(&self) -> &'static str;
    /// Returns the keyspace of its keys.
    fn keyspace(&self) -> &str;
    /// Returns a new generator that takes all its random choices from `rng`.
    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator>;
    /// Returns the type of data that its keys hold. The default is [`Datatype::Siblings`], which no
    /// external target has, so that the workload runs only with its own [`Workload::connector`].
    fn datatype(&self) -> Datatype {
        Datatype::Siblings
    }
    /// Returns the connector for clients of the bundled store that carry out its operations.
    fn connector(&self) -> Arc<dyn Connector>;
    /// Returns the connector for clients that speak to another server, or `None` if that server has
    /// no such data. `nodes` are the addresses of all nodes.
    fn connector_to(&self, server: &Speaks, _nodes: &[SocketAddr]) -> Option<Arc<dyn Connector>> {
        if *server == Speaks::Schism {
            return Some(self.connector());
        }
        server.connector(self.datatype())
    }
    /// Returns the connector for final reads, whose clients read from whichever node they connect to.
    fn final_connector_to(
        &self,
        server: &Speaks,
        nodes: &[SocketAddr],
    ) -> Option<Arc<dyn Connector>> {
        self.connector_to(server, nodes)
    }
    /// Whether clients of replicas stay there and only read, so that every node needs clients.
    fn reads_from_replicas(&self) -> bool {
        false
    }
    /// Returns operations that are carried out once, before all others and before any fault.
    fn first(&self) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns those of [`Workload::first`] that one run carries out, if they are alternatives.
    fn choose_first(&self, _rng: ChaCha8Rng) -> Vec<Invocation> {
        self.first()
    }
    /// Returns the assertions that its clients have reported so far.
    fn assertions(&self) -> Assertions {
        Assertions::default()
    }
    /// Describes what its checkers cannot tell from `history`, for the report.
    fn not_checked(&self, _history: &History) -> Vec<String> {
        Vec::new()
    }
    /// Returns operations that are carried out once, after all others and after the last fault.
    fn last(&self) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns the reads that end a run, each of which is sent to every node: one for every key of
    /// this workload among `keys`, which are all keys used in the run.
    fn final_reads(&self, keys: &[String]) -> Vec<Invocation>;
    /// Returns read-only transactions that cover what `history` has written, each of which is sent to
    /// every node. Checkers judge them like all others, so they *require* replicas that are at rest.
    fn final_transactions(&self, _history: &History) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns its checkers, limited to its keyspace. Each key has `replicas` copies (0: not
    /// known), and `budget` limits the search of each key.
    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>>;
}

/// Returns one replica read for every key of `keyspace`, in order of first appearance.
pub(crate) fn replica_reads(keyspace: &str, keys: &[String]) -> Vec<Invocation> {
    let mut seen = std::collections::BTreeSet::new();
    let is_ours = |key: &&String| key.split_once(':').is_some_and(|(prefix, _)| prefix == keyspace);
    let ours = keys.iter().filter(is_ours).filter(|key| seen.insert(key.as_str()));
    ours.map(|key| Invocation { f: Function::ReadReplica, key: key.clone(), value: Value::Nil })
        .collect()
}
