//! The `lose-datacentre` fault: destroys all nodes of a data centre, and rebuilds it with empty disks.
//!
//! The survivors must be a majority, or they could not remove the lost members. We also never choose a data centre that
//! may hold all copies of a write, because no store could keep that write. For example, a write at `w: LOCAL_QUORUM`
//! waits only for replicas in the client's own data centre.
//!
//! The nodes are killed at once, and their data is deleted. Like an operator, the harness then has the survivors remove
//! the lost members one by one, and lets the same nodes rejoin one by one with empty directories.
//!
//! ```text
//! Surveying (query the member lists) ──► Removing ──► Joining (n5) ──► Joining (n6) ──► Over
//! ```
//!
//! Once the nodes are killed, the fault lasts until the data centre is rebuilt, even beyond its planned end.

use std::collections::VecDeque;

use cluster::members::{self, MembershipViews, NodeProbes};
use cluster::tasks::{JoinHandle, spawn};
use plan::configuration::Configuration;
use plan::fault::members::require_majority_without;
use plan::suite::{Load, require_datacentre};
use plan::targets::NodeGroup;
use plan::targets::membership::MembershipView;
use settings::Level;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::membership::{
    Change, MembershipChange, NO_REPLY_YET, POLL_INTERVAL, REQUEST_TIMEOUT,
    overlaps_membership_change, survey_before_change,
};
use super::prelude::*;

fault_options! {
    /// Parameters of lost data centres.
    pub struct DatacentreSpec {
        /// Data centres to choose from; default: any that can be lost without data loss.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub datacentres: Vec<String>,
    }
}

/// One planned injection (an *act*): the data centre to destroy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct LostDatacentre {
    /// The name of the data centre.
    pub datacentre: String,
    /// All nodes of the data centre.
    pub nodes: Vec<String>,
}

impl DatacentreSpec {
    /// Returns the data centres that can be lost, in ascending order.
    fn candidates(&self, suite: &Suite) -> Vec<String> {
        let all = suite.cluster.datacentres.keys();
        let allowed =
            |name: &&String| self.datacentres.is_empty() || self.datacentres.contains(*name);
        all.filter(allowed).filter(|name| why_not_losable(suite, name).is_none()).cloned().collect()
    }
}

fn why_not_losable(suite: &Suite, datacentre: &str) -> Option<String> {
    let nodes = &suite.cluster.datacentres[datacentre];
    if let Err(why) = require_majority_without(suite.member_names().iter(), nodes) {
        return Some(format!("without `{datacentre}`, {why}"));
    }
    // A node group is a set of nodes with the same role. The *tested* groups are those that receive faults.
    let can_remove_all = |group: &NodeGroup| {
        group.has_membership_commands && nodes.iter().all(|node| group.contains(node))
    };
    if !suite.tested_groups().iter().any(can_remove_all) {
        return Some(format!("the nodes of `{datacentre}` must have one role, with `membership`"));
    }
    let is_at_risk = |workload: &&Load| may_hold_all_copies(suite, workload, datacentre);
    let keyspace = suite.workloads.iter().find(is_at_risk)?.workload.keyspace();
    Some(format!(
        "all copies of a write to keyspace `{keyspace}` may be in `{datacentre}`: write with w: QUORUM, or \
         with clients elsewhere"
    ))
}

