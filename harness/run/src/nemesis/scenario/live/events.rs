//! Handles `schism ctl await`, which waits for an event (a `Trigger`) in a cluster that `schism up` keeps running. An
//! `OpenCall` is one pending command. Once done, it is appended to the *scenario*, a script that replays the session.
//! `self.round` holds the scenario's state. Its *bindings* map selectors such as `leader` to nodes.

use anyhow::{Result, bail};
use cluster::Cluster;
use logs::LogReader;
use plan::fault::FaultTag;
use plan::scenario::{ScenarioStep, Trigger, validate_step};
use regex_lite::Regex;
use serde_json::json;

use super::faults::poll_recovery;
use super::{CallState, LiveScenario, OpenCall};
use crate::nemesis::control::{CallError, ControlAnswer};
use crate::nemesis::scenario::ScenarioContext;
use crate::nemesis::scenario::trigger::{TriggerListener, log_file};

impl LiveScenario {
    pub(super) fn await_event(
        &mut self,
        trigger: &Trigger,
        call: &mut OpenCall,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<CallState> {
        // Reject a role (node group) that the suite lacks. Validation updates bindings and faults; we discard both.
        if call.step.awaited_role().is_some() {
            let mut bindings = self.round.bindings.clone();
            validate_step(&call.step, &mut bindings, &mut Vec::new(), &cx.cluster.plan.suite)?;
        }
        // Look up the leader only if none is known. After a kill, `await exit leader` must still mean the killed node.
        let must_find_leader = call.step.needs_leader() && self.round.bindings.leaders.is_empty();
        if must_find_leader || *trigger == Trigger::Leader {
            match self.refresh_bindings(call, cx) {
                Ok(bindings) => self.rebind(bindings),
                Err(reason) => return Ok(CallState::Waiting(reason.to_owned())),
            }
        }
        let state = match trigger {
            Trigger::Leader => {
                let leader = &self.round.bindings.ranked_nodes[0]; // The leader is ranked first.
                call.answer = leader_answer(leader);
                return Ok(CallState::Done);
            }
            Trigger::NewLeader | Trigger::LeaderOf(_) | Trigger::NewLeaderOf(_) => {
                self.await_leader(trigger, call, cx)?
            }
            Trigger::Recovery => poll_recovery(&self.round.stopped_faults, cx)?,
            _ => {
                if call.listener.is_none() {
                    call.listener = self.start_listener(trigger, &call.step, cx)?;
                    // Record no step for a line that was already logged: a replay would wait for it to appear again.
                    if self.was_logged(trigger, cx.cluster)? {
                        return Ok(CallState::Done);
                    }
                }
                poll_listener(
                    call.listener.as_mut().expect("all other events have a listener"),
                    cx,
                )?
            }
        };
        if let CallState::Done = state {
            self.record_await_step(trigger.clone(), call.arrived_at);
        }
        Ok(state)
    }

    fn await_leader(
        &mut self,
        trigger: &Trigger,
        call: &mut OpenCall,
        cx: &ScenarioContext<'_>,
    ) -> Result<CallState> {
        let bindings = &mut self.round.bindings;
        let wants_new_leader = !matches!(trigger, Trigger::LeaderOf(_));
        let candidates = trigger.candidates(bindings, &cx.cluster.plan.suite)?;
        let leader = match call.leader_query.poll(cx.cluster, &candidates) {
            Ok(leader) => leader,
            Err(reason) if !wants_new_leader => return Ok(CallState::Waiting(reason.to_owned())),
            Err(_) => {
                // For the message, prefer the former leaders that are in the same group as a candidate.
                let group = |node: &String| cx.cluster.nodes()[node].probe.node.group();
                let shares_group =
                    |former: &&String| candidates.iter().any(|it| group(former).contains(it));
                let mut former_leaders: Vec<_> =
                    bindings.leaders.iter().filter(shares_group).cloned().collect();
                if former_leaders.is_empty() {
                    former_leaders.clone_from(&bindings.leaders);
                }
                let reason =
                    format!("no node has replaced {} as the leader", former_leaders.join(" or "));
                return Ok(CallState::Waiting(reason));
            }
        };
        call.answer = leader_answer(&leader);
        if wants_new_leader {
            bindings.new_leader = Some(leader);
            self.has_leader_changed = true;
        }
        Ok(CallState::Done)
    }

    fn start_listener(
        &self,
        trigger: &Trigger,
        step: &ScenarioStep,
        cx: &mut ScenarioContext<'_>,
    ) -> Result<Option<TriggerListener>> {
        let suite = &cx.cluster.plan.suite;
        validate_step(step, &mut self.round.bindings.clone(), &mut Vec::new(), suite)?;
        if step.tags().contains(&FaultTag::InterceptsDisk) {
            self.require_prepared(FaultTag::InterceptsDisk)?; // Disks are intercepted only from startup.
        }
        if matches!(trigger, Trigger::Operations { .. }) && suite.workloads.is_empty() {
            bail!(CallError::Refused("only a workload's operations count, and none runs".into()));
        }
        TriggerListener::start(trigger, &self.round.bindings, cx)
    }

    pub(super) fn save_log_offsets(&mut self, cluster: &Cluster) {
        for node in cluster.nodes().keys() {
            let length = log_file(cluster, node).metadata().map_or(0, |metadata| metadata.len());
            self.log_offsets.insert(node.clone(), length);
        }
    }

    /// Whether a line that matches `trigger` was logged after the last fault began or ended, but before this call.
    fn was_logged(&self, trigger: &Trigger, cluster: &Cluster) -> Result<bool> {
        let Trigger::Log { pattern, nodes } = trigger else { return Ok(false) };
        let pattern = Regex::new(pattern)?;
        for node in nodes.nodes(&self.round.bindings, &cluster.plan.suite)? {
            let Some(mut log) = LogReader::open(&log_file(cluster, &node))? else { continue };
            log.skip_to_line_at(self.log_offsets.get(&node).copied().unwrap_or_default())?;
            if log.map_while(Result::ok).any(|line| pattern.is_match(&line.text)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn poll_listener(
    listener: &mut TriggerListener,
    cx: &mut ScenarioContext<'_>,
) -> Result<CallState> {
    if listener.has_fired(cx)? {
        return Ok(CallState::Done);
    }
    let last_error =
        if let TriggerListener::Convergence(it) = listener { it.last_error.clone() } else { None };
    Ok(CallState::Waiting(last_error.unwrap_or_else(|| "the event has not occurred".to_owned())))
}

fn leader_answer(node: &str) -> ControlAnswer {
    ControlAnswer { text: node.to_owned(), json: json!({ "leader": node }) }
}
