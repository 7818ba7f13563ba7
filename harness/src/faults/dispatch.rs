//! The methods of [`FaultSpec`] and [`Act`], which forward to the [`Fault`] of each variant.

use std::fmt;

use itertools::Itertools as _;
use serde::de::{self, DeserializeSeed, EnumAccess, Visitor};
use serde::{Deserializer, Serializer};
use serde_json::json;

use super::on_disk::OnDisk;
use super::prelude::*;
use super::registry::{self, Registered, dispatch};
use crate::plan::configuration::Reconfiguration;
use crate::plan::fault::BoundSpec;
use crate::plan::fault::Pace;
use crate::plan::fault::links;
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;
use crate::plan::scenario::{ScenarioAct, ScenarioStep};
use crate::plan::suite::known_nodes;
use crate::run::nemesis::fault::Execution;

/// The tags that any fault gains if its links lead to clients.
const CLIENT_LINK_TAGS: [Tag; 2] = [Tag::NeedsNamespaces, Tag::BlocksClients];

impl AnyFault for FaultSpec {
    fn has(&self, tag: Tag) -> bool {
        let steps = if let Self::Scenario(it) = self { it.steps() } else { &[] };
        has_tag(self.kind(), steps, tag)
            || CLIENT_LINK_TAGS.contains(&tag) && dispatch!(self, |spec| F::reaches_clients(spec))
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        if self.is_skipped(suite) {
            return Ok(());
        }
        check_support(self.kind(), suite, at)?;
        let at = &[at, &[self.kind().into()]].concat();
        dispatch!(self, |spec| F::SELECTS.validate(&spec.process(), at))?;
        let BoundSpec { spec, .. } = BoundSpec::new(self, suite, None, at)?;
        dispatch!(&spec, |spec| F::validate(spec, suite, at))?;
        self.pace().validate(suite, at)
    }
}

impl AnyFault for Act {
    fn has(&self, tag: Tag) -> bool {
        let steps = if let Self::Scenario(it) = self { &it.steps[..] } else { &[] };
        has_tag(self.kind(), steps, tag)
            || matches!(self, Self::Scenario(it) if it.is_prepared_for(tag))
            || CLIENT_LINK_TAGS.contains(&tag) && self.links().is_some_and(links::reach_clients)
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        check_support(self.kind(), suite, at)?;
        let at = &[at, &[self.kind().into()]].concat();
        // Nodes are not listed in a fixed order, so the error points at the fault.
        known_nodes(suite, &self.nodes(), at).map_err(|mistake| mistake.up_to(at))?;
        dispatch!(self, |act| F::validate_act(act, suite, at))
    }
}

fn has_tag(kind: &str, steps: &[ScenarioStep], tag: Tag) -> bool {
    steps.iter().any(|step| step.has(tag))
        || registry::named(kind).is_some_and(|it| it.tags.contains(&tag))
}

impl FaultSpec {
    pub(crate) fn is_outage(&self) -> bool {
        dispatch!(self, |spec| F::is_outage(spec))
    }

    pub(crate) fn set_pace(&mut self, pace: Pace) {
        dispatch!(self, |spec| spec.set_pace(pace));
    }

    /// Returns this fault for the first of `nodes`. Faults of all nodes or of random links stay as they are.
    pub(crate) fn aimed(&self, nodes: impl FnOnce() -> Vec<String>) -> FaultSpec {
        let mut entry = json!(self);
        let keys = &mut entry[self.kind()];
        dispatch!(self, |spec| F::aim(spec, keys, nodes));
        crate::plan::through_yaml::parse_entry(&entry).expect("every fault has the key `nodes`")
    }
}

impl FaultOptions for FaultSpec {
    fn common(&self) -> ProcessSpec {
        dispatch!(self, |spec| spec.process())
    }

    fn selectors(&mut self) -> Vec<(&'static str, &mut Vec<String>)> {
        dispatch!(self, |spec| F::selectors(spec))
    }

    fn draws_around_leader(&self) -> bool {
        !self.changes_members() && dispatch!(self, |spec| F::draws_around_leader(spec))
    }

    fn pace(&self) -> Pace {
        dispatch!(self, |spec| spec.pace())
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        dispatch!(self, |spec| F::draw(spec, scene, rng))
    }

    fn affects_any(&self) -> bool {
        !self.changes_members() && dispatch!(self, |spec| F::affects_any(spec))
    }

    fn is_exclusive(&self) -> bool {
        matches!(self, Self::Scenario(it) if it.exclusive)
    }

    fn is_skipped(&self, suite: &Suite) -> bool {
        matches!(self, Self::Scenario(it) if it.if_leader)
            && !suite.cluster.supports(Capability::Leader)
    }
}

impl Act {
    /// Returns the nodes that this fault affects, in order.
    pub fn nodes(&self) -> Vec<String> {
        let nodes = dispatch!(self, |act| F::nodes(act));
        let are_candidates = self.changes_members() && self.holds().is_empty();
        if are_candidates { nodes.into_iter().sorted().dedup().collect() } else { nodes }
    }
}