/// Whether all copies of an acknowledged write of `load` may be in `datacentre`. A `Load` is a workload with its
/// clients, whose `placement` selects their nodes. The write consistency level `w` says how many replicas a write
/// waits for. It defaults to a majority.
fn may_hold_all_copies(suite: &Suite, load: &Load, datacentre: &str) -> bool {
    let keyspace = load.workload.keyspace();
    let (nodes, target) = (&suite.cluster.datacentres[datacentre], suite.cluster.target());
    let (w, may_hold_all) = if let Some(declared) = suite.cluster.keyspaces.get(keyspace) {
        // The suite declares this keyspace, so we know where its replicas are.
        (declared.w, Configuration::initial(suite).may_hold_all_copies(keyspace, nodes))
    } else {
        let w = load.workload.build().describe().client_options.w.unwrap_or(Level::Quorum);
        // The suite does not say where the replicas are, so assume that as many as possible are in this data centre.
        let replicas = target.info.declared_replicas.unwrap_or(usize::MAX).min(suite.cluster.nodes);
        let local_replicas = replicas.min(nodes.len());
        // Each pair is (replicas lost, all replicas): first for this data centre, then for the others together.
        let copies = [(local_replicas, local_replicas), (0, replicas - local_replicas)];
        (w, settings::may_hold_all_copies(w, &copies))
    };
    let has_local_clients =
        suite.nodes_for_placement(&load.placement).iter().any(|node| nodes.contains(node));
    // A `LOCAL_*` write waits for the data centre of its client, so it is at risk only if clients connect here.
    may_hold_all && (!w.is_local() || has_local_clients)
}

impl_affected!(LostDatacentre.nodes); // Tells the planner which field names the affected nodes.

/// The state of one active `lose-datacentre` fault.
pub struct LoseDatacentre {
    act: LostDatacentre,
    stage: Stage,
    /// Why the removal is not complete yet. The history records it if the fault does not finish.
    wait_reason: watch::Sender<String>,
    /// The nodes that have yet to join again.
    lost: VecDeque<String>,
    started_at: Instant,
}

impl Fault for LoseDatacentre {
    type Options = DatacentreSpec;
    type Act = LostDatacentre;
    type Nemesis = LoseDatacentre;

    const INFO: FaultInfo = FaultInfo {
        name: "lose-datacentre",
        about: "All nodes of a data centre are killed and lose their data permanently. The other \
            members remove them, one after the other. Then the same nodes join again with \
            empty directories. More than half of all members must be left, and a copy of \
            each write.",
        evidence: "wait status of each process, epoch of the cluster's map before, without and with \
            the data centre, time until it was removed, and until it was rebuilt",
        example: "lose-datacentre: { datacentres: [east], at: 2s, lasting: 15s }",
        requires: &[Capability::Membership],
        node_selection: NodeSelection::Nothing(
            "has no effect, because all nodes of a data centre are lost; select it with `datacentres`",
        ),
        tags: &[FaultTag::ReservesNodes, FaultTag::ChangesMembers, FaultTag::ChangesPlacement],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &DatacentreSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        for (index, name) in spec.datacentres.iter().enumerate() {
            let path = [path, &["datacentres".into(), index.into()]].concat();
            require_datacentre(suite, name, &path)?;
            if let Some(why) = why_not_losable(suite, name) {
                return Err(ValidationError::at(&path, why));
            }
        }
        if spec.candidates(suite).is_empty() {
            let centres = &suite.cluster.datacentres;
            let why = centres.keys().next().and_then(|name| why_not_losable(suite, name));
            let why = why.unwrap_or_else(|| "the cluster has no data centres".to_owned());
            return Err(ValidationError::at(path, why)
                .help("for example: datacentres: { east: [n1], west: [n2], north: [n3] }"));
        }
        Ok(())
    }

    fn draw(spec: &DatacentreSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        if overlaps_membership_change(cx) {
            return Vec::new();
        }
        let lost = shuffled(&spec.candidates(cx.suite), rng).into_iter().map(|datacentre| {
            let nodes = cx.suite.cluster.datacentres[&datacentre].clone();
            LostDatacentre { datacentre, nodes }
        });
        let free = lost.filter(|lost| !lost.nodes.iter().any(|node| cx.is_reserved(node)));
        free.take(1).map(|lost| cx.for_whole_window(lost)).collect()
    }

    fn narrow_to_eligible(
        act: &LostDatacentre,
        members: &MembershipSnapshot,
    ) -> Result<LostDatacentre, String> {
        require_majority_without(members.weights.keys(), &act.nodes).map(|()| act.clone())
    }

