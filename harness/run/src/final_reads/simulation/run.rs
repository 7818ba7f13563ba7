//! One simulated run: its plan, the history up to the final reads, and a reader in simulated time.

use std::collections::BTreeSet;
use std::ops::Range;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use anyhow::Result;
use checker::notes::{
    CrashRecovery, CrashState, Fault, FaultBegin, FaultEnd, FinalReadsBegin, Phase, Quiesce,
    RoundKind, RunNote, TargetState,
};
use checker::{Budget, Event, Finding, Function, History, Value, Verdict};
use itertools::Itertools as _;
use plan::Plan;
use plan::suite::Suite;
use serde_json::json;
use workloads::{Completion, Invocation};

use super::requests::{first_read, request_of};
use super::server::{Data, QUIESCE, Routing, Server};
use crate::checking::derive_findings;
use crate::clients::worker::{apply_completion, invoke_event};
use crate::final_reads::rule::{CurrentTime, FinalReadRule, RoundRequest, WaitRequest};
use crate::final_reads::shell::{FinalReader, execute};
use crate::final_reads::{comparison, drain};

pub(super) const MS: u64 = 1_000_000;
/// When the final reads begin, in milliseconds.
const START: u64 = 1_000;
/// The suite's `timeouts.recovery`.
pub(super) const RECOVERY: u64 = 20_000;
/// The suite's `timeouts.final-reads`.
pub(super) const SILENCE: u64 = 2_000;

#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub(super) seed: u64,
    pub(super) server: Server,
    pub(super) checkers: &'static [&'static str],
    pub(super) target: TargetState,
    /// How many workloads there are, each with a copy of the server.
    pub(super) workloads: usize,
    pub(super) background_work: u64,
    /// While the machine runs neither the nodes nor the harness, in milliseconds of the final reads.
    pub(super) stall: Range<u64>,
    /// When the run is interrupted.
    pub(super) interruption: Option<u64>,
}

pub(super) struct Outcome {
    pub findings: Vec<Finding>,
    pub(super) history: History,
    /// How long the final reads took, in milliseconds.
    pub(super) duration: u64,
}

pub(super) struct Simulation<'s> {
    pub(super) scenario: &'s Scenario,
    pub(super) plan: &'s Plan,
    servers: Vec<Server>,
    pub(super) events: Vec<Event>,
    /// In milliseconds since the run began.
    pub(super) time: u64,
    /// The keys that have had an ordinary read.
    touched: BTreeSet<String>,
    /// When the nodes were isolated. The last period is open while they are.
    isolations: Vec<Range<u64>>,
}

impl Scenario {
    pub(super) fn run(&self) -> Outcome {
        let plan = self.plan();
        let mut simulation = Simulation {
            scenario: self,
            plan: &plan,
            servers: vec![self.server.clone(); self.workloads],
            events: Vec::new(),
            time: 0,
            touched: BTreeSet::new(),
            isolations: Vec::new(),
        };
        simulation.work();
        let is_quiescent = simulation.read_final_state();
        let duration = simulation.time - START;
        if is_quiescent && self.target != TargetState::Restarted {
            simulation.probe_silent_nodes();
        }
        let history = simulation.history().unwrap();
        let findings = derive_findings(&plan, &history, &Budget::default());
        Outcome { findings, history: Arc::unwrap_or_clone(history), duration }
    }

    fn plan(&self) -> Plan {
        let Server { data, nodes, replicas, updates, isolation, .. } = &self.server;
        let name = match data {
            Data::Register => "register",
            Data::CasRegister => "cas-register",
            Data::Siblings => "mv-register",
            Data::Set => "set",
            Data::Lists => "append",
            Data::Counter => "counter",
            Data::Queue => "queue",
            Data::Log => "log",
        };
        let keyspaces = (0..self.workloads).map(|load| format!("k{load}"));
        let load = |keyspace| {
            let mut options = json!({ "keyspace": keyspace, "checkers": self.checkers });
            if *data == Data::Register && updates.iter().any(|it| it.is_delete) {
                options["delete-ratio"] = json!(0.1);
            }
            json!({ "workload": { name: options }, "clients": 1 })
        };
        let mut cluster = json!({ "nodes": nodes.len() });
        // The bundled store and other targets say in different ways how many nodes hold a key.
        if *replicas < nodes.len() && isolation.is_none() && self.seed % 4 < 2 {
            let policy = if *data == Data::Register { "register" } else { "siblings" };
            let keyspace = json!({ "policy": policy, "n": replicas, "r": 2, "w": 2 });
            cluster["keyspaces"] = keyspaces.clone().map(|it| (it, keyspace.clone())).collect();
        } else {
            cluster["target"] = json!({
                "start": ["server"], "client": { "command": ["client"] },
                "replicas": replicas, "isolated-reads": isolation.map(|it| it.read),
                "repair": self.server.has_repair_command.then_some(["repair"]),
            });
        }
        // Otherwise a client without local reads could never be valid with `convergence`.
        let waiver = json!({ "gap": "no-local-reads", "reason": "other checkers remain" });
        let suite = json!({
            "waive": Vec::from_iter((self.checkers.len() > 1).then_some(waiver)),
            "suite": "simulation",
            "cluster": cluster,
            "workloads": keyspaces.map(load).collect::<Vec<_>>(),
            "phases": { "warm-up": "0s", "faults": "1s", "recovery": "0s", "quiesce": format!("{QUIESCE}ms") },
            "timeouts": { "final-reads": format!("{SILENCE}ms"), "recovery": format!("{RECOVERY}ms") },
            "background-work": format!("{}ms", self.background_work),
            "must-recover": true,
        });
        Plan::resolve(Suite::parse("simulation", &suite.to_string()).unwrap(), self.seed)
    }
}

