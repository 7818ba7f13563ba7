//! The trait that every built-in fault implements.

use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Value, json};

use super::catalogue::Entry;
use crate::plan::configuration::Reconfiguration;
use crate::plan::fault::{Membership, Scene, TimedAct};
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;
use crate::plan::suite::{Mistake, Step, Suite};
use crate::plan::targets::Capability;
use crate::run::fault::FaultAction;

/// A kind of fault. In validation, `at` is the path of its keys in the file.
pub(super) trait Fault {
    /// The keys in a suite, declared with `timed!`.
    type Options: Serialize + JsonSchema;
    /// One injection as data in the plan, with every random choice made.
    type Act: Affected + Clone;

    /// Name and documentation.
    const ENTRY: Entry;
    const REQUIRES: &[Capability] = &[];
    const TAGS: &[Tag];
    const OFFERS: &[Offer] = &[];

    /// Checks the fault's own keys. The caller checks the schedule and the capabilities.
    fn validate(spec: &Self::Options, suite: &Suite, at: &[Step]) -> Result<(), Mistake>;

    /// Draws the acts for one window of time. Returns none if all eligible nodes are taken.
    fn draw(spec: &Self::Options, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct>;

    /// Returns the state that injects `act`, heals it, and collects its evidence.
    fn action(act: Self::Act) -> impl FaultAction;

    /// Checks an act in a plan that was read from a file. The caller checks that its nodes exist.
    fn validate_act(_: &Self::Act, _: &Suite, _at: &[Step]) -> Result<(), Mistake> {
        Ok(())
    }

    /// Describes an act in a few words, for histories and reports.
    fn describe(act: &Self::Act) -> String {
        act.named().join(" ")
    }

    /// Returns all nodes that an act affects.
    fn nodes(act: &Self::Act) -> Vec<String> {
        let of_links = |links: &Grudge| links.nodes().into_iter().map(str::to_owned).collect();
        act.links().map_or_else(|| act.named().to_vec(), of_links)
    }

    /// Whether the suite lets the seed choose the nodes, so that a member may replace a spare one.
    fn affects_any(spec: &Self::Options) -> bool {
        json!(spec).get("nodes").is_none()
    }

    /// Narrows a membership change to its first candidate that is possible `now`, or says why none is.
    /// The nemesis calls this before [`action`](Fault::action).
    fn choose(act: &Self::Act, _now: &Membership) -> Result<Self::Act, String> {
        Ok(act.clone())
    }

    /// Returns what the network must be able to do to packets.
    fn impairment(_: &Self::Act) -> Option<&Impairment> {
        None
    }

    /// Returns the change of quorums and weights that later faults and the checkers must know.
    fn reconfiguration(_: &Self::Act) -> Option<&Reconfiguration> {
        None
    }

    /// For `explore`: whether some nodes keep working while others miss their writes.
    fn is_outage(_: &Self::Options) -> bool {
        false
    }

    /// For `explore`: edits the serialized options so that they target the first of `nodes`.
    fn aim(_: &Self::Options, keys: &mut Value, nodes: impl FnOnce() -> Vec<String>) {
        if keys.get("at-once").is_none() {
            keys["nodes"] = json!(nodes()[..1]);
        }
    }
}

/// A form of a fault that `explore` draws: its label, its relative frequency, and its keys in YAML.
pub(super) type Offer = (&'static str, usize, &'static str);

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
    /// It drops packets of clients, which relays cannot do.
    BlocksClients,
    /// It may continue after its planned end, until its action is over.
    RunsInBackground,
}

/// The nodes or links that an act affects.
pub(super) trait Affected {
    fn named(&self) -> &[String] {
        &[]
    }
    fn links(&self) -> Option<&Grudge> {
        None
    }
    fn rename(&mut self, new_name: &dyn Fn(&str) -> String);
}

impl Affected for String {
    fn named(&self) -> &[String] {
        std::slice::from_ref(self)
    }
    fn rename(&mut self, new_name: &dyn Fn(&str) -> String) {
        *self = new_name(self);
    }
}

impl Affected for Vec<String> {
    fn named(&self) -> &[String] {
        self
    }
    fn rename(&mut self, new_name: &dyn Fn(&str) -> String) {
        *self = self.iter().map(|node| new_name(node)).collect();
        self.sort_unstable();
    }
}

impl Affected for Grudge {
    fn links(&self) -> Option<&Grudge> {
        Some(self)
    }
    fn rename(&mut self, new_name: &dyn Fn(&str) -> String) {
        *self = self.renamed(new_name);
    }
}

/// Implements [`Affected`] for an act through one of its fields.
macro_rules! affects {
    ($act:ident.$field:ident) => {
        impl Affected for $act {
            fn named(&self) -> &[String] {
                self.$field.named()
            }
            fn links(&self) -> Option<&$crate::plan::grudge::Grudge> {
                Affected::links(&self.$field)
            }
            fn rename(&mut self, new_name: &dyn Fn(&str) -> String) {
                self.$field.rename(new_name);
            }
        }
    };
}
pub(super) use affects;

/// Returns the error message for a fault or key that needs a capability which the target lacks.
pub(crate) fn lacks(suite: &Suite, capability: Capability) -> String {
    let (needed, target) = (capability.description(), suite.cluster.target_name());
    format!("needs a target with {needed}, which {target} does not have")
}
