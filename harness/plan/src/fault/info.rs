//! Metadata of faults, so that other code needs no fault's Rust type: [`FaultInfo`] for a kind of fault,
//! [`OptionsInfo`] for an entry in a suite, and [`ActInfo`] for an *act*, which is one planned injection.

use sandbox::network::fabric::CLIENTS;

use super::selector::are_fixed_selectors;
use super::{Affected, CommonOptions};
use crate::configuration::Reconfiguration;
use crate::grudge::Grudge;
use crate::impairment::Impairment;
use crate::suite::{PathSegment, ValidationError, ValidationResult};
use crate::targets::Capability;

/// The name, documentation and requirements of a kind of fault.
#[derive(Clone, Copy)]
pub struct FaultInfo {
    /// The name in suites, plans and reports.
    pub name: &'static str,
    /// The effect of the fault, and how it is healed.
    pub about: &'static str,
    /// What the run observes to confirm that the fault took effect.
    pub evidence: &'static str,
    /// An example entry of a suite.
    pub example: &'static str,
    /// Which values of the options `nodes` and `at-once` the fault accepts.
    pub node_selection: NodeSelection,
    /// The meaning of its key `nodes`, for the manual.
    pub nodes_help: &'static str,
    /// The capabilities that the target must have.
    pub requires: &'static [Capability],
    /// Properties that other code can test for, such as `SkewsClock`. Every fault of this kind has them.
    pub tags: &'static [FaultTag],
    /// The variants of this fault that `schism explore` uses in the random suites that it generates.
    pub explore_presets: &'static [ExplorePreset],
}

impl FaultInfo {
    /// Defaults: the fault accepts any nodes, works on every target, and is not used by `explore`.
    pub const DEFAULT: FaultInfo = FaultInfo {
        name: "",
        about: "",
        evidence: "",
        example: "",
        node_selection: NodeSelection::Several,
        nodes_help: "The nodes to choose from; default: all.",
        requires: &[],
        tags: &[],
        explore_presets: &[],
    };
}

/// The metadata that depends on a fault's options in a suite.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct OptionsInfo {
    /// Whether `nodes: leader` affects only the leader. If it affects other nodes too, as a partition may, the fault is
    /// planned for random nodes. At run time, the leader takes the place of the one with the most affected links.
    pub leader_is_sole_target: bool,
    /// Whether the fault picks random nodes. If a picked node has not joined the cluster yet, the run may pick another.
    /// `None` means that they are random unless an option such as `nodes` names them.
    pub targets_random_nodes: Option<bool>,
    /// Whether the fault affects the links between clients and nodes instead of those between nodes.
    pub affects_client_links: bool,
    /// Whether some nodes keep working while others miss their writes.
    pub is_outage: bool,
    /// Whether faults from other entries of the suite must not be active at the same time.
    pub is_exclusive: bool,
    /// The entry is skipped, without an error, if the target lacks this capability.
    pub skipped_without: Option<Capability>,
    /// The tags that this entry has in addition to [`FaultInfo::tags`].
    pub tags: Vec<FaultTag>,
    /// How `explore` aims this fault at a chosen node.
    pub targeting: Targeting,
}

/// How `explore` edits a fault's options so that it hits a chosen node, such as the one that an earlier fault hit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Targeting {
    /// The option `nodes` is set to that node, unless the fault affects several nodes at once.
    #[default]
    Node,
    /// The option `nodes` is set to a majority that includes that node.
    Majority,
    /// The option `groups` is set to two halves, with that node in the smaller one.
    Halves,
    /// The fault stays random.
    Never,
}

