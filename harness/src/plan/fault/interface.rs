//! What the planner and the runner know of any fault. The registry of faults implements these traits.

use rand::rngs::ChaCha8Rng;

use super::{Act, Membership, Pace, ProcessSpec, ScenarioAct, Scene, TimedAct};
use crate::plan::configuration::Reconfiguration;
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;
use crate::plan::suite::{Step, Suite, ValidationError};

/// A fault in a suite or in a plan.
pub(crate) trait AnyFault {
    /// A scenario also has the tags of its steps.
    fn has(&self, tag: Tag) -> bool;

    /// Checks the fault whose path in its file is `at`.
    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), ValidationError>;

    fn changes_members(&self) -> bool {
        self.has(Tag::ChangesMembers)
    }
}

/// An entry of a suite's faults.
pub(crate) trait FaultOptions: AnyFault {
    fn pace(&self) -> Pace;

    /// Returns the keys that every fault has.
    fn common(&self) -> ProcessSpec;

    /// Returns each list of selectors with its key, `nodes` first.
    fn selectors(&mut self) -> Vec<(&'static str, &mut Vec<String>)>;

    /// Whether `nodes: leader` draws the fault as for any node, and puts the leader in place of the node that it
    /// affects most. Further nodes then fill `at-once`, or the leader's side of a partition.
    fn draws_around_leader(&self) -> bool;

    /// Draws the acts for one window of time. *Requires* that the selectors are names of nodes.
    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct>;

    /// Whether the seed chooses the nodes, so that a member may replace a spare one.
    fn affects_any(&self) -> bool;

    /// Whether no fault of another entry may overlap it.
    fn is_exclusive(&self) -> bool;

    /// Whether it has a condition that the target does not meet, so that the parser drops it.
    fn is_skipped(&self, suite: &Suite) -> bool;
}

/// One injection in a plan.
pub(crate) trait FaultAct: AnyFault {
    /// Returns the nodes that it names. For a membership change, these are the candidates in order.
    fn subjects(&self) -> &[String];

    /// Returns the nodes whose processes no other fault may control at the same time.
    fn holds(&self) -> &[String];

    /// Whether it needs a recording of the file operations.
    fn records_disk(&self) -> bool;

    /// Returns the build of the server that it starts, if it names one.
    fn program(&self) -> Option<&str>;

    fn scenario(&self) -> Option<&ScenarioAct>;

    fn scenario_mut(&mut self) -> Option<&mut ScenarioAct>;

    fn links(&self) -> Option<&Grudge>;

    fn impairment(&self) -> Option<&Impairment>;

    fn reconfiguration(&self) -> Option<&Reconfiguration>;

    /// Returns this act with its first candidate that is possible `now`, or why there is none.
    fn chosen(&self, now: &Membership) -> Result<Act, String>;

    /// Returns this act with two nodes in each other's place.
    fn swapped(&self, one: &str, other: &str) -> Act;

    /// Returns the act by which the first possible one of `candidates` joins or leaves.
    fn resize(is_join: bool, candidates: Vec<String>) -> Act;
}

impl Act {
    /// Returns the groups of nodes if this is a partition with a clean split.
    pub(crate) fn sides(&self) -> Option<Vec<Vec<&str>>> {
        self.links().filter(|_| self.has(Tag::CutsLinks))?.sides()
    }

    /// Returns the node that has lost its disk when this fault is over, and must catch up.
    pub(crate) fn costs_disk(&self) -> Option<&str> {
        self.holds().first().filter(|_| self.has(Tag::LosesDisk)).map(String::as_str)
    }

    /// Returns whether nodes must fetch keys from each other after this fault. No other such fault
    /// begins before they have, because together they could destroy every copy of a key.
    pub(crate) fn moves_keys(&self) -> bool {
        self.has(Tag::LosesDisk) || self.has(Tag::ChangesPlacement) || self.changes_members()
    }

    pub(crate) fn orders_disk(&self) -> bool {
        self.has(Tag::InterceptsDisk)
    }
}

/// A fact about a kind of fault. Other code asks for these, never for a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tag {
    /// It controls its nodes' processes, so two such faults never share a node.
    HoldsNodes,
    /// In a scenario, it may share a node with other faults that have this tag.
    SharesNodes,
    /// It needs a packet filter.
    CutsLinks,
    /// Requests between nodes time out instead of being refused.
    CausesTimeouts,
    /// Nodes must start with a clock that the harness controls.
    SkewsClock,
    /// Nodes must start on a file layer that the harness controls.
    InterceptsDisk,
    /// Its node loses durable data, and must catch up before another one does.
    LosesDisk,
    /// It alters files that the node has finished writing.
    CorruptsFiles,
    /// Its node keeps a corrupted file, and may exit at any later time.
    KeepsCorruption,
    /// Its node cannot know that it has lost data until it reaches all other nodes.
    RestoresOldData,
    /// It changes the members of the running cluster, or their weights.
    ChangesMembers,
    /// It leaves one member fewer, so the cluster must have more members than replicas.
    ShrinksCluster,
    /// It moves keys in a way that the plan knows, so it is drawn before other faults.
    ChangesPlacement,
    /// `explore` does not combine it with membership changes.
    AssumesFixedMembers,
    /// It does not work on remote hosts.
    NeedsOneMachine,
    /// It does not work with relays.
    NeedsNamespaces,
    /// It drops or delays packets of clients.
    BlocksClients,
    /// It may continue after its planned end, until its action is over.
    RunsInBackground,
    /// It starts other faults.
    HasSteps,
}