impl Outcome {
    pub(super) fn verdict(&self) -> Verdict {
        Verdict::worst(self.findings.iter().map(Finding::verdict))
    }

    /// Returns the findings that are not valid, one on each line.
    pub(super) fn describe(&self) -> String {
        let findings = self.findings.iter().filter(|it| it.verdict() != Verdict::Valid);
        findings.map(|it| format!("{} {}: {}", it.checker, it.verdict(), it.summary)).join("\n")
    }
}

impl Simulation<'_> {
    pub(super) fn note(&mut self, note: &impl RunNote) {
        self.events.push(note.to_event(self.time * MS));
    }

    /// Records an operation, which takes a millisecond.
    pub(super) fn operation(
        &mut self,
        node: usize,
        invocation: &Invocation,
        completion: Completion,
    ) {
        let mut event =
            invoke_event(self.events.len() as u32, &format!("n{}", node + 1), invocation);
        self.events.push(Event { time: self.time * MS, ..event.clone() });
        self.advance_to(self.time + 1);
        apply_completion(&mut event, completion);
        self.events.push(Event { time: self.time * MS, ..event });
    }

    /// Records a fault, and then what the clients did.
    fn work(&mut self) {
        self.refuse_on_followers();
        self.note(&Phase { name: Phase::FAULTS.to_owned() });
        let kind = Some("kill".to_owned());
        let fault = Fault { number: 1, kind, took_effect: Some(true), ..Fault::default() };
        self.note(&FaultBegin(fault.clone()));
        self.note(&FaultEnd(fault));
        let Server { data, updates, nodes, .. } = &self.scenario.server;
        for load in 0..self.servers.len() {
            let (read, result) = first_read(*data, load);
            self.operation(0, &read, Completion::Ok(result, None));
            for (index, update) in updates.iter().enumerate() {
                let replaced =
                    updates[..index].iter().rfind(|it| it.key == update.key && it.is_acknowledged);
                let (invocation, reply) = request_of(*data, load, update, replaced);
                let completion = if update.is_acknowledged {
                    Completion::Ok(reply, None)
                } else {
                    Completion::Info("no reply in time".to_owned())
                };
                self.operation(0, &invocation, completion);
                if nodes.iter().any(|it| it.cached == Some(Value::Int(update.value))) {
                    self.operation(0, &read, Completion::Ok(Value::Int(update.value), None));
                }
            }
        }
        self.time = START;
    }

    /// Returns whether the reads have ended, with converged replicas.
    fn read_final_state(&mut self) -> bool {
        let Scenario { server, target, .. } = self.scenario;
        match target {
            TargetState::Ready => {}
            TargetState::Restarted => self.note(&CrashState { corrupted: false }),
            _ => self.note(&Quiesce { is_quiescent: true, because: None, compared: None }),
        }
        self.note(&Phase { name: Phase::FINAL_READS.to_owned() });
        let mut facts = FinalReadsBegin::default();
        facts.target = *target;
        facts.recovery_ms = RECOVERY;
        facts.members = (1..=server.nodes.len()).map(|it| format!("n{it}")).collect();
        if server.routing != Routing::LeaderOnly {
            let peers = (0..self.servers.len()).map(|it| (format!("k{it}"), facts.members.clone()));
            facts.peers = peers.collect();
        }
        let rule = FinalReadRule::new(self.plan, &History::default());
        let result =
            pin!(execute(&rule, &facts, self)).poll(&mut Context::from_waker(Waker::noop()));
        let Poll::Ready(result) = result else { panic!("nothing waits in simulated time") };
        let is_quiescent = result.as_ref().is_ok_and(|it| it.has_converged);
        if *target == TargetState::Restarted {
            let gap = result.ok().and_then(|it| it.unanswered.into_iter().next());
            self.note(&CrashRecovery { error: gap.map(|it| it.error) });
        }
        is_quiescent
    }

    pub(super) fn advance_to(&mut self, time: u64) {
        let stall = &self.scenario.stall;
        let is_stalled = time >= START && stall.contains(&(time - START));
        self.time = if is_stalled { START + stall.end } else { time };
        assert!(self.time < 100 * QUIESCE, "the final reads do not end");
    }

    fn lost(&self) -> u64 {
        let stall = &self.scenario.stall;
        (self.time - START).clamp(stall.start, stall.end) - stall.start
    }

    pub(super) fn server_time(&self) -> u64 {
        let isolated: u64 = self.isolations.iter().map(|it| it.end.min(self.time) - it.start).sum();
        (self.time - START - self.lost()).saturating_sub(isolated)
    }

    fn answer(&mut self, load: usize, node: usize, read: &Invocation) -> Option<Completion> {
        let time = self.server_time();
        if let Some(isolation) = self.isolations.last().filter(|it| it.contains(&self.time)) {
            return self.servers[load].answer_alone(node, read, time, self.time - isolation.start);
        }
        if read.f == Function::ReadReplica {
            assert!(
                self.scenario.server.isolation.is_none(),
                "a connected node has no local reads"
            );
        }
        if read.f != Function::ReadReplica {
            self.touched.insert(read.key.clone());
        } else if self.touched.contains(&read.key) {
            panic!(
                "a local read of {} follows an ordinary one, which may have repaired it",
                read.key
            );
        }
        self.servers[load].answer(node, read, time)
    }

    fn compare(&mut self, request: &RoundRequest) {
        let mut replies = Vec::new();
        for (node, name) in request.nodes.iter().enumerate() {
            let values = request.invocations.iter().map(|it| {
                match self.answer(request.workload_index, node, it) {
                    Some(Completion::Ok(value, _)) => Some(value),
                    _ => None,
                }
            });
            replies.push((name.clone(), values.collect()));
            self.advance_to(self.time + 1);
        }
        let workload = self.plan.suite.workloads[request.workload_index].workload.build();
        let history = self.history().unwrap();
        self.note(&comparison::compare(&*workload, &history, &request.invocations, &replies));
    }

    /// Sends the reads of a round to one node.
    fn send(&mut self, request: &RoundRequest, node: usize) {
        let name = &request.nodes[node];
        let workload = self.plan.suite.workloads[request.workload_index].workload.build();
        let follow_up = drain::follow_up_generator(&*workload, self.events.len(), 1);
        let mut is_unreachable = request.skipped_nodes.contains_key(name)
            || self.scenario.server.nodes[node].has_crashed(self.server_time());
        let mut pending = request.invocations.clone();
        while let Some(mut read) = pending.pop() {
            let answer = if is_unreachable {
                None
            } else {
                self.answer(request.workload_index, node, &read)
            };
            if answer.is_none() && !std::mem::replace(&mut is_unreachable, true) {
                self.advance_to(self.time + SILENCE);
            }
            let mut completion = answer.unwrap_or(Completion::Fail("not sent".to_owned()));
            if let (Completion::Ok(result, _), RoundKind::Drain) =
                (&completion, request.round.reads)
            {
                pending.extend(follow_up(&read, result));
            }
            if let Some(marker) = request.replica_read_markers.get(name) {
                read.f = Function::ReadReplica;
                if let Completion::Ok(_, version) = &mut completion {
                    *version = Some((*marker).to_owned());
                }
            }
            self.operation(node, &read, completion);
        }
    }
}

