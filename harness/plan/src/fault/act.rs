//! One injection in a plan, of any kind.

use std::any::Any;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use itertools::Itertools as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{ActInfo, Affected, Fault, FaultInfo, FaultTag, MembershipSnapshot, kind, links};
use crate::scenario::{Scenario, ScenarioAct};
use crate::suite::{PathSegment, Suite, ValidationError, known_nodes};

/// The effect of a planned fault on the cluster. It dereferences to its facts.
#[derive(Clone)]
pub struct Act {
    info: Arc<ActInfo>,
    data: Arc<dyn ErasedAct>,
}

impl Act {
    /// Returns an act of the kind `F`.
    pub fn new<F: Fault>(data: F::Act) -> Act {
        let mut info = F::describe_act(&data);
        info.tags.extend(F::INFO.tags);
        if info.links.as_ref().is_some_and(links::includes_clients) {
            info.tags.extend(FaultTag::OF_CLIENT_LINKS);
        }
        if info.tags.contains(&FaultTag::ChangesMembers)
            && !info.tags.contains(&FaultTag::ReservesNodes)
        {
            // They are candidates, in a random order.
            info.nodes = info.nodes.into_iter().sorted().dedup().collect();
        }
        Act { info: Arc::new(info), data: Arc::new(ActOf::<F>(data)) }
    }

    /// Returns the data, if this is an act of the kind `F`.
    pub fn data<F: Fault>(&self) -> Option<&F::Act> {
        (&*self.data as &dyn Any).downcast_ref::<ActOf<F>>().map(|it| &it.0)
    }

    /// Changes the data. *Panics* unless this is an act of the kind `F`.
    pub fn edit<F: Fault>(&mut self, edit: impl FnOnce(&mut F::Act)) {
        let Some(mut data) = self.data::<F>().cloned() else {
            panic!("expected a `{}`, not a `{}`", F::INFO.name, self.kind())
        };
        edit(&mut data);
        *self = Act::new::<F>(data);
    }

    /// Returns the name used in suites, histories and reports.
    pub fn kind(&self) -> &'static str {
        self.data.info().name
    }

    /// Whether it has `tag`. A scenario also has the tags of its steps.
    pub fn has(&self, tag: FaultTag) -> bool {
        self.tags.contains(&tag)
    }

    /// Whether it has [`FaultTag::ChangesMembers`].
    pub fn changes_members(&self) -> bool {
        self.has(FaultTag::ChangesMembers)
    }

    /// Checks the act whose path in its file is `at`.
    pub fn validate(&self, suite: &Suite, at: &[PathSegment]) -> Result<(), ValidationError> {
        self.data.info().check_support(suite, at)?;
        let at = &[at, &[self.kind().into()]].concat();
        // Nodes are not listed in a fixed order, so the error points at the fault.
        known_nodes(suite, &self.nodes, at).map_err(|mistake| mistake.up_to(at))?;
        self.data.validate(suite, at)
    }

    /// Returns the nodes whose processes no other fault may control at the same time.
    pub fn reserved_nodes(&self) -> &[String] {
        if self.has(FaultTag::ReservesNodes) { &self.subjects } else { &[] }
    }

    /// Returns the data, if this is a scenario.
    pub fn scenario(&self) -> Option<&ScenarioAct> {
        self.data::<Scenario>()
    }

    /// Returns this act with its first candidate that is possible `now`, or why there is none.
    pub fn chosen(&self, now: &MembershipSnapshot) -> Result<Act, String> {
        self.data.choose(now)
    }

    /// Returns this act with two nodes in each other's place.
    #[must_use]
    pub fn swapped(&self, one: &str, other: &str) -> Act {
        self.data.rename(&links::swap(one, other))
    }

    /// Returns the groups of nodes if this is a partition with a clean split.
    pub fn sides(&self) -> Option<Vec<Vec<&str>>> {
        self.links.as_ref().filter(|_| self.has(FaultTag::CutsLinks))?.sides()
    }

    /// Returns the node that has lost its disk when this fault is over, and must catch up.
    pub fn wiped_node(&self) -> Option<&str> {
        self.reserved_nodes().first().filter(|_| self.has(FaultTag::LosesDisk)).map(String::as_str)
    }

    /// Returns whether nodes must fetch keys from each other after this fault. No other such fault
    /// begins before they have, because together they could destroy every copy of a key.
    pub fn moves_keys(&self) -> bool {
        self.has(FaultTag::LosesDisk)
            || self.has(FaultTag::ChangesPlacement)
            || self.changes_members()
    }

    /// Whether it has [`FaultTag::InterceptsDisk`].
    pub fn intercepts_disk(&self) -> bool {
        self.has(FaultTag::InterceptsDisk)
    }
}

impl Deref for Act {
    type Target = ActInfo;

    fn deref(&self) -> &ActInfo {
        &self.info
    }
}

impl PartialEq for Act {
    fn eq(&self, other: &Act) -> bool {
        self.data.equals(other)
    }
}

/// Shows the affected nodes and options briefly, such as `n1 n2 | n3 n4 n5` for a partition.
impl fmt::Display for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)
    }
}

impl fmt::Debug for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple(self.kind()).field(self.data.debug()).finish()
    }
}

impl Serialize for Act {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        kind::serialize(self.kind(), self.data.data(), serializer)
    }
}

impl<'de> Deserialize<'de> for Act {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Act, D::Error> {
        kind::deserialize(deserializer, |kind| kind.parse_act)
    }
}

struct ActOf<F: Fault>(F::Act);

/// [`ActOf`] as a trait object.
trait ErasedAct: Any + Send + Sync {
    fn info(&self) -> FaultInfo;
    fn data(&self) -> &dyn erased_serde::Serialize;
    fn debug(&self) -> &dyn fmt::Debug;
    fn equals(&self, other: &Act) -> bool;
    fn validate(&self, suite: &Suite, at: &[PathSegment]) -> Result<(), ValidationError>;
    fn choose(&self, now: &MembershipSnapshot) -> Result<Act, String>;
    fn rename(&self, new_name: &dyn Fn(&str) -> String) -> Act;
}

impl<F: Fault> ErasedAct for ActOf<F> {
    fn info(&self) -> FaultInfo {
        F::INFO
    }

    fn data(&self) -> &dyn erased_serde::Serialize {
        &self.0
    }

    fn debug(&self) -> &dyn fmt::Debug {
        &self.0
    }

    fn equals(&self, other: &Act) -> bool {
        other.data::<F>() == Some(&self.0)
    }

    fn validate(&self, suite: &Suite, at: &[PathSegment]) -> Result<(), ValidationError> {
        F::validate_act(&self.0, suite, at)
    }

    fn choose(&self, now: &MembershipSnapshot) -> Result<Act, String> {
        F::choose(&self.0, now).map(Act::new::<F>)
    }

    fn rename(&self, new_name: &dyn Fn(&str) -> String) -> Act {
        let mut data = self.0.clone();
        data.rename(new_name);
        Act::new::<F>(data)
    }
}