/// The metadata of one planned injection.
#[derive(Clone, Debug, Default)]
pub struct ActInfo {
    /// A few words for histories and reports.
    pub summary: String,
    /// The nodes that the act lists by name. For a membership change, the candidate nodes in order of preference.
    pub subjects: Vec<String>,
    /// All affected nodes: the subjects, or the endpoints of `links`.
    pub nodes: Vec<String>,
    /// The affected network links: for each receiving node, the senders whose packets are affected.
    pub links: Option<Grudge>,
    /// The delay, loss or other packet impairment that the network must support for this act.
    pub impairment: Option<Impairment>,
    /// The act's change to quorum sizes or node weights, which later faults and the checkers must take into account.
    pub reconfiguration: Option<Reconfiguration>,
    /// The server executable that the act starts, if it names one, as an upgrade does.
    pub program: Option<String>,
    /// Whether the act needs the nodes' file operations to be recorded.
    pub records_disk: bool,
    /// The tags that this act has in addition to [`FaultInfo::tags`].
    pub tags: Vec<FaultTag>,
}

impl ActInfo {
    /// Returns metadata with only the summary, nodes and links set.
    pub fn new(act: &impl Affected, summary: String) -> ActInfo {
        let linked_nodes = |links: &Grudge| {
            // `CLIENTS` names the clients' end of a link, which is not a node.
            links.nodes().into_iter().filter(|node| *node != CLIENTS).map(str::to_owned).collect()
        };
        ActInfo {
            summary,
            subjects: act.named_nodes().to_vec(),
            nodes: act.links().map_or_else(|| act.named_nodes().to_vec(), linked_nodes),
            links: act.links().cloned(),
            ..ActInfo::default()
        }
    }
}

/// Which values of `nodes` and `at-once` a fault accepts. Each string is the error message for other values.
#[derive(Clone, Copy)]
pub enum NodeSelection {
    /// Any nodes, and any number at once.
    Several,
    /// Any nodes, but no `at-once`.
    One(&'static str),
    /// The fault decides itself how many of the nodes it affects, so it rejects `at-once`.
    FaultDecides(&'static str),
    /// One spare node, which is a node that has not joined the cluster.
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
    pub const ONE_MEMBER: NodeSelection = NodeSelection::One(Self::ONE_CHANGE_MESSAGE);
    const ONE_CHANGE_MESSAGE: &str =
        "affects one node at a time, because members carry out one change at a time";

    pub(crate) fn validate(self, spec: &CommonOptions, path: &[PathSegment]) -> ValidationResult {
        let (key, why) = match self {
            NodeSelection::Nothing(why) if !spec.nodes.is_empty() => ("nodes", why),
            NodeSelection::Nothing(why)
            | NodeSelection::One(why)
            | NodeSelection::FaultDecides(why)
                if !spec.at_once.is_one() =>
            {
                ("at-once", why)
            }
            NodeSelection::Spare if !spec.at_once.is_one() => ("at-once", Self::ONE_CHANGE_MESSAGE),
            NodeSelection::Spare if !are_fixed_selectors(&spec.nodes) => {
                ("nodes", "selects a member, but only a spare node can join")
            }
            _ => return Ok(()),
        };
        Err(ValidationError::at(&[path, &[key.into()]].concat(), why))
    }
}

/// A variant of a fault for `explore`: its label, its relative frequency, and its options in YAML.
pub type ExplorePreset = (&'static str, usize, &'static str);

/// A property of a fault. Other code tests for tags, never for a fault's name.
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
    /// It changes which nodes hold which keys. Other faults depend on that, so it is planned first.
    ChangesPlacement,
    /// `explore` does not combine it with membership changes.
    AssumesFixedMembers,
    /// It does not work on remote hosts.
    NeedsOneMachine,
    /// It needs network namespaces, and does not work with userspace TCP relays.
    NeedsNamespaces,
    /// It drops or delays packets of clients.
    BlocksClients,
    /// It may continue after its planned end, until its action is over.
    RunsInBackground,
    /// It is a scenario, whose steps start other faults.
    IsScenario,
}

impl FaultTag {
    /// The tags that a fault gains if it affects links to clients.
    pub(super) const CLIENT_LINK_TAGS: [FaultTag; 2] =
        [FaultTag::NeedsNamespaces, FaultTag::BlocksClients];
}
