//! The `file-corruption` fault: corrupts a data file permanently. The `corruption` fault, in contrast, is temporary.
//!
//! A node may exit when it notices the corruption, at once or much later. That is correct, and the harness restarts it
//! with an empty directory. So a suite may corrupt only a minority of nodes, and may not destroy other disks. A cluster
//! of one node has no other copy of its data, so that node gets its intact files back instead.

use std::slice::from_ref;

use plan::fault::ResolvedSpec;
use plan::scenario::{Scenario, ScenarioStep};
use sandbox::disk::CorruptionMode;

use super::prelude::*;

fault_options! {
    /// Parameters of file corruption that a node keeps.
    pub struct FileCorruptionSpec {
        /// A pattern with `*`, `**` and `?` that matches the end of a path in the data directory, such as
        /// `wal/*.log`, or all of it after a leading `/`; default: any file.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        files: String,
        /// How the file is corrupted. With old-copy, the node runs on, and when the fault ends the file is reset to its
        /// contents at the fault's start; default: bit-flip.
        #[serde(default)]
        mode: CorruptionMode,
    }
}

/// One planned injection (an *act*): the corruption of a file on one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct FileCorruptionAct {
    pub(crate) node: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) files: String,
    #[serde(default)]
    pub(crate) mode: CorruptionMode,
}

impl_affected!(FileCorruptionAct.node);

impl FileCorruptionSpec {
    /// Returns the options that select the node to corrupt: one of `nodes`, or by default the suite's first node.
    fn victim_options(&self, suite: &Suite) -> CommonOptions {
        let first = suite.node_names()[..1].to_vec();
        let nodes = if self.nodes.is_empty() { first } else { self.nodes.clone() };
        CommonOptions::new(self.timing(), nodes, AtOnce::One)
    }
}

/// The state of one active `file-corruption` fault.
pub struct FileCorruption {
    act: FileCorruptionAct,
    /// Whether the first step has succeeded. That step kills the node. In the mode `old-copy`, it copies the files.
    has_begun: bool,
    /// Whether the node was restarted on a corrupted file, and has not yet recovered from that restart.
    is_recovering: bool,
}

impl Fault for FileCorruption {
    type Options = FileCorruptionSpec;
    type Act = FileCorruptionAct;
    type Nemesis = FileCorruption;