impl FinalReader for Simulation<'_> {
    fn history(&mut self) -> Result<Arc<History>> {
        Ok(Arc::new(History::from_events(self.events.iter().cloned())?))
    }

    fn now(&mut self) -> CurrentTime {
        CurrentTime { time: self.time * MS, stall_time: Duration::from_millis(self.lost()) }
    }

    fn record(&mut self, note: Event) -> Result<()> {
        self.events.push(Event { time: self.time * MS, ..note });
        Ok(())
    }

    async fn wait(&mut self, WaitRequest { until, .. }: WaitRequest) -> Result<()> {
        assert!(until > self.time * MS, "the rule waits for the past");
        self.advance_to(until.div_ceil(MS));
        anyhow::ensure!(self.scenario.interruption.is_none_or(|it| self.time < START + it));
        Ok(())
    }

    fn isolate(&mut self, is_active: bool) -> Result<()> {
        match self.isolations.last_mut() {
            Some(last) if !is_active => last.end = self.time,
            last => {
                let connected = last.map_or(QUIESCE, |it| self.time - it.end);
                assert!(connected >= QUIESCE, "repair was interrupted after {connected} ms");
                assert!(self.isolations.len() < 2, "the nodes are isolated a third time");
                self.isolations.push(self.time..u64::MAX);
            }
        }
        Ok(())
    }

    async fn repair(&mut self) -> Result<()> {
        self.advance_to(self.time + 100);
        let time = self.server_time();
        self.servers.iter_mut().for_each(|it| it.repair(time));
        Ok(())
    }

    fn reads_concurrently(&self) -> bool {
        self.scenario.seed.is_multiple_of(2)
    }

    async fn read(&mut self, requests: &[RoundRequest]) -> Result<()> {
        for node in 0..self.scenario.server.nodes.len() {
            for request in requests.iter().filter(|it| node < it.nodes.len()) {
                assert!(!request.invocations.is_empty(), "a round reads nothing");
                match request.round.reads {
                    RoundKind::Comparison if node == 0 => self.compare(request),
                    RoundKind::Comparison => {}
                    _ => self.send(request, node),
                }
            }
        }
        self.record_crashes();
        Ok(())
    }
}
