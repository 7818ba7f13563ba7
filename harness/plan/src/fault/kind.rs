//! A kind of fault without its types, as the registry holds it, and its spelling in suites and plans.

use std::any::{Any, TypeId};
use std::fmt;

use itertools::Itertools as _;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::{self, DeserializeSeed, EnumAccess, VariantAccess, Visitor};
use serde::{Deserializer, Serializer};

use super::{Act, Fault, FaultInfo, FaultSpec, FaultTag, NodeSelection};
use crate::registry;
use crate::suite::{PathSegment, Suite, ValidationError, missing_capability_message};

/// Parses the keys of a fault.
type Parse<T> = fn(&mut dyn erased_serde::Deserializer<'_>) -> Result<T, erased_serde::Error>;

/// An entry of the registry.
pub struct FaultKind {
    /// The facts about it.
    pub info: FaultInfo,
    /// Returns the nemesis of an act. Its type belongs to the layer of runs, which the planner does not know.
    pub nemesis: fn(&Act) -> Box<dyn Any>,
    pub(crate) type_id: TypeId,
    /// Returns the JSON schema of its options.
    pub schema: fn(&mut SchemaGenerator) -> Schema,
    pub(super) parse_options: Parse<FaultSpec>,
    pub(super) parse_act: Parse<Act>,
}

impl FaultKind {
    /// Returns the entry of `F`.
    pub const fn new<F: Fault>(nemesis: fn(&Act) -> Box<dyn Any>) -> FaultKind {
        FaultKind {
            info: F::INFO,
            nemesis,
            type_id: TypeId::of::<F>(),
            schema: F::Options::json_schema,
            parse_options: |keys| erased_serde::deserialize(keys).map(FaultSpec::new::<F>),
            parse_act: |keys| erased_serde::deserialize(keys).map(Act::new::<F>),
        }
    }

    /// Whether it affects only one of its `nodes`, unless it has `at-once`.
    pub fn chooses_one_node(&self) -> bool {
        !matches!(self.info.selects, NodeSelection::Together(_))
    }

    /// Whether suites can give it the key `key`.
    pub fn has_option(&self, key: &str) -> bool {
        let schema = (self.schema)(&mut SchemaGenerator::default());
        schema.get("properties").is_some_and(|it| it.get(key).is_some())
    }
}

impl FaultInfo {
    /// Refuses the fault if the target lacks a capability for it, or if it cannot run on hosts.
    pub(super) fn check_support(
        &self,
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<(), ValidationError> {
        let name = self.name;
        if !suite.cluster.hosts.is_empty() && self.tags.contains(&FaultTag::NeedsOneMachine) {
            let mistake =
                ValidationError::at(at, format!("`{name}` needs all nodes on this machine"));
            return Err(mistake.help("leave out this fault, or `cluster.hosts`"));
        }
        let missing = |fault: &FaultInfo| {
            fault.requires.iter().copied().find(|it| !suite.cluster.supports(*it))
        };
        let Some(capability) = missing(self) else { return Ok(()) };
        let supported = registry::faults()
            .filter(|it| missing(&it.info).is_none())
            .map(|it| it.info.name)
            .join(", ");
        Err(ValidationError::at(
            at,
            format!("`{name}` {}", missing_capability_message(suite, capability)),
        )
        .help(format!("this target supports: {supported}")))
    }
}

/// Writes a fault as the variant `name` of an enum.
pub(super) fn serialize<S: Serializer>(
    name: &'static str,
    keys: &dyn erased_serde::Serialize,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_newtype_variant("Fault", 0, name, keys)
}

/// Reads a fault as a variant of an enum, with the parser that `select` takes from its kind.
pub(super) fn deserialize<'de, D: Deserializer<'de>, T>(
    deserializer: D,
    select: fn(&FaultKind) -> Parse<T>,
) -> Result<T, D::Error> {
    deserializer.deserialize_enum("Fault", &[], Variant(select))
}

struct Variant<T>(fn(&FaultKind) -> Parse<T>);

impl<'de, T> Visitor<'de> for Variant<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a fault")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, entry: A) -> Result<T, A::Error> {
        let (kind, keys) = entry.variant_seed(FaultName)?;
        keys.newtype_variant_seed(Keys(self.0(kind)))
    }
}

struct Keys<T>(Parse<T>);

impl<'de, T> DeserializeSeed<'de> for Keys<T> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        self.0(&mut <dyn erased_serde::Deserializer<'_>>::erase(deserializer))
            .map_err(de::Error::custom)
    }
}

/// Looks a name up inside the visitor, so that the error for an unknown one has its line.
struct FaultName;

impl<'de> DeserializeSeed<'de> for FaultName {
    type Value = &'static FaultKind;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl Visitor<'_> for FaultName {
    type Value = &'static FaultKind;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a fault")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Self::Value, E> {
        registry::fault(name).ok_or_else(|| {
            let known = registry::faults().map(|it| it.info.name).join("`, `");
            E::custom(format!("unknown variant `{name}`, expected one of `{known}`"))
        })
    }
}