    fn describe_act(act: &LostDatacentre) -> ActInfo {
        ActInfo::new(act, format!("{}: {}", act.datacentre, act.nodes.join(" ")))
    }

    fn nemesis(act: LostDatacentre) -> LoseDatacentre {
        let (waits_for, lost) = (watch::Sender::new(NO_REPLY_YET.to_owned()), VecDeque::new());
        LoseDatacentre {
            act,
            stage: Stage::Over,
            wait_reason: waits_for,
            lost,
            started_at: Instant::now(),
        }
    }
}

enum Stage {
    /// The members are being asked for their view of the membership, before any node is killed.
    Surveying(JoinHandle<Result<MembershipViews, String>>),
    Removing(JoinHandle<MembershipView>),
    /// One node joins with an empty directory. The evidence of that join is kept apart from the fault's.
    Joining(Box<MembershipChange>, Evidence),
    Over,
}

impl Drop for LoseDatacentre {
    fn drop(&mut self) {
        match &self.stage {
            Stage::Surveying(task) => task.abort(),
            Stage::Removing(task) => task.abort(),
            Stage::Joining(..) | Stage::Over => {}
        }
    }
}

impl LoseDatacentre {
    fn start_survey(&mut self, cx: &mut FaultContext<'_>) {
        let nodes = cx.cluster.members().peers_of(&self.act.nodes[0]);
        self.stage = Stage::Surveying(spawn(survey_before_change(nodes)));
    }

    /// Kills all nodes of the data centre at once, deletes their data, and starts their removal.
    async fn destroy(&mut self, before: &MembershipViews, cx: &mut FaultContext<'_>) -> Result<()> {
        self.started_at = Instant::now();
        let exits = cx.cluster.members().destroy_nodes(&self.act.nodes).await?;
        if exits.is_empty() {
            cx.evidence.note("not applied", "none of its nodes was running");
            self.stage = Stage::Over;
            return Ok(());
        }
        cx.evidence.note("epoch before", before.latest.epoch);
        let outcome = exits.iter().map(|(node, exit)| (node.clone(), exit.to_string())).collect();
        cx.evidence.note_each("exit", &outcome);
        self.lost = exits.into_keys().collect();
        let (lost, waits_for) = (self.lost.clone().into(), self.wait_reason.clone());
        let nodes = cx.cluster.members().peers_of(&self.act.nodes[0]);
        self.stage = Stage::Removing(spawn(remove_lost_members(nodes, lost, waits_for)));
        Ok(())
    }

    /// Lets the next lost node join, or ends the fault if there is none.
    async fn rejoin_next(&mut self, cx: &mut FaultContext<'_>) -> Result<()> {
        let Some(node) = self.lost.pop_front() else {
            cx.evidence.note("ms until it was rebuilt", millis(self.started_at.elapsed()));
            self.stage = Stage::Over;
            return Ok(());
        };
        let mut join = Box::new(MembershipChange::new(Change::Join { node, replaces: None }));
        let mut evidence = Evidence::default();
        let (fault, cluster) = (cx.fault, &mut *cx.cluster);
        join.inject(FaultContext { fault, cluster, evidence: &mut evidence }).await?;
        self.stage = Stage::Joining(join, evidence);
        Ok(())
    }
}

