//! The `restart` fault: shuts nodes down cleanly and starts them again one at a time, optionally with another program
//! as in a rolling upgrade. Each restart waits until the cluster is healthy. If the fault ends before an upgrade has
//! reached all nodes, the upgrade was not fully tested, and the run's verdict is Unknown.

use std::collections::BTreeMap;

use cluster::catch_up;
use cluster::tasks::{JoinHandle, spawn};
use itertools::Itertools as _;
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::Instant;

use super::prelude::*;

fault_options! {
    /// Parameters of a rolling restart.
    pub struct RestartSpec {
        /// The executable that the restarted nodes run: another release of the target's `program`, or of `schism`;
        /// default: the one that they started with.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub program: Option<String>,
    }
}

/// One planned injection (an *act*): the nodes of a rolling restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RestartAct {
    /// The nodes, in the order of their restarts.
    pub nodes: Vec<String>,
    /// The program that the nodes run from then on. `None`: the program with which the run began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
}

impl_affected!(RestartAct.nodes); // Tells the planner which field names the affected nodes.

/// The state of one active rolling restart.
#[derive(Default)]
pub struct RollingRestart {
    pending: Vec<String>, // The nodes that have yet to be restarted, in reverse order.
    program: Option<String>,
    stopping: Option<(String, Instant)>, // The node that is shutting down, and since when.
    /// The node that was restarted most recently. `None` once the cluster is healthy again.
    recovering: Option<RecoveringNode>,
    wait_reason: watch::Sender<String>, // What the next restart is waiting for, as text for the report.
    /// How each node's process exited. This map and the next two are the *evidence* that the fault took effect.
    exits: BTreeMap<String, String>,
    recovery_ms: BTreeMap<String, Value>, // For each node, how long it took until the cluster was healthy again.
    executables: BTreeMap<String, String>, // For each node, the executables that it runs after its restart.
}

impl Fault for RollingRestart {
    type Options = RestartSpec;
    type Act = RestartAct;
    type Nemesis = RollingRestart;

    // The *hints* in this text are writes that a node keeps for a replica that was down.
    const INFO: FaultInfo = FaultInfo {
        name: "restart",
        about: "Nodes are shut down cleanly and restarted one after the other, as in an \
            upgrade. The next one follows when the cluster is healthy: all members answer, \
            have caught up, are connected, and keep no hints. Nodes whose turn has not come \
            at the end are left out, which makes an upgrade unknown. A node gets the target's \
            `stop-signal`. If it exceeds `stop-timeout`, it is killed and the run is unknown. A panic \
            during the shutdown is a crash. With `at-once`, that many nodes restart together instead.",
        evidence: "the exit status of each process, and time until the cluster was healthy again",
        example: "restart: { at: 1s, lasting: 10s }",
        nodes_help: "Affects only these; default: all. The seed chooses the order.",
        // No other fault may kill or pause these nodes meanwhile.
        tags: &[FaultTag::ReservesNodes],
        // The random suites of `schism explore` pick from these presets: (label, relative frequency, options in YAML).
        explore_presets: &[("rolling restart", 1, "at: 500ms, lasting: 3s")],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &RestartSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let nodes = suite.nodes_or_all(&spec.nodes);
        Self::validate_act(&RestartAct { nodes, program: spec.program.clone() }, suite, path)
    }

    fn validate_act(act: &RestartAct, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if act.program.is_none() {
            return Ok(());
        }
        let target = suite.cluster.target();
        target.validate_upgrade(&act.nodes).map_err(|why| invalid_key(path, "program", why))?;
        if target.supports(Capability::Upgrade) {
            return Ok(());
        }
        Err(invalid_key(path, "program", missing_capability_message(suite, Capability::Upgrade)))
    }

    fn draw(spec: &RestartSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let act = |nodes| cx.for_whole_window(RestartAct { nodes, program: spec.program.clone() });
        if !spec.at_once.is_one() {
            let nodes = spec.common().choose_nodes(cx, rng);
            return nodes.into_iter().map(|node| act(vec![node])).collect();
        }
        let select_all = CommonOptions { at_once: AtOnce::All, ..spec.common() };
        let nodes = shuffled(&select_all.choose_nodes(cx, rng), rng);
        if nodes.is_empty() {
            return Vec::new();
        }
        // There is only one act, which lasts for all the time in which this fault may be active (its *window*).
        vec![act(nodes)]
    }

    fn describe_options(_: &RestartSpec) -> OptionsInfo {
        // With `nodes: leader`, this fault affects the leader and no other node.
        OptionsInfo { leader_is_sole_target: true, ..OptionsInfo::default() }
    }

    fn describe_act(act: &RestartAct) -> ActInfo {
        let suffix = act.program.as_ref().map_or_default(|program| format!(" with {program}"));
        let text = act.nodes.join(", ") + &suffix;
        ActInfo { program: act.program.clone(), ..ActInfo::new(act, text) }
    }

    fn nemesis(act: RestartAct) -> RollingRestart {
        let pending = act.nodes.into_iter().rev().collect();
        RollingRestart { pending, program: act.program, ..RollingRestart::default() }
    }
}

/// A restarted node, while the harness waits for the cluster to become healthy.
struct RecoveringNode {
    node: String,
    began_at: Instant,
    health_check: JoinHandle<()>,
}