    const INFO: FaultInfo = FaultInfo {
        name: "file-corruption",
        about: "A node is killed, and restarted with one corrupted file, which it keeps. If it exits \
            at any later time, that is not a crash, and it gets an empty directory. A single node \
            gets its intact files back, unless it has served a request since. The suite may \
            not have other faults that lose disks or change members.",
        evidence: "the changed file and offset, and whether the node exited on it",
        example: "file-corruption: { nodes: [n2], files: \"*.wal\", every: 4s, lasting: 500ms }",
        node_selection: NodeSelection::ONE_DISK, // Only one node at a time may lose its disk.
        nodes_help: "Targets one of these, which in a cluster must be a minority of the replicas and of each role; default: n1.",
        tags: &[
            FaultTag::ReservesNodes, // No other fault may kill or pause the node meanwhile.
            FaultTag::LosesDisk,
            FaultTag::RestoresOldData, // The node cannot tell by itself that it has lost data.
            FaultTag::KeepsCorruption,
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(_: &FileCorruptionSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let invalid = |message: &str| Err(ValidationError::at(path, message));
        // The leader is unknown until run time. So for each fault on the leader, we collect the nodes that could lead.
        let (mut corrupted, mut leader_candidates) = (Vec::new(), Vec::new());
        for fault in expand_scenarios(suite, path)? {
            if let Ok(ResolvedSpec { spec, follows_leader, role, .. }) =
                ResolvedSpec::new(fault, suite, /* rng */ None, path)
                && let Some(corruption) = spec.options::<Self>()
            {
                if !follows_leader {
                    corrupted.extend(corruption.victim_options(suite).nodes);
                } else if corruption.every.is_none() {
                    // The fault occurs once. With a `role` (a node group, as in `leader:shard1`), only its nodes lead.
                    let candidates = role.map(|_| corruption.nodes.clone());
                    leader_candidates.push(candidates.unwrap_or_else(|| suite.node_names()));
                } else {
                    return invalid(
                        "could corrupt a majority as the leader changes; use `at`, or name the nodes",
                    );
                }
            } else if fault.has_tag(FaultTag::LosesDisk)
                || fault.has_tag(FaultTag::ChangesPlacement)
                || fault.changes_members()
            {
                let name = fault.kind();
                return invalid(&format!(
                    "cannot be combined with `{name}`: together they could destroy every copy of a write"
                ));
            }
        }
        if suite.cluster.nodes == 1 && suite.must_recover {
            let why =
                "on a single node excludes `must-recover`, because it may refuse corrupted data";
            return invalid(why);
        }
        let groups = if suite.cluster.nodes > 1 { replica_groups(suite) } else { Vec::new() };
        for (nodes, replicas) in groups {
            let may_be_in_group =
                |names: &&Vec<String>| nodes.iter().any(|node| names.contains(node));
            let count = nodes.iter().filter(|node| corrupted.contains(node)).count()
                + leader_candidates.iter().filter(may_be_in_group).count();
            if count * 2 >= replicas {
                return invalid(&format!(
                    "the suite corrupts {count} of {replicas} replicas, which is not a minority"
                ));
            }
        }
        Ok(())
    }

    fn draw(
        spec: &FileCorruptionSpec,
        cx: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> TimedActs<Self> {
        let act = |node| FileCorruptionAct { node, files: spec.files.clone(), mode: spec.mode };
        let victims = spec.victim_options(cx.suite).choose_nodes(cx, rng);
        victims.into_iter().map(|node| cx.for_whole_window(act(node))).collect()
    }

    fn describe_options(_: &FileCorruptionSpec) -> OptionsInfo {
        OptionsInfo {
            leader_is_sole_target: true,
            targets_random_nodes: Some(false),
            ..OptionsInfo::default()
        }
    }

    fn nemesis(act: FileCorruptionAct) -> FileCorruption {
        FileCorruption { act, has_begun: false, is_recovering: false }
    }
}

/// Returns the suite's faults, with each scenario replaced by the faults that it starts.
fn expand_scenarios<'s>(
    suite: &'s Suite,
    path: &[PathSegment],
) -> ValidationResult<Vec<&'s FaultSpec>> {
    let mut faults = Vec::new();
    for fault in &suite.faults {
        let Some(scenario) = fault.options::<Scenario>() else {
            faults.push(fault);
            continue;
        };
        for step in scenario.steps().iter().filter_map(ScenarioStep::fault) {
            if step.spec.has_tag(FaultTag::KeepsCorruption) && !step.has_fixed_nodes() {
                let message =
                    "must name its nodes as a step, because other choices could corrupt a majority";
                return Err(ValidationError::at(path, message));
            }
            faults.push(&*step.spec);
        }
    }
    Ok(faults)
}

/// Returns each group of nodes that replicate data (each role, or else all members), with its replication factor.
fn replica_groups(suite: &Suite) -> Vec<(Vec<String>, usize)> {
    let (roles, target, members) = (suite.roles(), suite.cluster.target(), suite.member_names());
    if !roles.is_empty() {
        return roles.iter().map(|role| (role.nodes.clone(), role.nodes.len())).collect();
    }
    let known =
        suite.workloads.iter().map(|entry| target.replica_count(suite, entry.workload.keyspace()));
    let replicas = known.filter(|count| *count > 0).fold(members.len(), usize::min);
    vec![(members, replicas)]
}

#[async_trait]
impl Nemesis for FileCorruption {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        if self.act.mode != CorruptionMode::OldCopy {
            self.has_begun = kill_node(&mut cx, &self.act.node).await?;
        } else if cx.cluster.pause(&self.act.node).await?.is_some() {
            let copied = cx.cluster.disk(&self.act.node)?.save_copy();
            cx.cluster.resume(&self.act.node).await?;
            cx.evidence.note("files copied", copied?.files);
            self.has_begun = true;
        }
        Ok(())
    }

    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        if !self.has_begun
            || self.act.mode == CorruptionMode::OldCopy
                && !kill_node(&mut cx, &self.act.node).await?
        {
            return Ok(Healed::Done);
        }
        let FileCorruptionAct { node, files, mode } = &self.act;
        if cx.cluster.tested_nodes().count() == 1 {
            cx.cluster.disk(node)?.save_backup()?;
        }
        let change = cx.cluster.disk(node)?.corrupt(cx.fault, files.clone(), *mode, true)?;
        self.is_recovering = change.is_some();
        cx.evidence.set_effective(change.is_some());
        let change = change.as_deref().unwrap_or("nothing: no matching file could be changed");
        cx.evidence.note("corrupted", change);
        Healed::restart(from_ref(&self.act.node), cx.cluster).await
    }

    fn is_over(&self) -> bool {
        !self.is_recovering
    }

    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if std::mem::take(&mut self.is_recovering)
            && !cx.evidence.notes().contains_key(Evidence::ON_CORRUPTED_DISK)
        {
            cx.evidence.note(Evidence::ON_CORRUPTED_DISK, "it kept running");
        }
        Ok(())
    }
}
