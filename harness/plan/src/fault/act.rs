//! An *act* is one fault injection in a plan, such as "kill n2". [`Act`] wraps the typed data of any kind of fault.

use std::any::Any;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use itertools::Itertools as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{ActInfo, Affected, Fault, FaultInfo, FaultTag, MembershipSnapshot, kind, links};
use crate::scenario::{Scenario, ScenarioAct};
use crate::suite::{PathSegment, Suite, ValidationResult, require_known_nodes};

/// One fault injection. It dereferences to [`ActInfo`], which has its `tags` (flags for its effects), its `subjects`
/// (the nodes that it names), the network `links` that it affects, and its `nodes` (the subjects or the links' ends).
#[derive(Clone)]
pub struct Act {
    info: Arc<ActInfo>,
    data: Arc<dyn ErasedAct>, // The `Fault::Act` of its kind of fault, behind a trait object that hides the type.
}

impl Act {
    /// Returns an act of the kind `F`.
    pub fn new<F: Fault>(data: F::Act) -> Act {
        let mut info = F::describe_act(&data);
        info.tags.extend(F::INFO.tags);
        if info.links.as_ref().is_some_and(links::includes_clients) {
            info.tags.extend(FaultTag::CLIENT_LINK_TAGS); // It then blocks clients, and needs network namespaces.
        }
        if info.tags.contains(&FaultTag::ChangesMembers)
            && !info.tags.contains(&FaultTag::ReservesNodes)
        {
            // The nodes of this membership change are only candidates. `subjects` keeps their order of preference.
            info.nodes = info.nodes.into_iter().sorted().dedup().collect();
        }
        Act { info: Arc::new(info), data: Arc::new(TypedAct::<F>(data)) }
    }

    /// Returns the data, if this is an act of the kind `F`.
    pub fn data<F: Fault>(&self) -> Option<&F::Act> {
        (&*self.data as &dyn Any).downcast_ref::<TypedAct<F>>().map(|typed| &typed.0)
    }

    /// Applies `edit` to the data, and recomputes the [`ActInfo`]. *Panics* unless this is an act of the kind `F`.
    pub fn edit<F: Fault>(&mut self, edit: impl FnOnce(&mut F::Act)) {
        let Some(mut data) = self.data::<F>().cloned() else {
            panic!("expected a `{}`, not a `{}`", F::INFO.name, self.kind())
        };
        edit(&mut data);
        *self = Act::new::<F>(data);
    }

    /// Returns the name of the fault's kind, such as `kill`, as used in suites, histories and reports.
    pub fn kind(&self) -> &'static str {
        self.data.info().name
    }

    /// Whether it has `tag`. A scenario also has the tags of its steps.
    pub fn has_tag(&self, tag: FaultTag) -> bool {
        self.tags.contains(&tag)
    }

    /// Whether this act is a membership change, such as adding or removing a node.
    pub fn changes_members(&self) -> bool {
        self.has_tag(FaultTag::ChangesMembers)
    }

    /// Validates an act that was read from a plan file. `path` is its YAML path, for errors.
    pub fn validate(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        self.data.info().check_support(suite, path)?;
        let path = &[path, &[self.kind().into()]].concat();
        // An index into `self.nodes` would not match the list in the file, so the error points at the whole fault.
        require_known_nodes(suite, &self.nodes, path).map_err(|error| error.truncated_to(path))?;
        self.data.validate(suite, path)
    }

    /// Returns the nodes that this act reserves, as a kill does. No other fault may control their processes meanwhile.
    pub fn reserved_nodes(&self) -> &[String] {
        if self.has_tag(FaultTag::ReservesNodes) { &self.subjects } else { &[] }
    }

    /// Returns the data, if this is a scenario: a scripted sequence of other faults.
    pub fn scenario(&self) -> Option<&ScenarioAct> {
        self.data::<Scenario>()
    }

    /// A planned membership change lists several candidate nodes. Returns a copy with only the first candidate that is
    /// eligible in the current `membership`. If none is, the error says why.
    pub fn narrow_to_eligible(&self, membership: &MembershipSnapshot) -> Result<Act, String> {
        self.data.narrow_to_eligible(membership)
    }

    /// Returns this act with two nodes in each other's place.
    #[must_use]
    pub fn with_nodes_swapped(&self, first: &str, second: &str) -> Act {
        self.data.rename(&links::swap(first, second))
    }

    /// Returns the groups of nodes that this act separates. `None` unless it cuts exactly the links between groups.
    pub fn sides(&self) -> Option<Vec<Vec<&str>>> {
        self.links.as_ref().filter(|_| self.has_tag(FaultTag::CutsLinks))?.sides()
    }

    /// Returns the node whose data this fault erases, and which must then fetch it again from the other replicas.
    pub fn wiped_node(&self) -> Option<&str> {
        let node = self.reserved_nodes().first()?;
        self.has_tag(FaultTag::LosesDisk).then_some(node.as_str())
    }

    /// Whether nodes must transfer keys to each other after this fault. The next such fault waits for that transfer,
    /// because two at once could destroy every copy of a key.
    pub fn moves_keys(&self) -> bool {
        self.has_tag(FaultTag::LosesDisk)
            || self.has_tag(FaultTag::ChangesPlacement)
            || self.changes_members()
    }

    /// Whether its nodes must run on a file layer that the harness controls, for example to simulate a power loss.
    pub fn intercepts_disk(&self) -> bool {
        self.has_tag(FaultTag::InterceptsDisk)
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

struct TypedAct<F: Fault>(F::Act);

/// The object-safe interface of [`TypedAct`], which forwards to the [`Fault`] implementation.
trait ErasedAct: Any + Send + Sync {
    fn info(&self) -> FaultInfo;
    fn data(&self) -> &dyn erased_serde::Serialize;
    fn debug(&self) -> &dyn fmt::Debug;
    fn equals(&self, other: &Act) -> bool;
    fn validate(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult;
    fn narrow_to_eligible(&self, membership: &MembershipSnapshot) -> Result<Act, String>;
    fn rename(&self, new_name: &dyn Fn(&str) -> String) -> Act;
}

impl<F: Fault> ErasedAct for TypedAct<F> {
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

    fn validate(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        F::validate_act(&self.0, suite, path)
    }

    fn narrow_to_eligible(&self, membership: &MembershipSnapshot) -> Result<Act, String> {
        F::narrow_to_eligible(&self.0, membership).map(Act::new::<F>)
    }

    fn rename(&self, new_name: &dyn Fn(&str) -> String) -> Act {
        let mut data = self.0.clone();
        data.rename_nodes(new_name);
        Act::new::<F>(data)
    }
}
