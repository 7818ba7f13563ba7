//! Nodes that hang, crash or cannot read a key, and the probes that follow the final reads.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::notes::{Crash, RunNote as _, TargetState, Unserved};
use checker::{AnomalyKind, Event, Reason, Verdict};
use workloads::Completion;

use super::cases::{NEVER, accused_keys, check, registers, write};
use super::draw::Draw;
use super::requests::first_read;
use super::run::{MS, Outcome, RECOVERY, SILENCE, Scenario, Simulation};
use super::server::{Node, QUIESCE, Routing};
use super::{expect, for_each_seed};
use crate::evidence::silence::{RequestFailure, ResponseBaseline};
use crate::final_reads::shell::FinalReader as _;

impl Simulation<'_> {
    /// Records what followers answer before the faults.
    pub(super) fn refuse_on_followers(&mut self) {
        let server = &self.scenario.server;
        for node in (1..server.nodes.len()).filter(|_| server.routing == Routing::LeaderOnly) {
            let refusal = Completion::Fail("error 11: not the leader".to_owned());
            self.operation(node, &first_read(server.data, 0).0, refusal);
        }
    }

    pub(super) fn record_crashes(&mut self) {
        let nodes = self.scenario.server.nodes.iter();
        let crashed = nodes.clone().position(|it| it.has_crashed(self.server_time()));
        if let Some(node) = crashed.filter(|_| !self.has_seen_crash()) {
            self.note(&Crash { node: format!("n{}", node + 1), ..Crash::default() });
        }
    }

    fn has_seen_crash(&self) -> bool {
        self.events.iter().any(|it| it.f.name() == Crash::NAME)
    }

    /// Gives each node `timeouts.recovery` to answer.
    pub(super) fn probe_silent_nodes(&mut self) {
        if self.has_seen_crash() {
            return;
        }
        for (index, node) in self.scenario.server.nodes.iter().enumerate() {
            let deadline = self.server_time() + RECOVERY;
            while !node.answers(self.server_time()) && self.server_time() < deadline {
                self.advance_to(self.time + SILENCE);
            }
            if !node.answers(self.server_time()) {
                let history = self.history().unwrap();
                let responses =
                    ResponseBaseline::from_history(&history, "k0", Duration::from_millis(SILENCE));
                let request = Unserved { node: format!("n{}", index + 1), ..Unserved::default() };
                let silence = responses.detect_silence(request, RequestFailure::TimedOut).unwrap();
                let note = silence.to_event(self.plan.suite.must_recover);
                self.events.push(Event { time: self.time * MS, ..note });
            }
        }
    }
}

/// Returns a correct cluster whose last node is replaced by `node`.
fn with_last_node(seed: u64, node: Node) -> Option<Scenario> {
    let mut scenario = Draw::new(seed).scenario(seed);
    *scenario.server.nodes.last_mut()? = node;
    (scenario.target != TargetState::Restarted).then_some(scenario)
}

fn anomaly_kinds(outcome: &Outcome) -> BTreeSet<AnomalyKind> {
    outcome.findings.iter().flat_map(|it| &it.anomalies).map(|it| it.kind).collect()
}

fn gaps(outcome: &Outcome) -> BTreeSet<(Reason, &str)> {
    let gaps = outcome.findings.iter().flat_map(|it| &it.undecided);
    gaps.map(|it| (it.reason, it.node.as_deref().unwrap_or_default())).collect()
}

#[test]
fn a_node_that_hangs_for_a_while_is_waited_for() {
    for_each_seed(|seed| {
        let start = seed * 7 % 300;
        let hangs = start..start + seed * 131 % (RECOVERY / 2);
        let Some(scenario) = with_last_node(seed, Node { hangs, ..Node::default() }) else {
            return;
        };
        expect(&scenario, &[Verdict::Valid], "a node that hangs for a while");
    });
}

