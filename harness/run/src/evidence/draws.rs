//! The harness sometimes needs one operation of a given kind, such as a read that shows whether a node has recovered.
//! This module draws from a workload's generator until that kind appears, and skips the other operations. A generator
//! may wait for the outcome of each operation, so it is told that the skipped ones have failed.
//! An operation whose effect is not known has the kind `Named`, with the name of its function (`Invocation::f`).

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use plan::Plan;
use workloads::{Completion, Datatype, Invocation, OperationKind, Workload};

use crate::clients::worker::{SharedGenerator, apply_completion, invoke_event};
use crate::clients::workers::new_generator;
use crate::evidence::workload_history::can_substitute;
use crate::lock;

/// If the generator yields no operation of a kind in this many draws, it is assumed to have none.
const DRAWS_MAX: usize = 5_000;

/// Draws operations from a generator. Each draw must name a worker (client), so the sampler rotates through `workers`.
pub(crate) struct OperationSampler {
    workload: Arc<dyn Workload>,
    generator: SharedGenerator,
    workers: Vec<u32>,
    tried_keys: BTreeSet<String>,
}

impl OperationSampler {
    /// Creates a sampler for the plan's workload number `index`. It draws from `generator` if given, or from a new one.
    pub(crate) fn new(
        plan: &Plan,
        index: usize,
        generator: Option<SharedGenerator>,
    ) -> OperationSampler {
        let workload = plan.suite.workloads[index].workload.build();
        let generator = generator
            .unwrap_or_else(|| Arc::new(Mutex::new(new_generator(plan, index, &*workload))));
        let clients = plan.clients.iter().filter(|client| client.workload == index);
        let workers = clients.map(|client| client.client).collect();
        OperationSampler { workload, generator, workers, tried_keys: BTreeSet::new() }
    }

    /// Draws until an operation of kind `stop_at` appears, and returns all kinds seen.
    pub(crate) fn sample_kinds_until(mut self, stop_at: &OperationKind) -> BTreeSet<OperationKind> {
        let mut kinds = BTreeSet::new();
        self.find(|kind, _| {
            kinds.extend(kind.cloned());
            kind == Some(stop_at)
        });
        kinds
    }

    /// Returns the next operation of the `wanted` kind, or of a kind whose success proves as much (`can_substitute`).
    /// The caller must pass its result to [`Self::report_outcome`].
    pub(crate) fn next_of_kind(&mut self, wanted: &OperationKind) -> Option<Invocation> {
        let mut tried = std::mem::take(&mut self.tried_keys);
        // A user-defined workload may refuse a second operation on a key, for example if keys are immutable. So prefer
        // a key that has not been tried.
        let prefers_new_key = self.workload.describe().datatype == Datatype::Custom;
        let is_wanted = |kind: Option<&OperationKind>, next: &Invocation| {
            kind.is_some_and(|kind| can_substitute(kind, wanted)) || is_call_of(next, wanted)
        };
        let on_new_key = |kind: Option<&OperationKind>, next: &Invocation| {
            is_wanted(kind, next) && (!prefers_new_key || tried.insert(next.key.clone()))
        };
        let next = self.find(on_new_key).or_else(|| self.find(is_wanted));
        self.tried_keys = tried;
        next
    }

    /// Returns the next operation that either calls `function` (a `Named` kind), or is not a read.
    pub(crate) fn next_call_or_update(&mut self, function: &OperationKind) -> Option<Invocation> {
        self.find(|kind, next| is_call_of(next, function) || kind != Some(&OperationKind::Read))
    }

    pub(crate) fn report_outcome(&self, invocation: &Invocation, completion: Completion) {
        let mut generator = lock(&self.generator);
        let mut event = invoke_event(self.workers[0], /* node */ "", invocation);
        generator.observe(&event);
        apply_completion(&mut event, completion);
        generator.observe(&event);
    }

    /// Draws until `is_wanted` accepts an operation. The worker whose turn it is stands first in `workers`.
    fn find(
        &mut self,
        mut is_wanted: impl FnMut(Option<&OperationKind>, &Invocation) -> bool,
    ) -> Option<Invocation> {
        self.workers.first()?; // Without a worker, nothing can be drawn.
        for _ in 0..DRAWS_MAX {
            self.workers.rotate_left(1);
            let Some(next) = lock(&self.generator).next(self.workers[0]) else { continue };
            if is_wanted(self.workload.classify(&next.f, &next.key, &next.value).as_ref(), &next) {
                return Some(next);
            }
            self.report_outcome(&next, Completion::Fail("not sent".to_owned()));
        }
        None
    }
}

pub(crate) fn is_call_of(invocation: &Invocation, function: &OperationKind) -> bool {
    matches!(function, OperationKind::Named(name) if name == invocation.f.name())
}
