//! The facts about a kind of fault, about its options in a suite, and about one injection in a plan.

use sandbox::network::fabric::CLIENTS;

use super::selector::Selector;
use super::{Affected, CommonOptions};
use crate::configuration::Reconfiguration;
use crate::grudge::Grudge;
use crate::impairment::Impairment;
use crate::suite::{PathSegment, ValidationError};
use crate::targets::Capability;

/// The name, documentation and needs of a kind of fault. Its options are documented by the comments of their fields.
#[derive(Clone, Copy)]
pub struct FaultInfo {
    /// The name in suites, plans and reports.
    pub name: &'static str,
    /// The effect of the fault, and how it is healed.
    pub about: &'static str,
    /// The evidence that it took effect.
    pub evidence: &'static str,
    /// An example entry of a suite.
    pub example: &'static str,
    /// Which selections of nodes it accepts.
    pub selects: NodeSelection,
    /// The meaning of its key `nodes`, for the manual.
    pub nodes_help: &'static str,
    /// The capabilities that the target must have.
    pub requires: &'static [Capability],
    /// The facts that other code asks for.
    pub tags: &'static [FaultTag],
    /// The forms that `explore` draws.
    pub explore_presets: &'static [ExplorePreset],
}

impl FaultInfo {
    /// A fault of any nodes that works on every target, and that `explore` does not draw.
    pub const DEFAULT: FaultInfo = FaultInfo {
        name: "",
        about: "",
        evidence: "",
        example: "",
        selects: NodeSelection::Several,
        nodes_help: "The nodes to choose from; default: all.",
        requires: &[],
        tags: &[],
        explore_presets: &[],
    };
}

/// The facts that follow from a fault's options. All are false by default.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct OptionsInfo {
    /// Whether `nodes: leader` selects the leader alone. Otherwise the fault is drawn as for any node, and the leader
    /// takes the place of the node that it affects most. Further nodes then fill `at-once`, or the leader's side.
    pub leader_is_sole_target: bool,
    /// Whether a member may replace a spare node of the fault. `None`: if the suite selects no nodes.
    pub targets_random_nodes: Option<bool>,
    /// Whether the options turn a fault of the links between nodes into one of the links to clients.
    pub affects_client_links: bool,
    /// Whether some nodes keep working while others miss their writes.
    pub is_outage: bool,
    /// Whether no fault of another entry may overlap it.
    pub is_exclusive: bool,
    /// A capability without which the parser drops the entry.
    pub condition: Option<Capability>,
    /// The tags that it has besides those of its kind.
    pub tags: Vec<FaultTag>,
    /// How `explore` directs it at one node.
    pub targeting: Targeting,
}

/// How `explore` edits the options of a fault so that they target the first node of a list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Targeting {
    /// It becomes `nodes`, unless the fault affects several nodes at once.
    #[default]
    Node,
    /// A majority that includes it becomes `nodes`.
    Majority,
    /// It is on the smaller side of two `groups`.
    Halves,
    /// The fault stays random.
    Never,
}

/// The facts about one injection, so that no other code needs its type.
#[derive(Clone, Debug, Default)]
pub struct ActInfo {
    /// A few words for histories and reports.
    pub summary: String,
    /// The nodes that it names. For a membership change, these are the candidates in order.
    pub subjects: Vec<String>,
    /// All nodes that it affects.
    pub nodes: Vec<String>,
    /// The links that it affects.
    pub links: Option<Grudge>,
    /// What the network must be able to do to packets.
    pub impairment: Option<Impairment>,
    /// The change of quorums and weights that later faults and the checkers must know.
    pub reconfiguration: Option<Reconfiguration>,
    /// The build of the server that it starts, if it names one.
    pub program: Option<String>,
    /// Whether it needs a recording of the file operations.
    pub records_disk: bool,
    /// The tags that it has besides those of its kind.
    pub tags: Vec<FaultTag>,
}

impl ActInfo {
    /// Returns the facts about an act that only affects its nodes or links.
    pub fn new(act: &impl Affected, summary: String) -> ActInfo {
        let linked_nodes = |links: &Grudge| {
            links.nodes().into_iter().filter(|it| *it != CLIENTS).map(str::to_owned).collect()
        };
        ActInfo {
            summary,
            subjects: act.named().to_vec(),
            nodes: act.links().map_or_else(|| act.named().to_vec(), linked_nodes),
            links: act.links().cloned(),
            ..ActInfo::default()
        }
    }
}

/// Which selections a fault accepts. A restriction comes with its reason.
#[derive(Clone, Copy)]
pub enum NodeSelection {
    /// Any nodes, and any number at once.
    Several,
    /// Any nodes, but no `at-once`.
    One(&'static str),
    /// Several nodes in a way of its own, so no `at-once`.
    Together(&'static str),
    /// One node that is not a member.
    Spare,
    /// Neither `nodes` nor `at-once`.
    Nothing(&'static str),
}

impl NodeSelection {
    /// For faults that destroy a disk.
    pub const ONE_DISK: NodeSelection = NodeSelection::One(
        "affects one node at a time, because two lost disks may hold all copies of a write",
    );
    /// For membership changes.
    pub const ONE_MEMBER: NodeSelection = NodeSelection::One(Self::ONE_CHANGE);
    const ONE_CHANGE: &str =
        "affects one node at a time, because members carry out one change at a time";

    pub(crate) fn validate(
        self,
        spec: &CommonOptions,
        at: &[PathSegment],
    ) -> Result<(), ValidationError> {
        let selects_member = spec.nodes.iter().any(|it| Selector::parse(it).state().is_some());
        let (key, why) = match self {
            NodeSelection::Nothing(why) if !spec.nodes.is_empty() => ("nodes", why),
            NodeSelection::Nothing(why)
            | NodeSelection::One(why)
            | NodeSelection::Together(why)
                if !spec.at_once.is_one() =>
            {
                ("at-once", why)
            }
            NodeSelection::Spare if !spec.at_once.is_one() => ("at-once", Self::ONE_CHANGE),
            NodeSelection::Spare if selects_member => {
                ("nodes", "selects a member, but only a spare node can join")
            }
            _ => return Ok(()),
        };
        Err(ValidationError::at(&[at, &[key.into()]].concat(), why))
    }
}

/// A form of a fault that `explore` draws: its label, its relative frequency, and its keys in YAML.
pub type ExplorePreset = (&'static str, usize, &'static str);

/// A fact about a kind of fault. Other code asks for these, never for a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultTag {
    /// It controls its nodes' processes, so two such faults never share a node.
    ReservesNodes,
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

impl FaultTag {
    /// The tags that any fault gains if its links lead to clients.
    pub(super) const OF_CLIENT_LINKS: [FaultTag; 2] =
        [FaultTag::NeedsNamespaces, FaultTag::BlocksClients];
}