#[async_trait]
impl Nemesis for LoseDatacentre {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.start_survey(&mut cx);
        Ok(())
    }

    async fn poll(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        match &mut self.stage {
            Stage::Surveying(task) if task.is_finished() => match task.await? {
                Ok(before) => self.destroy(&before, &mut cx).await?,
                Err(why) => {
                    self.wait_reason.send_replace(why);
                    self.start_survey(&mut cx);
                }
            },
            Stage::Removing(task) if task.is_finished() => {
                let after = task.await?;
                cx.evidence.set_effective(true);
                cx.evidence.note("ms until it was taken out", millis(self.started_at.elapsed()));
                cx.evidence.note("epoch without it", after.epoch);
                cx.cluster.members().record_members(&after)?;
                self.rejoin_next(&mut cx).await?;
            }
            Stage::Joining(join, evidence) => {
                let (fault, cluster) = (cx.fault, &mut *cx.cluster);
                join.poll(FaultContext { fault, cluster, evidence }).await?;
                if join.is_over() {
                    for name in ["epoch after", "bytes exchanged"] {
                        if let Some(value) = evidence.notes().get(name) {
                            cx.evidence.note(name, value);
                        }
                    }
                    self.rejoin_next(&mut cx).await?;
                }
            }
            Stage::Surveying(_) | Stage::Removing(_) | Stage::Over => {}
        }
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if let Stage::Surveying(task) = &self.stage {
            task.abort();
            self.stage = Stage::Over;
            cx.evidence.note("not applied", &*self.wait_reason.borrow());
        }
        Ok(if self.is_over() { Healed::Done } else { Healed::StillRunning })
    }

    fn progress(&self) -> FaultProgress {
        if self.is_over() { FaultProgress::Complete } else { FaultProgress::Applying }
    }

    fn is_over(&self) -> bool {
        matches!(self.stage, Stage::Over)
    }

    /// Records why the data centre was not rebuilt in time.
    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        match &mut self.stage {
            Stage::Joining(join, evidence) => {
                let (fault, cluster) = (cx.fault, &mut *cx.cluster);
                join.measure(FaultContext { fault, cluster, evidence }).await?;
                let waits_for = evidence.notes().get(FaultWindow::NOT_COMPLETE).cloned();
                cx.evidence.note(FaultWindow::NOT_COMPLETE, waits_for);
            }
            Stage::Removing(_) => {
                cx.evidence.note(FaultWindow::NOT_COMPLETE, &*self.wait_reason.borrow());
            }
            Stage::Surveying(_) | Stage::Over => {}
        }
        Ok(())
    }
}

/// Asks the survivors to remove each of `lost`, waits until all are gone, and returns the resulting membership.
async fn remove_lost_members(
    nodes: NodeProbes,
    lost: Vec<String>,
    waits_for: watch::Sender<String>,
) -> MembershipView {
    // Rotate through the members, because a paused or partitioned member cannot get a removal decided.
    let mut alive = nodes.iter().filter(|(name, _)| !lost.contains(name)).cycle();
    loop {
        let why = match members::query_views(&nodes).await {
            Err(why) => format!("{why:#}"),
            Ok(survey) => match next_to_remove(&survey, &lost) {
                Some(member) if !survey.is_down(member) => {
                    format!("the members have not marked {member} down")
                }
                Some(member) => {
                    let request = Change::Remove { node: member.clone(), accept_loss: true };
                    let next = alive
                        .by_ref()
                        .take(nodes.len())
                        .find(|(name, _)| survey.latest.has_member(name));
                    let (_, via) = next.expect("more than half of the members are left");
                    match via.request_change(&request, REQUEST_TIMEOUT).await {
                        Ok(()) => format!("{member} has just been declared dead"),
                        Err(why) => why.to_string(),
                    }
                }
                None => match survey.check_converged() {
                    Ok(()) if !lost.iter().any(|node| survey.latest.has_member(node)) => {
                        return survey.latest;
                    }
                    Ok(()) => "the lost members have yet to be removed".to_owned(),
                    Err(why) => why,
                },
            },
        };
        waits_for.send_replace(why);
        sleep(POLL_INTERVAL).await;
    }
}

