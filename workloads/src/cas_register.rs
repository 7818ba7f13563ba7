//! Registers with read, write and compare-and-set: the test of Jepsen's tutorial.
//!
//! Unlike there, the values of a key are unique, so each read and swap identifies the write that it
//! saw. A compare-and-set mostly expects the latest value that any client has seen, so that concurrent
//! ones compete for it.
//!
//! A mismatch is an answer of the database, recorded as `ok` with `false`. It proves that the register
//! did not hold the expected value. `fail` is left for definite errors, which prove no such thing.

use std::collections::{BTreeMap, BTreeSet};

use checker::model::FailedCas;
use checker::notes::RoundKind;
use checker::{
    Budget, CheckSettings, Checker, Ended, Event, Finding, Function, Gap, History, HistoryError,
    Keyspace, Kind, Linearizability, Needs, Quiescence, Reason, RecordedRound, Rounds, Value,
    Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use crate::activity::FullActivity;
use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::rereads::{checked_share, read_of_key, with_rereads};
use crate::{
    Datatype, Generator, Invocation, KeyProperty, Variation, Workload, WorkloadInfo,
    WorkloadOptions, property,
};

/// The share of compare-and-sets that expect one of the last three values written, seen or not.
const GUESS_RATIO: f64 = 0.25;

key_options! {
    #[non_exhaustive]
    CasRegisterOptions, "cas-register", "Registers with read, write and compare-and-set.",
    checkers: [Linearizability, Convergence],
    /// How many keys are in use at a time.
    keys as "keys": u64 = 4 in 1..=1_000_000,
    /// Operations on a key before a new one replaces it.
    ops_per_key as "ops-per-key": u64 = 100 in 1..=1_000_000,
    /// Updates with an unknown outcome before a key is replaced.
    infos_per_key as "infos-per-key": u64 = 5 in 1..=1_000_000,
    /// The share of reads among all operations.
    read_ratio as "read-ratio": f64 = 0.4 in 0.0..=1.0,
    /// The share of compare-and-sets among the updates of a key that has a value.
    cas_ratio as "cas-ratio": f64 = 0.6 in 0.0..=1.0,
}

impl CasRegisterOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        variation.is_searched = true;
    }
}

impl Workload for CasRegisterOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = [Function::Read, Function::Write, Function::Cas, Function::ReadReplica];
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Register, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, self.ops_per_key);
        let reads = checked_share(self.read_ratio, self.properties());
        with_rereads(rng, reads, read_of_key, |rng| CasGenerator {
            rng,
            keys,
            options: self.clone(),
            latest: BTreeMap::new(),
        })
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        let checker = |property: &KeyProperty| match property {
            KeyProperty::Linearizability => {
                Box::new(CasChecker { keyspace: self.keyspace.clone(), budget: budget.clone() })
            }
            other => property::checker(*other, &self.keyspace, replicas, &CheckSettings::default()),
        };
        let activity: Box<dyn Checker> = Box::new(FullActivity(self.keyspace.clone()));
        std::iter::once(activity).chain(self.properties().iter().map(checker)).collect()
    }

    fn gaps(&self, history: &History) -> Vec<Gap> {
        let keyspace = Keyspace::from(self.keyspace.as_str());
        let is_sent = history
            .operation_refs()
            .any(|it| *it.f() == Function::Cas && it.key().is_some_and(|key| keyspace.covers(key)));
        let name = &self.keyspace;
        match (is_sent, self.cas_ratio > 0.0) {
            (true, _) => Vec::new(),
            (false, true) => vec![
                checker::Reason::OperationUnused
                    .because(format!("no compare-and-set of {name} was sent"))
                    .into(),
            ],
            (false, false) => {
                vec![Gap::scope(format!("{name}: compare-and-set, because `cas-ratio` is 0"))]
            }
        }
    }
}

struct CasGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    options: CasRegisterOptions,
    /// The value that the last completed operation on each key read or wrote.
    latest: BTreeMap<String, i64>,
}

