//! A workload: a generator, the operations that it needs, and the checkers that apply.

use std::net::SocketAddr;
use std::sync::Arc;

use checker::{Budget, Checker, Function, Gap, History, Value};
use rand::rngs::ChaCha8Rng;

use crate::antithesis::Assertions;
use crate::checker_command::CheckerCommand;
use crate::client::Connector;
use crate::driver::ClientOptions;
use crate::generator::{Generator, Invocation};
use crate::operation_kind::OperationKind;
use crate::promise::Datatype;
use crate::reply_parts::{self, SplitReply};
use crate::test_template::QuietRequests;

/// A generator and its checkers. A new workload implements the required methods and
/// [`operations`](Workload::operations); [`registry`](crate::registry) has an example.
pub trait Workload: Send + Sync {
    /// Returns the workload's name, such as `register`.
    fn name(&self) -> &'static str;
    /// Returns the keyspace of its keys, which are named `KEYSPACE:NAME`.
    fn keyspace(&self) -> &str {
        self.name()
    }
    /// Returns a new generator that takes all its random choices from `rng`.
    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator>;
    /// Returns the operations that a [`Driver`](crate::Driver) must support to run it.
    fn operations(&self) -> Vec<Function> {
        Vec::new()
    }
    /// Returns what its keys hold, which gives operations such as `read` their meaning.
    fn datatype(&self) -> Datatype {
        Datatype::Custom
    }
    /// Returns what the success of an operation shows, or `None` if it is no evidence that the
    /// database works. By default this follows from the operation's name.
    fn classify(&self, f: &Function, _key: &str, argument: &Value) -> Option<OperationKind> {
        OperationKind::of(f, argument)
    }
    /// Returns the channel on which its clients ask for times without faults, if they can.
    fn quiet_requests(&self) -> Option<&QuietRequests> {
        None
    }
    /// Returns a new tracker if it checks the recovery from each fault, for which the next fault must wait.
    #[doc(hidden)]
    fn recovery_tracker(&self) -> Option<crate::RecoveryTracker> {
        None
    }
    /// Returns how clients should run its operations.
    fn client_options(&self) -> ClientOptions {
        ClientOptions::default()
    }
    /// Returns a connector if the workload brings its own clients, and so needs no driver.
    fn own_connector(&self, _nodes: &[SocketAddr]) -> Option<Arc<dyn Connector>> {
        None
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
    /// Names a directory of the run, not yet created, for the output of programs that fail.
    fn keep_output_in(&self, _directory: &std::path::Path) {}
    /// Returns the assertions that its clients have reported so far.
    fn assertions(&self) -> Assertions {
        Assertions::default()
    }
    /// Returns what its checkers cannot tell from `history`.
    fn gaps(&self, _history: &History) -> Vec<Gap> {
        Vec::new()
    }
    /// Returns operations that are carried out once, after all others and after the last fault.
    fn last(&self) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns the reads that end a run, each of which is sent to every node: one for every key of
    /// this workload among `keys`, which are all keys used in the run. By default these are
    /// replica reads, if its operations include them.
    fn final_reads(&self, keys: &[String]) -> Vec<Invocation> {
        let reads_replicas = self.operations().contains(&Function::ReadReplica);
        if reads_replicas { replica_reads(self.keyspace(), keys) } else { Vec::new() }
    }
    /// Returns read-only transactions that cover what `history` has written, each of which is sent to
    /// every node. Checkers judge them like all others, so they *require* replicas that are at rest.
    fn final_transactions(&self, _history: &History) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns what finds the indeterminate updates of `history` in replies to the final transactions. By
    /// default, any reply may show one.
    #[doc(hidden)]
    fn split_replies(&self, _history: &History) -> SplitReply {
        reply_parts::opaque()
    }
    /// Returns the operations that start the final drain, each of which is sent to every node. Unlike
    /// final reads, they may change data, and their results may differ between nodes.
    fn start_drain(&self, _history: &History) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns the operation that follows `last` on the same node, or `None` if its key is drained.
    fn continue_drain(&self, _last: &Invocation, _result: &Value) -> Option<Invocation> {
        None
    }
    /// Returns its checkers, limited to its keyspace. Each key has `replicas` copies (0: not
    /// known), and `budget` limits the search of each key.
    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>>;
    /// Returns a program that checks the history, besides [`Workload::checkers`].
    fn checker_command(&self) -> Option<CheckerCommand> {
        None
    }
    /// Returns an operation from a parsed history as its generator made it, to be sent again. Parsing
    /// resolves aliases such as `get`, and turns maps into lists of pairs.
    fn restore(&self, parsed: Invocation) -> Invocation {
        parsed
    }
}

/// Returns one replica read for every key of `keyspace`, in order of first appearance.
pub(crate) fn replica_reads(keyspace: &str, keys: &[String]) -> Vec<Invocation> {
    let mut seen = std::collections::BTreeSet::new();
    let is_ours = |key: &&String| key.split_once(':').is_some_and(|(prefix, _)| prefix == keyspace);
    let ours = keys.iter().filter(is_ours).filter(|key| seen.insert(key.as_str()));
    ours.map(|key| Invocation { f: Function::ReadReplica, key: key.clone(), value: Value::Nil })
        .collect()
}
