//! Decides whether a request that failed at the end of a run shows that its node is *silent*: no longer responding.
//! A timeout is silence. An error reply is not, because a follower may reject every request. Some clients report a
//! rejection as a lost connection. So a lost connection is silence only if its error did not occur before the faults.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker::notes::{RunNote as _, Unserved};
use checker::{Event, History, OperationRef, Reason};

use super::workload_history::is_in_keyspace;
use crate::history::notes::gap_event;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestFailure {
    /// The node replied with an error.
    ErrorReply,
    /// Nothing came within the timeout.
    TimedOut,
    /// There was no connection, or it ended without a definite error.
    ConnectionLost,
}

/// How the nodes responded to a workload earlier in the run.
pub(crate) struct ResponseBaseline {
    /// The nodes where any operation succeeded, plus those that replied to this workload in time before the faults.
    answering: BTreeSet<String>,
    /// The nodes that are expected to respond because similar nodes did, even if no client has used them.
    expected_to_answer: BTreeSet<String>,
    /// The last error before the faults for each node and operation type (such as `read`), with digits removed.
    usual_errors: BTreeSet<String>,
    /// Whether all requests to some node timed out even before the faults. A standby server may behave like that.
    has_standby: bool,
}

/// A node that no longer responds, with the request that showed it.
pub(crate) struct Silence {
    request: Unserved,
    has_answered: bool,
    /// Whether this is certainly an outage: a node that used to respond now times out, and no node is a standby.
    is_outage: bool,
}

impl ResponseBaseline {
    /// Derives the baseline for `keyspace` from `history`. `timeout` is the request timeout of its clients.
    pub(crate) fn from_history(
        history: &History,
        keyspace: &str,
        timeout: Duration,
    ) -> ResponseBaseline {
        // `asked` is when the harness began to inject a fault, and `begin` is when the fault had taken effect.
        let first_fault = history.faults().iter().filter_map(|it| it.asked.or(it.begin)).min();
        let after_warm_up = history.phases().get(1).map(|(_, begin, _)| *begin); // The warm-up is phase 0.
        let healthy_until = first_fault.or(after_warm_up).unwrap_or(u64::MAX);
        let is_in_time = |operation: OperationRef<'_>| {
            operation
                .ended()
                .is_some_and(|end| Duration::from_nanos(end - operation.began()) < timeout)
        };
        let (mut answering, mut last_ops) = (BTreeSet::new(), BTreeMap::new());
        // `is_coordinated` selects ordinary client requests, and leaves out direct reads of a single replica.
        for operation in history.operation_refs().filter(|op| op.is_coordinated()) {
            let Some(node) = operation.node() else { continue };
            let is_before_faults = operation.ended().is_some_and(|end| end <= healthy_until)
                && operation.key().is_some_and(|key| is_in_keyspace(keyspace, key));
            if is_before_faults {
                last_ops.insert((node, operation.f()), operation);
            }
            if operation.is_ok() || is_before_faults && is_in_time(operation) {
                answering.insert(node);
            }
        }
        let errors = last_ops.values().filter(|op| is_in_time(**op)).filter_map(|op| op.error());
        ResponseBaseline {
            expected_to_answer: BTreeSet::new(),
            usual_errors: errors.map(without_digits).collect(),
            has_standby: last_ops.keys().any(|(node, _)| !answering.contains(node)),
            answering: answering.into_iter().map(str::to_owned).collect(),
        }
    }

    /// If several of the `client_nodes` have responded and none is a standby, expects all of them to respond.
    pub(crate) fn expecting_answers_from(
        self,
        client_nodes: &BTreeSet<String>,
    ) -> ResponseBaseline {
        let are_alike = !self.has_standby && client_nodes.intersection(&self.answering).count() > 1;
        let expected_to_answer = if are_alike { client_nodes.clone() } else { BTreeSet::new() };
        ResponseBaseline { expected_to_answer, ..self }
    }

    /// Returns `None` if the failed `request` got an error reply, or lost its connection in a way that is not new.
    pub(crate) fn detect_silence(
        &self,
        request: Unserved,
        failure: RequestFailure,
    ) -> Option<Silence> {
        let has_answered = self.answering.contains(&request.node);
        let is_silent = match failure {
            RequestFailure::ErrorReply => false,
            RequestFailure::TimedOut => true,
            RequestFailure::ConnectionLost => {
                (has_answered || self.expected_to_answer.contains(&request.node))
                    && !self.usual_errors.contains(&without_digits(&request.error))
            }
        };
        let is_outage = failure == RequestFailure::TimedOut && has_answered && !self.has_standby;
        is_silent.then_some(Silence { request, has_answered, is_outage })
    }
}