impl Executable for Act {
    fn into_execution(self) -> Execution {
        let is_on_disk = self.has(Tag::InterceptsDisk) || self.has(Tag::LosesDisk);
        let nodes = self.holds().to_vec();
        match dispatch!(self, |act| F::action(act).into_execution()) {
            Execution::Action(action) if is_on_disk => OnDisk { action, nodes }.into_execution(),
            other => other,
        }
    }
}

impl FaultAct for Act {
    fn subjects(&self) -> &[String] {
        dispatch!(self, |act| act.named())
    }

    fn resize(is_join: bool, candidates: Vec<String>) -> Act {
        if is_join { Act::Join(candidates) } else { Act::Leave(candidates) }
    }

    fn holds(&self) -> &[String] {
        dispatch!(self, |act| if F::TAGS.contains(&Tag::HoldsNodes) { act.named() } else { &[] })
    }

    fn records_disk(&self) -> bool {
        dispatch!(self, |act| F::records_disk(act))
    }

    fn program(&self) -> Option<&str> {
        dispatch!(self, |act| F::program(act))
    }

    fn scenario(&self) -> Option<&ScenarioAct> {
        if let Self::Scenario(act) = self { Some(act) } else { None }
    }

    fn scenario_mut(&mut self) -> Option<&mut ScenarioAct> {
        if let Self::Scenario(act) = self { Some(act) } else { None }
    }

    fn links(&self) -> Option<&Grudge> {
        dispatch!(self, |act| Affected::links(act))
    }

    fn impairment(&self) -> Option<&Impairment> {
        dispatch!(self, |act| F::impairment(act))
    }

    fn reconfiguration(&self) -> Option<&Reconfiguration> {
        dispatch!(self, |act| F::reconfiguration(act))
    }

    fn chosen(&self, now: &Membership) -> Result<Act, String> {
        let mut chosen = self.clone();
        dispatch!(&mut chosen, |act| *act = F::choose(act, now)?);
        Ok(chosen)
    }

    fn swapped(&self, one: &str, other: &str) -> Act {
        let swap = links::swap(one, other);
        let mut swapped = self.clone();
        dispatch!(&mut swapped, |act| act.rename(&swap));
        swapped
    }
}

/// Shows the affected nodes and options briefly, such as `n1 n2 | n3 n4 n5` for a partition.
impl fmt::Display for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&dispatch!(self, |act| F::describe(act)))
    }
}

/// Refuses the fault `name` if the target lacks a capability for it, or if it cannot run on hosts.
fn check_support(name: &str, suite: &Suite, at: &[Step]) -> Result<(), ValidationError> {
    if !suite.cluster.hosts.is_empty() && has_tag(name, &[], Tag::NeedsOneMachine) {
        let mistake = ValidationError::at(at, format!("`{name}` needs all nodes on this machine"));
        return Err(mistake.help("leave out this fault, or `cluster.hosts`"));
    }
    let missing =
        |fault: &Registered| fault.requires.iter().copied().find(|it| !suite.cluster.supports(*it));
    let Some(capability) = registry::named(name).and_then(missing) else { return Ok(()) };
    let supported = registry::all().filter(|it| missing(it).is_none()).map(|it| it.name).join(", ");
    Err(ValidationError::at(at, format!("`{name}` {}", lacks(suite, capability)))
        .help(format!("this target supports: {supported}")))
}

/// Serializes both enums like derived enums, with the registered names as variants.
macro_rules! serde_by_name {
    ($($name:ident),*) => {$(
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let (name, kind) = (stringify!($name), self.kind());
                let index = registry::all().take_while(|fault| fault.name != kind).count() as u32;
                dispatch!(self, |keys| serializer.serialize_newtype_variant(name, index, kind, keys))
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<$name, D::Error> {
                struct Variant;
                impl<'de> Visitor<'de> for Variant {
                    type Value = $name;

                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str("a fault")
                    }

                    fn visit_enum<A: EnumAccess<'de>>(self, entry: A) -> Result<$name, A::Error> {
                        let (name, keys) = entry.variant_seed(FaultName)?;
                        $name::parse(name, keys)
                    }
                }
                deserializer.deserialize_enum(stringify!($name), &[], Variant)
            }
        }
    )*};
}
serde_by_name!(FaultSpec, Act);

/// Looks a name up inside the visitor, so that the error for an unknown one has its line.
struct FaultName;

impl<'de> DeserializeSeed<'de> for FaultName {
    type Value = &'static str;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl Visitor<'_> for FaultName {
    type Value = &'static str;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a fault")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Self::Value, E> {
        registry::named(name).map(|fault| fault.name).ok_or_else(|| {
            let known = registry::all().map(|it| it.name).join("`, `");
            E::custom(format!("unknown variant `{name}`, expected one of `{known}`"))
        })
    }
}
