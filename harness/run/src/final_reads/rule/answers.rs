//! After the faults, the harness sends the *final reads* to each node, in repeated *rounds*. This file finds out which
//! nodes answered in one round, and which required answers are missing. A *local* read returns a node's own copy.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker::notes::{Comparison, RoundKind};
use checker::{AwaitedData, OperationRef, Reason, RecordedRound, Undecided, Value};
use itertools::Itertools as _;
use workloads::Invocation;

use super::differences::compare_replies;
use super::{CheckedWorkload, RuleContext};
use crate::clients::local_reads::{NOT_A_REPLICA, NOT_SUPPORTED};
use crate::evidence::workload_history::WorkloadHistory;

const NO_REPLY: &str = "no reply";

pub(super) struct RoundAnswers<'a> {
    pub(super) round: &'a RecordedRound,
    /// When the round's last read ended, in nanoseconds since the run began.
    pub(super) ended: u64,
    /// The nodes that answered no read, each with one of its errors. Some rounds retry only the keys that failed. A
    /// healthy node may fail all of those, so it is listed only if it was silent in the previous round too.
    pub(super) silent_nodes: BTreeMap<String, String>,
    pub(super) missing_answers: Vec<MissingAnswer>,
    /// Whether a node that must answer is silent. It may still be starting, so it is worth waiting for.
    pub(super) lacks_required_node: bool,
    /// The largest number of nodes that answered the same read.
    pub(super) most_answers: usize,
    /// Whether a client has declined a local read as unsupported.
    pub(super) has_unsupported_error: bool,
    /// Whether a node has said that it is no replica of a key.
    pub(super) has_not_replica_error: bool,
    /// How the nodes' replies to the same transactions differ. Set only if the target cannot compare its replicas.
    pub(super) comparison: Option<Comparison>,
}

/// A required read that a node did not answer.
#[derive(Clone)]
pub struct MissingAnswer {
    pub(crate) node: String,
    /// The name of the operation, such as `read`.
    pub function: String,
    /// The key of the unanswered read.
    pub key: String,
    /// The node's last error, or `no reply`.
    pub error: String,
}

/// The nodes whose answers a round needs.
enum RequiredAnswers<'a> {
    Nobody,
    /// This many replicas of each key. 0 means all nodes, except those that reply that they do not store the key.
    Replicas(usize),
    /// This many replicas, but nodes that answer no read at all are tolerated.
    RespondingReplicas(usize),
    /// All of these nodes. If the list is empty, any one node.
    Nodes(&'a [String]),
}

/// Each node's last attempt of the requests of a round.
struct LastAttempts<'h> {
    /// By key and request, and then by node.
    reads: BTreeMap<(Option<&'h str>, String), BTreeMap<&'h str, OperationRef<'h>>>,
    /// The largest number of nodes that answered the same request.
    most_answers: usize,
}

