//! The abilities of workloads whose operations are not the standard ones, such as pipelines, HTTP requests and the
//! programs of a test template.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use checker::{Function, Value};
use rand::rngs::ChaCha8Rng;

use crate::antithesis::Assertions;
use crate::test_template::QuietRequests;
use crate::{Connector, Invocation, OperationKind, RecoveryTracker, Workload};

/// What the operations of a workload mean, and which clients run them.
pub trait OwnOperations {
    /// Returns what the success of an operation shows, or `None` if it is no evidence that the
    /// database works. By default this follows from the operation's name.
    fn classify(&self, f: &Function, _key: &str, argument: &Value) -> Option<OperationKind> {
        OperationKind::of(f, argument)
    }
    /// Returns an operation from a parsed history as its generator made it, to be sent again. Parsing
    /// resolves aliases such as `get`, and turns maps into lists of pairs.
    fn restore(&self, parsed: Invocation) -> Invocation {
        parsed
    }
    /// Returns a connector if the workload brings its own clients, and so needs no driver.
    fn connector(&self, _nodes: &[SocketAddr]) -> Option<Arc<dyn Connector>> {
        None
    }
    /// Returns the hooks by which its operations take part in the phases of a run.
    fn hooks(&self) -> Option<&dyn RunHooks> {
        None
    }
}

/// What a workload does before, between and after the faults, besides its generator's operations.
pub trait RunHooks {
    /// Returns operations that are carried out once, before all others and before any fault. `rng` may choose among
    /// alternatives.
    fn setup(&self, _rng: ChaCha8Rng) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns operations that are carried out once, after all others and after the last fault.
    fn final_checks(&self) -> Vec<Invocation> {
        Vec::new()
    }
    /// Returns the channel on which its clients ask for times without faults, if they can.
    fn quiet_requests(&self) -> Option<&QuietRequests> {
        None
    }
    /// Returns a new tracker if it checks the recovery from each fault, for which the next fault must wait.
    fn recovery_tracker(&self) -> Option<RecoveryTracker> {
        None
    }
    /// Names a directory of the run, not yet created, for the output of programs that fail.
    fn keep_output_in(&self, _directory: &Path) {}
    /// Returns the assertions that its clients have reported so far.
    fn assertions(&self) -> Assertions {
        Assertions::default()
    }
}

impl dyn Workload + '_ {
    /// Calls [`OwnOperations::classify`], or else classifies the operation by its name.
    pub fn classify(&self, f: &Function, key: &str, argument: &Value) -> Option<OperationKind> {
        match self.own_operations() {
            Some(own) => own.classify(f, key, argument),
            None => OperationKind::of(f, argument),
        }
    }

    /// Calls [`OwnOperations::restore`]. Parsing does not change standard operations.
    pub fn restore(&self, parsed: Invocation) -> Invocation {
        match self.own_operations() {
            Some(own) => own.restore(parsed),
            None => parsed,
        }
    }

    /// Returns its [hooks](OwnOperations::hooks), if it has any.
    pub fn hooks(&self) -> Option<&dyn RunHooks> {
        self.own_operations()?.hooks()
    }
}