#[test]
fn a_node_that_hangs_for_good_is_never_valid_and_no_data_is_called_lost() {
    for_each_seed(|seed| {
        let node = Node { hangs: seed % 3..NEVER, ..Node::default() };
        let Some(scenario) = with_last_node(seed, node) else { return };
        let outcome = scenario.run();
        let is_follower = scenario.server.routing == Routing::LeaderOnly;
        let verdict = if is_follower { Verdict::Invalid } else { Verdict::Unknown };
        assert_eq!(outcome.verdict(), verdict, "{}\n{scenario:?}", outcome.describe());
        let outage = is_follower.then_some(AnomalyKind::PostRecoveryOutage);
        assert_eq!(anomaly_kinds(&outcome), BTreeSet::from_iter(outage), "{scenario:?}");
    });
}

#[test]
fn a_crash_is_the_only_violation_of_an_otherwise_correct_server() {
    for_each_seed(|seed| {
        let node = Node { crashes: Some(seed % 2), ..Node::default() };
        let Some(scenario) = with_last_node(seed, node) else { return };
        let outcome = scenario.run();
        let kinds = anomaly_kinds(&outcome);
        assert_eq!(kinds, [AnomalyKind::NodeCrash].into(), "{}\n{scenario:?}", outcome.describe());
    });
}

#[test]
fn a_hung_or_crashed_node_hides_no_loss_and_a_crash_is_not_waited_for() {
    let mut scenario = registers(&[write(0, 1, [0, NEVER, 0]), write(1, 1, [0; 3])]);
    scenario.server.nodes[2].hangs = 0..NEVER;
    assert_eq!(accused_keys(&check(&scenario, Verdict::Invalid)), ["k0:0"]);
    scenario.server.nodes[2] = Node { crashes: Some(0), ..Node::default() };
    let outcome = check(&scenario, Verdict::Invalid);
    assert_eq!(accused_keys(&outcome), ["k0:0"]);
    assert!(outcome.duration < RECOVERY, "{} ms", outcome.duration);
}

#[test]
fn a_miss_in_a_starved_round_of_ordinary_reads_is_read_again() {
    let mut scenario = registers(&[write(0, 1, [0; 3])]);
    scenario.server.nodes[0].cache = QUIESCE + 2;
    check(&scenario, Verdict::Invalid);
    // The stall begins after the first read of the round that is due.
    scenario.stall = QUIESCE + 1..QUIESCE + 500;
    check(&scenario, Verdict::Valid);
    scenario.server.nodes[0].cache = NEVER / 2;
    check(&scenario, Verdict::Invalid);
}

#[test]
fn each_hung_node_has_its_own_gaps() {
    let mut scenario = Scenario { checkers: &["stale-reads"], ..registers(&[write(0, 1, [0; 3])]) };
    scenario.server.nodes[1..].iter_mut().for_each(|it| it.hangs = 0..NEVER);
    let expected = [Reason::UnansweredFinalReads, Reason::SilentNode]
        .into_iter()
        .flat_map(|reason| [(reason, "n2"), (reason, "n3")]);
    assert_eq!(gaps(&check(&scenario, Verdict::Unknown)), expected.collect());
}

#[test]
fn an_unreadable_key_is_blamed_alone_and_hides_no_loss() {
    for key in [0, 1] {
        let updates = [write(0, 1, [0; 3]), write(1, 1, [0; 3]), write(2, 1, [0; 3])];
        let mut scenario = registers(&updates);
        scenario.server.nodes[2].unreadable = Some(key);
        for checkers in [scenario.checkers, &["linearizability"]] {
            let outcome = check(&Scenario { checkers, ..scenario.clone() }, Verdict::Unknown);
            assert_eq!(gaps(&outcome), [(Reason::UnreadableKeys, "n3")].into());
            let failed = outcome.history.operations().iter().filter(|it| !it.is_ok());
            let keys: BTreeSet<_> = failed.filter_map(|it| it.key.clone()).collect();
            assert_eq!(keys, [format!("k0:{key}")].into());
        }
        scenario.server.updates[2].arrivals[2] = None;
        scenario.server.nodes[2].resynchronizes = 0..QUIESCE / 2;
        assert_eq!(accused_keys(&check(&scenario, Verdict::Invalid)), ["k0:2"]);
    }
}
