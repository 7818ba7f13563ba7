//! The methods of [`FaultSpec`] and [`Act`], which forward to the [`Fault`] of each variant.

use std::fmt;

use itertools::Itertools as _;
use serde::de::{self, DeserializeSeed, EnumAccess, Visitor};
use serde::{Deserializer, Serializer};
use serde_json::json;

use super::on_disk::OnDisk;
use super::prelude::*;
use super::registry::{self, Registered, dispatch, lacks};
use crate::plan::aliases;
use crate::plan::configuration::Reconfiguration;
use crate::plan::fault::Pace;
use crate::plan::fault::leader::LEADER;
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;
use crate::plan::suite::known_nodes;

impl FaultSpec {
    pub(crate) fn pace(&self) -> Pace {
        dispatch!(self, |spec| spec.pace())
    }

    /// Checks the entry whose path in the suite is `at`.
    pub(crate) fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        check_capabilities(self.kind(), suite, at)?;
        let at = &[at, &[self.kind().into()]].concat();
        dispatch!(&self.with_roles_expanded(suite, at)?, |spec| F::validate(spec, suite, at))?;
        self.pace().validate(suite, at)
    }

    pub(crate) fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        dispatch!(self, |spec| F::draw(spec, scene, rng))
    }

    /// Whether the entry has `nodes: leader`.
    pub(crate) fn follows_leader(&self) -> bool {
        json!(self)[self.kind()]["nodes"] == json!([LEADER])
    }

    pub(crate) fn affects_any(&self) -> bool {
        !self.changes_members() && dispatch!(self, |spec| F::affects_any(spec))
    }

    pub(crate) fn is_outage(&self) -> bool {
        dispatch!(self, |spec| F::is_outage(spec))
    }

    /// Returns this fault for the first of `nodes`. Faults of all nodes or of random links stay as they are.
    pub(crate) fn aimed(&self, nodes: impl FnOnce() -> Vec<String>) -> FaultSpec {
        let mut entry = json!(self);
        let keys = &mut entry[self.kind()];
        dispatch!(self, |spec| F::aim(spec, keys, nodes));
        serde_json::from_value(entry).expect("a fault without the key `nodes` overrides `aim`")
    }
}

impl Act {
    /// Returns the nodes that this fault affects, in order.
    pub fn nodes(&self) -> Vec<String> {
        let nodes = dispatch!(self, |act| F::nodes(act));
        let are_candidates = self.changes_members() && self.holds().is_empty();
        if are_candidates { nodes.into_iter().sorted().dedup().collect() } else { nodes }
    }

    /// Checks the act whose path in the plan is `at`.
    pub(crate) fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        check_capabilities(self.kind(), suite, at)?;
        let at = &[at, &[self.kind().into()]].concat();
        // Nodes are not listed in a fixed order, so the error points at the fault.
        known_nodes(suite, &self.nodes(), at).map_err(|mistake| mistake.up_to(at))?;
        dispatch!(self, |act| F::validate_act(act, suite, at))
    }

    pub(crate) fn action(&self) -> Box<dyn FaultAction> {
        let action: Box<dyn FaultAction> = dispatch!(self.clone(), |act| Box::new(F::action(act)));
        if self.has(Tag::InterceptsDisk) || self.has(Tag::LosesDisk) {
            return Box::new(OnDisk { action, nodes: self.holds().to_vec() });
        }
        action
    }

    /// Returns the nodes whose processes no other fault may control at the same time.
    pub(crate) fn holds(&self) -> &[String] {
        dispatch!(self, |act| if F::TAGS.contains(&Tag::HoldsNodes) { act.named() } else { &[] })
    }

    pub(crate) fn links(&self) -> Option<&Grudge> {
        dispatch!(self, |act| Affected::links(act))
    }

    /// Returns the groups of nodes if this is a partition with a clean split.
    pub(crate) fn sides(&self) -> Option<Vec<Vec<&str>>> {
        self.links().filter(|_| self.has(Tag::CutsLinks))?.sides()
    }

    pub(crate) fn impairment(&self) -> Option<&Impairment> {
        dispatch!(self, |act| F::impairment(act))
    }

    pub(crate) fn reconfiguration(&self) -> Option<&Reconfiguration> {
        dispatch!(self, |act| F::reconfiguration(act))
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

    /// Returns this fault with its first candidate that is possible `now`, or why there is none.
    pub(crate) fn chosen(&self, now: &Membership) -> Result<Act, String> {
        let mut chosen = self.clone();
        dispatch!(&mut chosen, |act| *act = F::choose(act, now)?);
        Ok(chosen)
    }

    /// Returns this fault with two nodes in each other's place. A membership change stays as it is.
    pub(crate) fn swapped(&self, one: &str, other: &str) -> Act {
        let swap = |node: &str| match node {
            _ if node == one => other.to_owned(),
            _ if node == other => one.to_owned(),
            _ => node.to_owned(),
        };
        let mut swapped = self.clone();
        if !self.changes_members() {
            dispatch!(&mut swapped, |act| act.rename(&swap));
        }
        swapped
    }
}

/// Shows the affected nodes and options briefly, such as `n1 n2 | n3 n4 n5` for a partition.
impl fmt::Display for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&dispatch!(self, |act| F::describe(act)))
    }
}

/// Refuses the fault `name` if the target lacks a capability for it.
fn check_capabilities(name: &str, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
    let missing =
        |fault: &Registered| fault.requires.iter().copied().find(|it| !suite.cluster.supports(*it));
    let Some(capability) = registry::named(name).and_then(missing) else { return Ok(()) };
    let supported = registry::all()
        .filter(|it| missing(it).is_none())
        .map(|it| aliases::FAULTS.documented(it.name))
        .join(", ");
    let name = aliases::FAULTS.documented(name);
    Err(Mistake::at(at, format!("`{name}` {}", lacks(suite, capability)))
        .help(format!("this target supports: {supported}")))
}

/// Implements what both enums share. They are serialized like derived enums, with the registered names as variants.
macro_rules! tags_and_serde {
    ($($name:ident),*) => {$(
        impl $name {
            /// A scenario also has the tags of its steps.
            pub(crate) fn has(&self, tag: Tag) -> bool {
                if let $name::Scenario(it) = self && it.steps().iter().any(|step| step.has(tag)) {
                    return true;
                }
                registry::named(self.kind()).is_some_and(|fault| fault.tags.contains(&tag))
            }

            pub(crate) fn changes_members(&self) -> bool {
                self.has(Tag::ChangesMembers)
            }
        }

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
tags_and_serde!(FaultSpec, Act);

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
            let known = registry::all().map(|it| aliases::FAULTS.documented(it.name)).join("`, `");
            E::custom(format!("unknown variant `{name}`, expected one of `{known}`"))
        })
    }
}