impl Generator for CasGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let CasGenerator { rng, keys, options, latest } = self;
        let key = keys.pick(rng);
        let (f, value) = match latest.get(&key.name) {
            _ if rng.random_bool(options.read_ratio) => (Function::Read, Value::Nil),
            Some(&seen) if rng.random_bool(options.cas_ratio) => {
                let to = key.next_value();
                let guess = (to - rng.random_range(1..=3)).max(1);
                let from = if rng.random_bool(GUESS_RATIO) { guess } else { seen };
                (Function::Cas, Value::Set(vec![from, to]))
            }
            _ => (Function::Write, Value::Int(key.next_value())),
        };
        Some(Invocation { f, key: key.name.clone(), value })
    }

    fn observe(&mut self, event: &Event) {
        self.keys.count_info(event, self.options.infos_per_key);
        let value = event.value.number().or_else(|| event.value.elements()?.last().copied());
        if let (Kind::Ok, Some(key), Some(value)) = (event.kind, &event.key, value) {
            self.latest.insert(key.clone(), value);
        }
    }
}

/// Checks linearizability with more and more evidence: the clients' operations, the final state, the
/// mismatches. Only the last needs a search, and the others name anomalies more precisely.
pub(crate) struct CasChecker {
    pub(crate) keyspace: String,
    pub(crate) budget: Budget,
}

impl Checker for CasChecker {
    fn name(&self) -> &'static str {
        "linearizability"
    }

    fn needs(&self) -> Needs {
        Needs { ordinary_reads: true, ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let checker = Linearizability::register(self.keyspace.as_str()).within(self.budget.clone());
        let finding = checker.check(history);
        if finding.verdict() != Verdict::Valid {
            return finding;
        }
        let history = match observations(history) {
            Ok(history) => history,
            Err(error) => {
                return finding
                    .into_unknown(&Reason::UnsupportedOperation.because(error.to_string()));
            }
        };
        match checker.check(&history) {
            finding if finding.verdict() != Verdict::Valid => finding,
            _ => checker.where_failed_cas(FailedCas::ObservedDifference).check(&history),
        }
    }
}

/// Rewrites two kinds of operations as reads, on the same lines. A failed one then says nothing, where
/// the model would take it for a mismatch. A final read then shows writes that were lost after their key
/// was retired. Through a node that clients have used, an ordinary one must be up to date at any time.
/// Any other must be once the cluster is quiescent and it is due; one for each key, as `convergence`
/// compares the others.
fn observations(history: &History) -> Result<History, HistoryError> {
    let is_quiescent = Quiescence.check(history).verdict() == Verdict::Valid;
    let rounds = Rounds::of(history);
    let served = history.operation_refs().filter(|it| it.is_coordinated() && it.is_ok());
    let keyspace = |key: &str| key.split(':').next().map(str::to_owned);
    let mut serving = BTreeSet::new();
    serving.extend(served.map(|it| (it.node(), it.key().and_then(keyspace))));
    let (mut read_lines, mut keys) = (BTreeSet::new(), BTreeSet::new());
    for it in history.operation_refs() {
        let is_final = !it.is_coordinated() && it.is_ok() && {
            let round = rounds.of_operation(&it.to_operation());
            let is_ordinary = round.is_some_and(|round| round.note.reads == RoundKind::Ordinary);
            is_ordinary && serving.contains(&(it.node(), it.key().and_then(keyspace)))
                || is_quiescent
                    && round.is_none_or(RecordedRound::is_past_deadline)
                    && keys.insert(it.key())
        };
        if is_final || it.outcome() == Ended::Fail {
            read_lines.extend(std::iter::once(it.invoked()).chain(it.completed()));
        }
    }
    let events = history.stream().enumerate().map(|(line, mut event)| {
        if read_lines.contains(&line) {
            event.f = Function::Read;
        }
        event
    });
    History::from_events(events)
}
