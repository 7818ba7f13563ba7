//! *Binds* a planned fault to actual nodes at injection time, since a plan cannot predict the leader or the members.
//!
//! An *entry* is an item of the suite's `faults`, and an *act* is one injection drawn from it at random, such as "kill
//! n2". Faults drawn from one entry for the same time are *siblings*. A *spare* is a node that is not a member now.
//! In a `PlannedFault`, `spec` is the entry's index, `fault` is the fault's number, and `at` is its planned start.

use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use checker::Kind;
use cluster::Cluster;
use cluster::leadership::LeaderQuery;
use plan::fault::selector::NodeBindings;
use plan::fault::{Act, DrawContext, FaultPeriod, FaultTag};
use plan::schedule::PlannedFault;
use plan::seed::Seed;
use plan::targets::NodeGroup;
use plan::{Plan, shuffled};

use super::FaultScheduler;
use super::recording::fault_record;

/// How long to wait for the first reply to a leader query, before the fault is put off until the next poll.
const FIRST_ANSWER_WAIT: Duration = Duration::from_millis(10);

/// The leader that sibling faults target. It is looked up only once, because the first sibling may cause an election.
#[derive(Default)]
pub(super) struct LeaderBinding {
    query: LeaderQuery,
    leader: Option<String>,
    /// The siblings' acts, redrawn for the current members. `None` if the members are the planned ones.
    acts: Option<Vec<Act>>,
}

impl FaultScheduler {
    /// Returns the acts of `fault` on actual nodes (several if nodes have joined), or an error that says why to wait.
    pub(super) async fn bind_to_nodes(
        &mut self,
        cluster: &mut Cluster,
        fault: &PlannedFault,
    ) -> Result<Vec<Act>> {
        let mut acts = vec![fault.act.clone()];
        if fault.leader.is_some() {
            let leader = self.find_leader(cluster, fault).await?;
            acts = match self.redraw(cluster, fault, &leader)? {
                Some(acts) => acts,
                None => vec![self.with_spares_replaced(cluster, fault.with_leader(&leader))?.act],
            };
        }
        let first = acts.first().context("the cluster has fewer members than planned")?;
        if !first.changes_members() || first.has_tag(FaultTag::IsScenario) {
            return Ok(acts);
        }
        // Forget the leader: if the membership change has to wait, another node may lead by then.
        self.resolved_leaders.remove(&(fault.spec, fault.at));
        // `subjects` lists the nodes that could join or leave, best first. Try their node groups in that order.
        let mut groups = cluster.tested_groups.to_vec();
        let rank = |group: &NodeGroup| first.subjects.iter().position(|node| group.contains(node));
        groups.retain(|group| group.has_membership_commands && rank(group).is_some());
        groups.sort_by_key(rank);
        let mut refusal = "the role of its nodes has no `membership`".to_owned();
        for group in groups {
            let membership = cluster.members().snapshot(&group, self.reserved_nodes())?;
            match first.narrow_to_eligible(&membership) {
                Ok(act) => {
                    self.changed_groups.insert(group.name);
                    return Ok(vec![act]);
                }
                Err(why) => refusal = why,
            }
        }
        Err(anyhow!(refusal))
    }

    /// If nodes have joined or left, draws new acts from the entry of `fault` and divides them among the siblings.
    /// Returns the share of `fault`, or `None` if its planned act still applies.
    fn redraw(
        &mut self,
        cluster: &Cluster,
        fault: &PlannedFault,
        leader: &str,
    ) -> Result<Option<Vec<Act>>> {
        let Plan { suite, faults, seed, .. } = &*cluster.plan;
        // `schism shrink` removes the entries from a plan's suite, so there may be none to draw from.
        let entry = suite.faults.get(fault.spec).filter(|entry| entry.kind() == fault.act.kind());
        let Some(entry) = entry.filter(|entry| !entry.targets_leader_and_others()) else {
            return Ok(None);
        };
        let binding = self.resolved_leaders.entry((fault.spec, fault.at)).or_default();
        let mut members = suite.node_names();
        members.retain(|node| !cluster.is_spare(node));
        if binding.acts.is_none() && members != suite.member_names() {
            let mut rng = Seed(*seed).stream(&format!("redraw/{}", fault.fault));
            let mut bindings =
                NodeBindings::new(shuffled(&members, &mut rng), &entry.all_selectors(), suite);
            bindings.ranked_nodes.sort_by_key(|node| node != leader); // The selector `leader` takes the first node.
            let spec = bindings.bind(entry, suite, &[]);
            let spec = spec.and_then(|spec| spec.validate(suite, &[]).map(|()| spec));
            let window =
                FaultPeriod { at: fault.at, lasting: fault.lasting, after_operations: None };
            let context = DrawContext {
                suite,
                overlapping: &[],
                reconfigurations: &[],
                window,
                follows_leader: true,
            };
            let drawn = spec.map_err(|error| anyhow!(error.message))?.draw(&context, &mut rng);
            binding.acts =
                Some(drawn.into_iter().filter(|it| it.after.is_zero()).map(|it| it.act).collect());
        }
        // Deal the new acts out to the siblings in turn, in the order of their fault numbers.
        let siblings = faults.iter().filter(|it| (it.spec, it.at) == (fault.spec, fault.at));
        let position = siblings.clone().filter(|other| other.fault < fault.fault).count();
        let own_acts = |acts: &Vec<Act>| {
            acts.iter().skip(position).step_by(siblings.count().max(1)).cloned().collect()
        };
        Ok(binding.acts.as_ref().map(own_acts))
    }