impl<'h> LastAttempts<'h> {
    /// Unless it `keeps_all`, leaves out the requests that every node has answered, because a round may have millions.
    fn of(operations: &[OperationRef<'h>], kind: RoundKind, keeps_all: bool) -> LastAttempts<'h> {
        // A drain, which empties a queue, sends many requests for one key, which count as one.
        let request = |read: OperationRef<'_>| match kind {
            RoundKind::Transactions => format!("{} {}", read.f(), read.argument()),
            _ => String::new(),
        };
        let mut numbers = BTreeMap::new();
        let mut number_of = |read| {
            let next = numbers.len() as u32;
            *numbers.entry(request(read)).or_insert(next)
        };
        let mut attempts = Vec::with_capacity(operations.len());
        for (index, &read) in (0_u32..).zip(operations) {
            let number = if kind == RoundKind::Transactions { number_of(read) } else { 0 };
            attempts.push(((read.entry().key, number), read.entry().node, Reverse(index)));
        }
        attempts.sort_unstable();
        attempts.dedup_by_key(|&mut (request, node, _)| (request, node));
        let mut last = LastAttempts { reads: BTreeMap::new(), most_answers: 0 };
        for group in attempts.chunk_by(|one, other| one.0 == other.0) {
            let reads = || group.iter().map(|(.., Reverse(index))| operations[*index as usize]);
            last.most_answers = last.most_answers.max(reads().filter(|it| it.is_ok()).count());
            if keeps_all || !reads().all(is_answered) {
                for read in reads() {
                    let by_node = last.reads.entry((read.key(), request(read))).or_default();
                    by_node.insert(node_of(read), read);
                }
            }
        }
        last
    }
}

impl<'a> RoundAnswers<'a> {
    pub(super) fn evaluate(
        cx: &RuleContext<'_>,
        workload: &CheckedWorkload,
        round: &'a RecordedRound,
        previous: Option<&RoundAnswers<'_>>,
    ) -> RoundAnswers<'a> {
        let kind = round.note.reads;
        let required = RequiredAnswers::for_round(cx, workload, kind);
        let operations = round.reads(cx.history).collect_vec();
        let is_compared = kind == RoundKind::Transactions && cx.must_compare_replicas();
        let LastAttempts { reads, most_answers } = LastAttempts::of(&operations, kind, is_compared);
        let mut silent = BTreeMap::new();
        for failure in operations.iter().filter(|read| !is_answered(**read)) {
            silent.entry(node_of(*failure)).or_insert(*failure);
        }
        silent.retain(|node, _| {
            !operations.iter().any(|read| node_of(*read) == *node && is_answered(*read))
        });
        if let Some(previous) = previous.filter(|_| round.note.is_sample) {
            silent.retain(|node, _| previous.silent_nodes.contains_key(*node));
        }
        let is_silent = |read: OperationRef<'_>| silent.contains_key(node_of(read));
        let missing_answers: Vec<_> =
            reads.values().flat_map(|attempts| required.missing(attempts, is_silent)).collect();
        let awaits_recovery = if kind == RoundKind::Drain && !silent.is_empty() {
            // A drain empties a queue. A silent node that served the queue earlier may still hold some of its messages.
            let workload_history = WorkloadHistory::new(&*workload.workload, cx.history);
            silent.keys().any(|node| workload_history.was_served_by(node))
        } else {
            missing_answers.iter().any(|read| is_silent(*read))
        };
        let comparison = is_compared.then(|| {
            let replies = reads.values().filter_map(replies).collect_vec();
            let reads =
                replies.iter().map(|(read, values)| (read.clone(), values.iter().collect()));
            compare_replies(&*workload.workload, cx.history, reads)
        });
        let silent_errors = silent.into_values().map(MissingAnswer::from_read);
        let mut answers = RoundAnswers {
            comparison,
            round,
            ended: operations.iter().filter_map(|read| read.ended()).max().unwrap_or(round.began),
            silent_nodes: silent_errors.map(|answer| (answer.node, answer.error)).collect(),
            missing_answers: missing_answers.into_iter().map(MissingAnswer::from_read).collect(),
            lacks_required_node: awaits_recovery,
            most_answers,
            has_unsupported_error: operations.iter().any(|read| has_error(*read, NOT_SUPPORTED)),
            has_not_replica_error: operations.iter().any(|read| has_error(*read, NOT_A_REPLICA)),
        };
        answers.add_comparison(&required);
        answers
    }

    /// Returns a reason for the verdict Unknown for each node with missing answers.
    pub(super) fn unknown_reasons(&self) -> impl Iterator<Item = Undecided> {
        let first_of_each_node = self.missing_answers.iter().unique_by(|answer| &answer.node);
        first_of_each_node.map(|MissingAnswer { node, key, error, .. }| {
            let others = self.missing_answers.iter().filter(|it| it.node == *node).count() - 1;
            let (reason, keys) = match others {
                _ if self.silent_nodes.contains_key(node) => {
                    (Reason::UnansweredFinalReads, key.clone())
                }
                0 => (Reason::UnreadableKeys, key.clone()),
                _ => (Reason::UnreadableKeys, format!("{key} and {others} more")),
            };
            let detail = format!("the final reads of {keys} through {node} kept failing ({error})");
            reason.because(detail).on(node)
        })
    }

    /// A round that only compares replicas records a summary in place of its reads. Fills in `self` from that summary.
    fn add_comparison(&mut self, required: &RequiredAnswers<'_>) {
        let Some((ended, comparison)) = &self.round.comparison else { return };
        self.ended = *ended;
        self.comparison = Some(comparison.clone());
        self.silent_nodes =
            comparison.silent.iter().map(|node| (node.clone(), NO_REPLY.to_owned())).collect();
        self.most_answers = if comparison.has_compared { 2 } else { 0 }; // Comparing takes two answers.
        let RequiredAnswers::Nodes(needed) = required else { return };
        let missing = needed.iter().filter(|node| self.silent_nodes.contains_key(*node));
        self.missing_answers.extend(missing.map(|node| MissingAnswer {
            node: node.clone(),
            function: "read".to_owned(),
            key: self.round.note.keyspace.clone(),
            error: NO_REPLY.to_owned(),
        }));
        self.lacks_required_node = !self.missing_answers.is_empty();
    }
}

