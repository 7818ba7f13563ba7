//! A view of one workload's operations by kind (read, update, and so on), before the first fault and after the last. It
//! tells whether there was data to lose, and whether the cluster was available again afterwards.
//! A *probe* is a request that the harness itself sends at the end of a run, to test availability. A *test command* is
//! a user's test program that counts as one operation. A *named* kind is a custom operation with an unknown effect.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use checker::notes::{Probe, Quiesce};
use checker::{Ended, History, OperationRef};
use workloads::{Invocation, OperationKind, Workload};

/// A function counts as unavailable only after this many attempts have all failed. Fewer failures may be chance.
const OUTAGE_ATTEMPTS_MIN: usize = 3;

pub(crate) struct WorkloadHistory<'h> {
    pub(crate) keyspace: String,
    pub(crate) probes: Vec<Probe>,
    history: &'h History,
    attempts: Vec<Attempt<'h>>,
    /// From the start of the first fault to the end of the last, in nanoseconds.
    fault_period: Option<Range<u64>>,
}

pub(crate) struct Attempt<'h> {
    pub(crate) operation: OperationRef<'h>,
    pub(crate) kind: OperationKind,
    has_succeeded: bool,
}

impl Attempt<'_> {
    pub(crate) fn succeeded(&self) -> bool {
        self.has_succeeded
    }

    fn node(&self) -> &str {
        self.operation.node().unwrap_or("a node")
    }

    pub(crate) fn describe_failure(&self) -> String {
        let fallback = if self.operation.is_ok() { "it changed nothing" } else { "no reply" };
        format!("{}: {}", self.node(), self.operation.error().unwrap_or(fallback))
    }
}

impl<'h> WorkloadHistory<'h> {
    pub(crate) fn new(workload: &dyn Workload, history: &'h History) -> Self {
        let keyspace = workload.describe().keyspace.to_owned();
        let attempt = |operation: OperationRef<'h>| {
            let key = operation.key().filter(|key| is_in_keyspace(&keyspace, key))?;
            let kind = workload.classify(operation.f(), key, &operation.argument())?;
            // A read's reply may be large, and does not matter.
            let has_succeeded = operation.is_ok()
                && (kind == OperationKind::Read
                    || operation
                        .reply()
                        .is_some_and(|it| kind.is_confirmed_by(operation.f(), &it)));
            Some(Attempt { operation, kind, has_succeeded })
        };
        let attempts = history.operation_refs().filter_map(attempt).collect();
        let probes = history.notes_of::<Probe>().filter(|it| it.keyspace == keyspace).collect();
        let injected = history.faults().into_iter().filter_map(|fault| {
            let injection_began = fault.asked.unwrap_or(fault.begin?);
            Some(injection_began..fault.end.unwrap_or(u64::MAX))
        });
        let fault_period =
            injected.reduce(|all, next| all.start.min(next.start)..all.end.max(next.end));
        WorkloadHistory { keyspace, probes, history, attempts, fault_period }
    }

    pub(crate) fn has_faults(&self) -> bool {
        self.fault_period.is_some()
    }

    /// Whether the run reached its last phase (`quiesce`), in which the harness reads back all data.
    pub(crate) fn reached_final_reads(&self) -> bool {
        self.history.has_note::<Quiesce>()
    }

    /// Returns the kinds of operations that the workload's generator has produced. Setup operations do not count.
    pub(crate) fn kinds(&self) -> BTreeSet<OperationKind> {
        let start = self.history.phases().first().map_or(0, |&(_, begin, _)| begin);
        let after_setup =
            self.attempts.iter().filter(|it| it.operation.ended().is_none_or(|at| at >= start));
        let probed = self.was_probed(&OperationKind::Update).then_some(OperationKind::Update);
        after_setup.map(|attempt| attempt.kind.clone()).chain(probed).collect()
    }

    pub(crate) fn successes(&self) -> impl DoubleEndedIterator<Item = &Attempt<'h>> {
        self.attempts.iter().filter(|attempt| attempt.succeeded())
    }

    pub(crate) fn attempts_before_faults(
        &self,
        kind: &OperationKind,
    ) -> impl DoubleEndedIterator<Item = &Attempt<'h>> {
        self.attempts.iter().filter(move |it| it.kind == *kind && self.is_before_faults(it))
    }

    /// Returns the attempts after the last fault that are of `kind`, or of a kind that [`can_substitute`] for it.
    pub(crate) fn attempts_after_faults(
        &self,
        kind: &OperationKind,
    ) -> impl DoubleEndedIterator<Item = &Attempt<'h>> {
        let attempts = self.attempts.iter().filter(move |it| can_substitute(&it.kind, kind));
        attempts.filter(move |attempt| self.is_after_faults(attempt))
    }

    pub(crate) fn count_indeterminate_updates(&self) -> usize {
        let updates = self.attempts.iter().filter(|attempt| attempt.kind != OperationKind::Read);
        updates.filter(|update| update.operation.outcome() == Ended::Info).count()
    }

    fn is_before_faults(&self, attempt: &Attempt<'_>) -> bool {
        let first = self.fault_period.as_ref().map_or(u64::MAX, |faults| faults.start);
        attempt.operation.ended().is_some_and(|ended| ended <= first)
    }

    fn is_after_faults(&self, Attempt { operation, kind, .. }: &Attempt<'_>) -> bool {
        // A test command that runs only once may span all faults, so its end counts instead of its start.
        let runs_once = *kind == OperationKind::SingleCommand;
        let time = operation.ended().filter(|_| runs_once).unwrap_or(operation.began());
        self.fault_period.as_ref().is_none_or(|faults| time >= faults.end)
    }

    fn was_probed(&self, kind: &OperationKind) -> bool {
        self.probes.iter().any(|probe| probe.operation == kind.to_string())
    }

    /// Returns the kinds that must have succeeded after the last fault. A workload may never send a named kind again.
    /// So once any kind has succeeded, named kinds without a success are left out, and probes test them instead.
    pub(crate) fn required_after_faults(&self) -> Vec<OperationKind> {
        let mut kinds = kinds_to_probe(&self.kinds());
        if kinds.iter().any(|kind| self.succeeded_after_faults(kind)) {
            kinds.retain(|kind| !is_named(kind) || self.succeeded_after_faults(kind));
        }
        kinds
    }

    /// Whether `kind` has succeeded since the last fault. *Requires* that no probe has failed.
    pub(crate) fn succeeded_after_faults(&self, kind: &OperationKind) -> bool {
        self.was_probed(kind) || self.attempts_after_faults(kind).any(Attempt::succeeded)
    }

    /// Returns the nodes whose latest operation followed the last fault, and was answered without an error.
    pub(crate) fn nodes_answering_after_faults(&self) -> BTreeSet<&str> {
        let mut latest = BTreeMap::new();
        latest.extend(self.attempts.iter().map(|attempt| (attempt.node(), attempt)));
        latest.retain(|_, attempt| attempt.operation.is_ok() && self.is_after_faults(attempt));
        latest.into_keys().collect()
    }

    /// Whether the client has shown that it can perform `kind`. Even a broken client can read nil, so a read must have
    /// returned a value. Reads of nil count only if no read failed before the first fault.
    pub(crate) fn has_ever_succeeded(&self, kind: &OperationKind) -> bool {
        let mut successes = self.successes().filter(|attempt| attempt.kind == *kind);
        if *kind != OperationKind::Read {
            return successes.next().is_some();
        }
        successes.any(|read| read.operation.reply().is_some_and(|reply| !reply.is_nil()))
            || self.attempts_before_faults(kind).all(Attempt::succeeded)
    }

    pub(crate) fn was_served_by(&self, node: &str) -> bool {
        self.successes().any(|attempt| attempt.node() == node)
    }

    /// Finds an update function that always failed after the faults, on one key or on all, although other updates
    /// succeeded on the same nodes. Returns a description and the first failed operation.
    pub(crate) fn partial_outage(&self) -> Option<(String, OperationRef<'h>)> {
        let update = OperationKind::Update;
        let updates = self.attempts_after_faults(&update).skip_while(|it| !it.succeeded());
        let serving: BTreeSet<_> = self
            .attempts_after_faults(&update)
            .filter(|it| it.succeeded())
            .map(Attempt::node)
            .collect();
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for it in updates.filter(|it| self.has_faults() && serving.contains(it.node())) {
            for keys in [self.keyspace.as_str(), it.operation.key()?] {
                groups.entry((it.operation.f(), keys)).or_default().push(it);
            }
        }
        let ((f, key), failures) = groups.into_iter().find(|(_, attempts)| {
            attempts.len() >= OUTAGE_ATTEMPTS_MIN && !attempts.iter().any(|it| it.operation.is_ok())
        })?;
        let cause = failures[0].describe_failure();
        let outage = format!("every `{f}` of {key} failed after the last fault ({cause})");
        Some((outage, failures[0].operation))
    }
}