    /// Injects the `acts` of `fault`. Each act after the first gets its own fault number, and is healed with `fault`.
    pub(super) async fn inject_all(
        &mut self,
        cluster: &mut Cluster,
        fault: &PlannedFault,
        acts: Vec<Act>,
    ) -> Result<()> {
        for (index, act) in acts.into_iter().enumerate() {
            let mut bound = PlannedFault { act, ..fault.clone() };
            if index > 0 {
                bound.fault = self.next_fault_number(cluster);
                self.fault_copies.entry(fault.fault).or_default().push(bound.fault);
                self.record_begin(Kind::Invoke, fault_record(&bound))?;
            }
            self.inject(cluster, &bound).await?;
        }
        Ok(())
    }

    /// Returns a number for a fault that the plan does not list.
    pub(crate) fn next_fault_number(&mut self, cluster: &Cluster) -> u64 {
        self.unplanned_fault_count += 1;
        cluster.plan.faults.iter().map(|fault| fault.fault).max().unwrap_or(0)
            + self.unplanned_fault_count
    }

    async fn find_leader(&mut self, cluster: &Cluster, fault: &PlannedFault) -> Result<String> {
        let key = (fault.spec, fault.at);
        let mut nodes = fault.leader_candidates(&cluster.plan.suite, &[])?;
        // `fault.leader` is the plan's placeholder for the leader. If several groups have a leader, prefer its group.
        nodes.sort_by_key(|node| fault.leader.as_ref() != Some(node));
        let is_first_attempt = !self.resolved_leaders.contains_key(&key);
        let LeaderBinding { query, leader, .. } = self.resolved_leaders.entry(key).or_default();
        let mut result = leader.clone().map_or_else(|| query.poll(cluster, &nodes), Ok);
        if result.is_err() && is_first_attempt {
            tokio::time::sleep(FIRST_ANSWER_WAIT).await;
            result = query.poll(cluster, &nodes);
        }
        Ok(leader.insert(result.map_err(|why| anyhow!(why))?).clone())
    }

    /// Returns `fault` with each spare node replaced by a member of the same group, but never by the leader.
    pub(crate) fn with_spares_replaced(
        &self,
        cluster: &mut Cluster,
        mut fault: PlannedFault,
    ) -> Result<PlannedFault> {
        let plan = cluster.plan.clone();
        // A fault that targets the leader never overlaps another that reserves nodes, so it has none to avoid.
        let others = if fault.leader.is_some() { &[] } else { &plan.faults[..] };
        // Faults that were drawn together must stay on different nodes.
        let planned_at = plan.faults.iter().find(|it| it.fault == fault.fault).map(|it| it.at);
        let siblings = plan.faults.iter().filter(|other| {
            other.spec == fault.spec && Some(other.at) == planned_at && other.fault > fault.fault
        });
        let pending = siblings.map(|it| {
            fault.leader.as_ref().map_or_else(|| it.clone(), |leader| it.with_leader(leader))
        });
        let begun =
            self.active.values().map(|it| it.planned.clone()).filter(|it| it.spec == fault.spec);
        let mut busy = self.reserved_or_pending_nodes();
        busy.extend(pending.chain(begun).flat_map(|it| it.act.subjects.clone()));
        for group in cluster.tested_groups.clone().iter() {
            if group.nodes.iter().any(|it| cluster.is_spare(it)) {
                let membership = cluster.members().snapshot(group, busy.clone())?;
                fault = fault.with_spares_replaced(&membership, others);
            }
        }
        Ok(fault)
    }
}