impl<'a> RequiredAnswers<'a> {
    /// Returns who must answer a round of this `kind`.
    fn for_round(
        cx: &'a RuleContext<'_>,
        workload: &CheckedWorkload,
        kind: RoundKind,
    ) -> RequiredAnswers<'a> {
        let is_awaited = workload.has_obligations(kind)
            || workload.checkers_awaiting_data(kind).next().is_some();
        let replaces_local_reads =
            kind == RoundKind::Ordinary && cx.rounds.lacks_local_reads(workload.keyspace());
        let has_transactions = matches!(kind, RoundKind::Comparison | RoundKind::Transactions);
        match kind {
            RoundKind::Local if cx.isolated_reads.is_some() => RequiredAnswers::Replicas(0),
            RoundKind::Local if workload.needs_all_replicas => {
                RequiredAnswers::Replicas(workload.replicas)
            }
            RoundKind::Local if cx.expects_recovery() && !cx.is_crash_state() => {
                RequiredAnswers::RespondingReplicas(workload.replicas)
            }
            RoundKind::Local if workload.has_ordinary_reads => RequiredAnswers::Nobody,
            _ if cx.is_crash_state() => RequiredAnswers::Nodes(&[]),
            RoundKind::Local => RequiredAnswers::Nobody,
            // Any node may deliver a message, and the checkers know whether one has.
            RoundKind::Drain if workload.awaits(AwaitedData::Messages) => RequiredAnswers::Nobody,
            _ if cx.expects_recovery() && (is_awaited || has_transactions) => {
                RequiredAnswers::Nodes(workload.peers(&cx.cluster_state))
            }
            _ if replaces_local_reads && is_awaited => RequiredAnswers::Nodes(&[]),
            _ => RequiredAnswers::Nobody,
        }
    }

    /// Given each node's attempt of one read, returns the failed attempts that leave this requirement unmet.
    fn missing<'o>(
        &self,
        reads: &BTreeMap<&str, OperationRef<'o>>,
        is_silent: impl Fn(OperationRef<'o>) -> bool,
    ) -> Vec<OperationRef<'o>> {
        let answers = reads.values().filter(|it| it.is_ok()).count();
        let failures = reads.values().copied().filter(|it| !is_answered(*it));
        let are_too_few = |count: usize| count == 0 || answers < count;
        match *self {
            RequiredAnswers::Replicas(count) if are_too_few(count) => failures.collect(),
            RequiredAnswers::RespondingReplicas(count) if are_too_few(count) => {
                failures.filter(|it| !is_silent(*it)).collect()
            }
            RequiredAnswers::Nodes(nodes) => {
                let (needed, others): (Vec<_>, Vec<_>) =
                    failures.partition(|it| nodes.iter().any(|name| name == node_of(*it)));
                if needed.is_empty() && answers == 0 {
                    // Report one failure, preferably of a node that answers other keys: its error says more.
                    return Vec::from_iter(others.into_iter().min_by_key(|it| is_silent(*it)));
                }
                needed
            }
            RequiredAnswers::Nobody
            | RequiredAnswers::Replicas(_)
            | RequiredAnswers::RespondingReplicas(_) => Vec::new(),
        }
    }
}

impl MissingAnswer {
    fn from_read(read: OperationRef<'_>) -> MissingAnswer {
        MissingAnswer {
            node: node_of(read).to_owned(),
            function: read.f().name().to_owned(),
            key: read.key().unwrap_or_default().to_owned(),
            error: read.error().unwrap_or(NO_REPLY).to_owned(),
        }
    }
}

/// Given each node's attempt of one read, returns the read and the successful replies.
fn replies(reads: &BTreeMap<&str, OperationRef<'_>>) -> Option<(Invocation, Vec<Value>)> {
    let first = reads.values().next()?;
    let read =
        Invocation { f: first.f().clone(), key: first.key()?.to_owned(), value: first.argument() };
    Some((read, reads.values().filter_map(|it| it.reply()).collect()))
}

fn node_of(read: OperationRef<'_>) -> &str {
    read.node().unwrap_or_default()
}

/// Whether `read` succeeded or was definitely declined, so that a retry cannot change the result.
fn is_answered(read: OperationRef<'_>) -> bool {
    read.is_ok()
        || !read.is_coordinated()
            && (has_error(read, NOT_A_REPLICA) || has_error(read, NOT_SUPPORTED))
}

fn has_error(read: OperationRef<'_>, prefix: &str) -> bool {
    read.error().is_some_and(|it| it.starts_with(prefix))
}