impl Silence {
    /// Returns a history event that makes the verdict Unknown. With `must_recover`, an outage makes it Invalid instead.
    pub(crate) fn to_event(&self, must_recover: bool) -> Event {
        if self.is_outage && must_recover {
            return self.request.to_event(/* time */ 0);
        }
        let Unserved { node, operation, error, .. } = &self.request;
        let before = if self.has_answered { "answered earlier in the run, but " } else { "" };
        let detail = format!("{node} {before}answered no {operation} at the end ({error})");
        gap_event(Reason::SilentNode.because(detail).on(node))
    }
}

/// Removes digits so that errors can be compared, because a rejection often names the current leader or its term.
fn without_digits(error: &str) -> String {
    error.replace(|c: char| c.is_ascii_digit(), "")
}

#[cfg(test)]
mod tests {
    use checker::notes::Limits;

    use super::*;

    /// Returns the name of the event for a final `error` on `node`, after a read on n2 has failed with `earlier_error`.
    fn event(
        (earlier_error, end_ms): (&str, u64),
        node: &str,
        error: &str,
        failure: RequestFailure,
    ) -> Option<String> {
        let end = end_ms * 1_000_000;
        let lines = format!(
            r#"{{"time":0,"process":0,"type":"invoke","f":"read","key":"k:1","node":"n1"}}
            {{"time":1,"process":0,"type":"ok","f":"read","key":"k:1","node":"n1"}}
            {{"time":2,"process":1,"type":"invoke","f":"read","key":"k:1","node":"n2"}}
            {{"time":{end},"process":1,"type":"fail","f":"read","key":"k:1","node":"n2","error":"{earlier_error}"}}"#
        );
        let history = History::parse(lines.as_bytes()).unwrap();
        let request = Unserved { node: node.into(), error: error.into(), ..Unserved::default() };
        let placed = ["n1", "n2", "n4"].map(str::to_owned).into();
        let responses = ResponseBaseline::from_history(&history, "k", Duration::from_secs(1))
            .expecting_answers_from(&placed);
        let silence = responses.detect_silence(request, failure)?;
        assert_eq!(silence.to_event(false).f.name(), Limits::NAME);
        Some(silence.to_event(true).f.name().to_owned())
    }

    #[test]
    fn a_node_may_refuse_but_must_answer() {
        let (outage, gap) = (Some(Unserved::NAME), Some(Limits::NAME));
        let (follower, standby) = (("leader is n1", 5), ("timeout", 1_001));
        for (before, node, error, failure, expected) in [
            (follower, "n1", "read-only", RequestFailure::ErrorReply, None),
            (follower, "n1", "leader is n2", RequestFailure::ConnectionLost, None),
            (follower, "n2", "end of file", RequestFailure::ConnectionLost, gap),
            (follower, "n2", "timeout", RequestFailure::TimedOut, outage),
            (follower, "n3", "timeout", RequestFailure::TimedOut, gap),
            (follower, "n3", "connection refused", RequestFailure::ConnectionLost, None),
            (follower, "n4", "connection refused", RequestFailure::ConnectionLost, gap),
            (follower, "n4", "leader is n2", RequestFailure::ConnectionLost, None),
            (standby, "n4", "connection refused", RequestFailure::ConnectionLost, None),
            (standby, "n1", "timeout", RequestFailure::TimedOut, gap),
        ] {
            assert_eq!(event(before, node, error, failure).as_deref(), expected, "{node}: {error}");
        }
    }
}