pub(crate) fn is_in_keyspace(keyspace: &str, key: &str) -> bool {
    key.split_once(':').is_some_and(|(prefix, _)| prefix == keyspace)
}

fn is_named(kind: &OperationKind) -> bool {
    matches!(kind, OperationKind::Named(_))
}

pub(crate) fn is_test_command(kind: &OperationKind) -> bool {
    matches!(kind, OperationKind::Driver | OperationKind::SingleCommand | OperationKind::Monitor)
}

/// Whether a success of `kind` after the faults is as good as one of `wanted`. Test commands substitute for each other,
/// except that a monitor (`anytime_`) may succeed while all drivers, which generate the load, hang.
pub(crate) fn can_substitute(kind: &OperationKind, wanted: &OperationKind) -> bool {
    let are_commands = is_test_command(kind) && is_test_command(wanted);
    kind == wanted
        || are_commands && (kind, wanted) != (&OperationKind::Monitor, &OperationKind::Driver)
}

/// Returns those of a workload's `kinds` that must succeed before the first fault: updates if it has any, and otherwise
/// every kind that might change data.
pub(crate) fn required_before_faults(kinds: &BTreeSet<OperationKind>) -> Vec<OperationKind> {
    if kinds.contains(&OperationKind::Update) {
        return vec![OperationKind::Update];
    }
    kinds.iter().filter(|kind| is_named(kind) || **kind == OperationKind::Driver).cloned().collect()
}

/// Returns those of a workload's `kinds` that are probed after the last fault, reads first.
pub(crate) fn kinds_to_probe(kinds: &BTreeSet<OperationKind>) -> Vec<OperationKind> {
    let has_both = kinds.contains(&OperationKind::Read) && kinds.contains(&OperationKind::Update);
    let mut probed: Vec<_> =
        kinds.iter().filter(|it| !has_both || !is_named(it)).cloned().collect();
    probed.dedup_by(|one, other| is_test_command(one) && is_test_command(other));
    probed
}

/// Returns the invocation of `operation` if it changes nothing, and so can be sent again.
pub(crate) fn read_only_invocation(
    workload: &dyn Workload,
    operation: OperationRef<'_>,
) -> Option<Invocation> {
    let (f, key, value) =
        (operation.f().clone(), operation.key()?.to_owned(), operation.argument());
    let invocation = Invocation { f, key, value };
    invocation.is_read_only().then(|| workload.restore(invocation))
}