fn next_to_remove<'l>(survey: &MembershipViews, lost: &'l [String]) -> Option<&'l String> {
    lost.iter().find(|node| survey.latest.members.get(*node).is_some_and(|member| !member.is_dead))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use plan::Plan;

    use super::*;

    /// Returns a suite with three data centres in which n1 to n6 are, and with this `w` and placement of clients.
    fn suite(w: &str, placement: &str, fault: &str) -> Result<Suite, String> {
        let text = format!(
            "suite: lost\n\
             cluster:\n  nodes: 6\n  \
               datacentres: {{ east: [n1, n2], west: [n3, n4], north: [n5, n6] }}\n  \
               keyspaces: {{ a: {{ policy: register, n: 2, r: QUORUM, w: {w} }} }}\n\
             workloads:\n  - {{ workload: {{ register: {{ keyspace: a }} }}, clients: 2, placement: {placement} }}\n\
             phases: {{ warm-up: 0s, faults: 20s, recovery: 0s, quiesce: 1s }}\n\
             faults:\n  - lose-datacentre: {{ {fault} at: 1s, lasting: 10s }}\n"
        );
        Suite::parse("lost.yaml", &text).map_err(|error| error.to_string())
    }

    fn lost(suite: &Suite) -> BTreeSet<String> {
        let faults = (0..30).flat_map(|seed| Plan::resolve(suite.clone(), seed).faults);
        faults.map(|fault| fault.act.to_string()).collect()
    }

    #[test]
    fn any_data_centre_is_lost_without_which_no_write_is() {
        let all = suite("QUORUM", "any", "").expect("valid");
        let [east, north, west] = ["east: n1 n2", "north: n5 n6", "west: n3 n4"].map(str::to_owned);
        assert_eq!(lost(&all), BTreeSet::from([east.clone(), north.clone(), west]));
        let local = suite("LOCAL_QUORUM", "{ datacentre: west }", "").expect("valid");
        assert_eq!(lost(&local), BTreeSet::from([east, north]));
    }

    #[test]
    fn a_data_centre_that_holds_all_copies_of_a_write_is_not_lost() {
        let refusal = |w, placement, fault| suite(w, placement, fault).expect_err("a mistake");
        let expected = "lose-datacentre.datacentres[0]: all copies of a write to keyspace `a` may be in `west`";
        let west = "datacentres: [west],";
        let refused = refusal("LOCAL_QUORUM", "{ datacentre: west }", west);
        assert!(refused.contains(expected), "{refused}");
        assert!(refusal("2", "{ datacentre: east }", west).contains(expected));
        assert!(refusal("LOCAL_QUORUM", "any", "").contains("may be in `east`"));
        let refused = refusal("QUORUM", "any", "datacentres: [south],");
        assert!(refused.contains("there is no data centre `south`"), "{refused}");
    }

    #[test]
    fn another_target_loses_only_a_data_centre_that_cannot_hold_a_write_quorum() {
        let suite = |keys: &str| {
            let text = format!(
                "suite: lost
cluster:
  nodes: 5
  datacentres: {{ east: [n1, n2], west: [n3, n4], north: [n5] }}
  target: {{ start: [x], client: redis, membership: {{ list: [ls], remove: [rm] }}, {keys} }}
workloads: [{{ workload: {{ register: {{}} }}, clients: 1 }}]
phases: {{ warm-up: 0s, faults: 20s, recovery: 0s, quiesce: 1s }}
faults: [{{ lose-datacentre: {{ at: 1s, lasting: 10s }} }}]"
            );
            let suite = Suite::parse("lost.yaml", &text).unwrap_or_else(|error| panic!("{error}"));
            Vec::from_iter(lost(&suite))
        };
        assert_eq!(suite(""), ["east: n1 n2", "north: n5", "west: n3 n4"]);
        assert_eq!(suite("replicas: 3"), ["north: n5"]);
        let roles = "roles: [{ name: a, nodes: [n1, n2, n3] }, { name: b, nodes: [n4, n5] }]";
        assert_eq!(suite(roles), ["east: n1 n2", "north: n5"]);
    }

    #[test]
    fn half_of_the_members_cannot_take_out_the_others() {
        let text = serde_yaml::to_string(&suite("QUORUM", "any", "").expect("valid"));
        let text = text.expect("plain data").replace("    north:\n    - n5\n    - n6\n", "");
        let two = text.replace("nodes: 6", "nodes: 4");
        let refused = Suite::parse("two.yaml", &two).expect_err("a mistake").to_string();
        assert!(
            refused.contains("2 of 4 members would be left, which is not more than half"),
            "{refused}"
        );
    }
}
