//! The trait that every built-in fault implements.

use rand::rngs::ChaCha8Rng;
use sandbox::network::fabric::CLIENTS;
use schemars::JsonSchema;
use serde_json::{Value, json};

use crate::plan::configuration::Reconfiguration;
use crate::plan::fault::selector::Selector;
use crate::plan::fault::{CommonOptions, Membership, ProcessSpec, Scene, Tag, TimedAct};
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;
use crate::plan::suite::{Step, Suite, ValidationError};
use crate::plan::targets::Capability;
use crate::run::nemesis::fault::Executable;

/// A kind of fault. In validation, `at` is the path of its keys in the file.
pub(super) trait Fault {
    /// The keys in a suite, declared with `fault_options!`.
    type Options: CommonOptions + JsonSchema + Clone;
    /// One injection as data in the plan, with every random choice made.
    type Act: Affected + Clone;

    const MANUAL: Manual;
    const SELECTS: Selects = Selects::Several;
    /// What `nodes` means, for the manual.
    const NODES: &str = "The nodes to choose from; default: all.";
    const REQUIRES: &[Capability] = &[];
    const TAGS: &[Tag];
    const OFFERS: &[Offer] = &[];

    /// Checks the fault's own keys. The caller checks the schedule, the selectors and the capabilities.
    fn validate(_: &Self::Options, _: &Suite, _at: &[Step]) -> Result<(), ValidationError> {
        Ok(())
    }

    /// Returns each list of selectors with its key. They are replaced by names of nodes before `validate` and `draw`.
    fn selectors(spec: &mut Self::Options) -> Vec<(&'static str, &mut Vec<String>)> {
        vec![("nodes", spec.nodes_mut())]
    }

    /// See `FaultOptions::draws_around_leader`.
    fn draws_around_leader(_: &Self::Options) -> bool {
        true
    }

    /// Whether these options turn a fault of the links between nodes into one of the links to clients.
    fn reaches_clients(_: &Self::Options) -> bool {
        false
    }

    /// Draws the acts for one window of time. Returns none if all eligible nodes are taken.
    fn draw(spec: &Self::Options, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct>;

    /// Returns the state that injects `act`, heals it, and collects its evidence.
    fn action(act: Self::Act) -> impl Executable;

    /// Checks an act in a plan that was read from a file. The caller checks that its nodes exist.
    fn validate_act(_: &Self::Act, _: &Suite, _at: &[Step]) -> Result<(), ValidationError> {
        Ok(())
    }

    /// Describes an act in a few words, for histories and reports.
    fn describe(act: &Self::Act) -> String {
        act.named().join(" ")
    }

    /// Returns all nodes that an act affects.
    fn nodes(act: &Self::Act) -> Vec<String> {
        let of_links = |links: &Grudge| {
            links.nodes().into_iter().filter(|it| *it != CLIENTS).map(str::to_owned).collect()
        };
        act.links().map_or_else(|| act.named().to_vec(), of_links)
    }

    /// Whether the suite lets the seed choose the nodes, so that a member may replace a spare one.
    fn affects_any(spec: &Self::Options) -> bool {
        Self::selectors(&mut spec.clone())
            .iter()
            .all(|(key, words)| *key == "peers" || words.is_empty())
    }

    /// Narrows a membership change to its first candidate that is possible `now`, or says why none is.
    /// The nemesis calls this before [`action`](Fault::action).
    fn choose(act: &Self::Act, _now: &Membership) -> Result<Self::Act, String> {
        Ok(act.clone())
    }

    /// Whether it needs a recording of the file operations.
    fn records_disk(_: &Self::Act) -> bool {
        false
    }

    /// Returns the build of the server that the act starts, if it names one.
    fn program(_: &Self::Act) -> Option<&str> {
        None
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

/// The name and documentation of a fault. Its options are documented by the comments of their fields.
#[derive(Clone, Copy)]
pub(crate) struct Manual {
    pub(crate) kind: &'static str,
    pub(crate) what: &'static str,
    pub(crate) evidence: &'static str,
    pub(crate) example: &'static str,
}

/// Which selections a fault accepts. A restriction comes with its reason.
#[derive(Clone, Copy)]
pub(super) enum Selects {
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

impl Selects {
    pub(super) const ONE_DISK: Selects = Selects::One(
        "affects one node at a time, because two lost disks may hold all copies of a write",
    );
    pub(super) const ONE_MEMBER: Selects = Selects::One(Self::ONE_CHANGE);
    const ONE_CHANGE: &str =
        "affects one node at a time, because members carry out one change at a time";

    pub(super) fn validate(self, spec: &ProcessSpec, at: &[Step]) -> Result<(), ValidationError> {
        let selects_member = spec.nodes.iter().any(|it| Selector::parse(it).state().is_some());
        let (key, why) = match self {
            Selects::Nothing(why) if !spec.nodes.is_empty() => ("nodes", why),
            Selects::Nothing(why) | Selects::One(why) | Selects::Together(why)
                if !spec.at_once.is_one() =>
            {
                ("at-once", why)
            }
            Selects::Spare if !spec.at_once.is_one() => ("at-once", Self::ONE_CHANGE),
            Selects::Spare if selects_member => {
                ("nodes", "selects a member, but only a spare node can join")
            }
            _ => return Ok(()),
        };
        Err(ValidationError::at(&[at, &[key.into()]].concat(), why))
    }
}

/// A form of a fault that `explore` draws: its label, its relative frequency, and its keys in YAML.
pub(super) type Offer = (&'static str, usize, &'static str);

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
        let was_sorted = self.is_sorted();
        *self = self.iter().map(|node| new_name(node)).collect();
        if was_sorted {
            self.sort_unstable();
        }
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