impl Drop for RecoveringNode {
    fn drop(&mut self) {
        self.health_check.abort();
    }
}

impl RollingRestart {
    /// Begins to restart the next pending node, and skips nodes that are not running.
    async fn restart_next(&mut self, cx: &mut FaultContext<'_>) -> Result<()> {
        while let Some(node) = self.pending.pop() {
            let began_at = Instant::now();
            if cx.cluster.begin_restart(cx.fault, &node, self.program.clone()).await? {
                self.wait_reason.send_replace(format!("{node} is shutting down"));
                self.stopping = Some((node, began_at));
                return self.poll_shutdown(cx).await;
            }
            // The node is outside the cluster (a spare), or another fault has killed it.
            self.exits.insert(node, NOT_RUNNING.to_owned());
            cx.evidence.note_each("exit", &self.exits);
        }
        Ok(())
    }

    /// Records the shutdown in progress if it is over, and begins to wait for a healthy cluster.
    async fn poll_shutdown(&mut self, cx: &mut FaultContext<'_>) -> Result<()> {
        let Some((node, began_at)) = self.stopping.clone() else { return Ok(()) };
        let Some(shutdown) = cx.cluster.poll_restart(cx.fault, &node).await? else { return Ok(()) };
        self.stopping = None;
        self.exits.insert(node.clone(), shutdown.exit.to_string());
        cx.evidence.note_each("exit", &self.exits);
        // `NOT_COMPLETE` makes the verdict Unknown. `Cluster` itself reports a shutdown that was in time but unclean.
        match shutdown.killed_after {
            Some(timeout) => cx.evidence.note(FaultWindow::NOT_COMPLETE, format!(
                    "{node} did not shut down within {timeout:?} and was killed; set the target's `stop-signal`, or raise its `stop-timeout`"
                ),
            ),
            None => cx.evidence.set_effective(true),
        }
        let (name, probes, wait_reason) =
            (node.clone(), cx.cluster.probes(), self.wait_reason.clone());
        let health_check =
            spawn(async move { catch_up::await_healthy(&name, &probes, &wait_reason).await });
        self.recovering = Some(RecoveringNode { node, began_at, health_check });
        Ok(())
    }
}

#[async_trait]
impl Nemesis for RollingRestart {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.restart_next(&mut cx).await
    }

    async fn poll(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.poll_shutdown(&mut cx).await?;
        let Some(recovering) =
            self.recovering.take_if(|recovering| recovering.health_check.is_finished())
        else {
            return Ok(());
        };
        self.recovery_ms.insert(recovering.node.clone(), millis(recovering.began_at.elapsed()));
        cx.evidence.note_each("ms until the cluster was healthy", &self.recovery_ms);
        let executables = cx.cluster.node(&recovering.node)?.executables()?;
        self.executables.insert(recovering.node.clone(), executables.join(", "));
        cx.evidence.note_each("executables", &self.executables);
        self.restart_next(&mut cx).await
    }

    fn progress(&self) -> FaultProgress {
        let is_done = self.pending.is_empty() && self.stopping.is_none();
        if is_done { FaultProgress::Complete } else { FaultProgress::Applying }
    }

    /// Cancels the remaining restarts. A restart in progress still completes.
    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.pending.is_empty() {
            cx.evidence.note("not restarted", &self.pending);
            if self.program.is_some() {
                let pending = self.pending.iter().rev().join(", ");
                let why =
                    format!("it ended before {pending} had the new program; lengthen `lasting`");
                cx.evidence.note(FaultWindow::NOT_COMPLETE, why);
            }
            cx.evidence.note("because", &*self.wait_reason.borrow());
        }
        self.pending.clear();
        let stopping = self.stopping.iter().map(|(node, _)| node.clone());
        let nodes = stopping.chain(self.recovering.take().map(|it| it.node.clone())).collect_vec();
        Ok(if nodes.is_empty() { Healed::Done } else { Healed::Started(nodes) })
    }

    fn is_over(&self) -> bool {
        self.stopping.is_none()
    }

    async fn measure(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.poll_shutdown(&mut cx).await
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use plan::Plan;
    use plan::suite::smoke_suite_with;

    #[test]
    fn nodes_restart_together_with_at_once() {
        let fault = "restart: { at-once: majority, at: 1s, lasting: 5s }";
        let faults = Plan::resolve(smoke_suite_with("", &[fault]).expect("valid"), 1).faults;
        let nodes: BTreeSet<_> = faults.iter().flat_map(|it| it.act.reserved_nodes()).collect();
        assert_eq!((faults.len(), nodes.len()), (3, 3));
        assert!(faults.iter().all(|it| it.at == faults[0].at));
    }

    #[test]
    fn all_nodes_are_restarted_in_an_order_that_the_seed_chooses() {
        let suite = smoke_suite_with("", &["restart: { at: 1s, lasting: 5s }"]).expect("valid");
        let orders = (0..20).flat_map(|seed| Plan::resolve(suite.clone(), seed).faults);
        let orders: BTreeSet<String> = orders.map(|fault| fault.act.to_string()).collect();
        assert!(orders.len() > 10, "{orders:?}");
        assert!(orders.iter().all(|order| order.split(", ").count() == 5), "{orders:?}");
    }
}
