//! Defines `FaultKind`, the entry for one kind of fault in the global registry, and (de)serializes faults in the form
//! `NAME: { options }`. A `FaultSpec` is a fault as a suite requests it; an `Act` is one planned injection of it.

use std::any::{Any, TypeId};
use std::fmt;

use itertools::Itertools as _;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::de::{self, DeserializeSeed, EnumAccess, VariantAccess, Visitor};
use serde::{Deserializer, Serializer};

use super::{Act, Fault, FaultInfo, FaultSpec, FaultTag, NodeSelection};
use crate::registry;
use crate::suite::{
    PathSegment, Suite, ValidationError, ValidationResult, missing_capability_message,
};

/// Parses the map that follows a fault's name.
type Parse<T> = fn(&mut dyn erased_serde::Deserializer<'_>) -> Result<T, erased_serde::Error>;

/// A kind of fault, with function pointers in place of its associated types.
pub struct FaultKind {
    /// The fault's name, documentation and requirements.
    pub info: FaultInfo,
    /// Creates the *nemesis*, the object that injects and heals an act. The result is boxed as `Any`, because the trait
    /// `Nemesis` is defined in the crate `run`, which depends on this one.
    pub nemesis: fn(&Act) -> Box<dyn Any>,
    pub(crate) type_id: TypeId,
    /// Returns the JSON schema of its options.
    pub schema: fn(&mut SchemaGenerator) -> Schema,
    pub(super) parse_options: Parse<FaultSpec>,
    pub(super) parse_act: Parse<Act>,
}

impl FaultKind {
    /// Returns the registry entry of the fault `F`.
    pub const fn new<F: Fault>(nemesis: fn(&Act) -> Box<dyn Any>) -> FaultKind {
        FaultKind {
            info: F::INFO,
            nemesis,
            type_id: TypeId::of::<F>(),
            schema: F::Options::json_schema,
            parse_options: |map| erased_serde::deserialize(map).map(FaultSpec::new::<F>),
            parse_act: |map| erased_serde::deserialize(map).map(Act::new::<F>),
        }
    }

    /// Whether each injection by default picks a single node from the candidates in the fault's option `nodes`.
    pub fn chooses_one_node(&self) -> bool {
        !matches!(self.info.node_selection, NodeSelection::FaultDecides(_))
    }

    /// Whether the fault has an option called `key`.
    pub fn has_option(&self, key: &str) -> bool {
        let schema = (self.schema)(&mut SchemaGenerator::default());
        schema.get("properties").is_some_and(|keys| keys.get(key).is_some())
    }
}

impl FaultInfo {
    /// Rejects the fault if the target lacks a required capability, or if it cannot run on the suite's remote hosts.
    pub(super) fn check_support(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let name = self.name;
        if !suite.cluster.hosts.is_empty() && self.tags.contains(&FaultTag::NeedsOneMachine) {
            let error =
                ValidationError::at(path, format!("`{name}` needs all nodes on this machine"));
            return Err(error.help("leave out this fault, or `cluster.hosts`"));
        }
        let missing_capability = |fault: &FaultInfo| {
            fault.requires.iter().copied().find(|needed| !suite.cluster.supports(*needed))
        };
        let Some(capability) = missing_capability(self) else { return Ok(()) };
        let kinds = registry::faults().filter(|kind| missing_capability(&kind.info).is_none());
        let supported = kinds.map(|kind| kind.info.name).join(", ");
        let message = format!("`{name}` {}", missing_capability_message(suite, capability));
        Err(ValidationError::at(path, message).help(format!("this target supports: {supported}")))
    }
}

pub(super) fn serialize<S: Serializer>(
    name: &'static str,
    keys: &dyn erased_serde::Serialize,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_newtype_variant("Fault", /* variant index */ 0, name, keys)
}

/// Reads a fault as an enum variant. `select` picks the parser from its kind: `parse_options` or `parse_act`.
pub(super) fn deserialize<'de, D: Deserializer<'de>, T>(
    deserializer: D,
    select: fn(&FaultKind) -> Parse<T>,
) -> Result<T, D::Error> {
    deserializer.deserialize_enum("Fault", /* variants */ &[], FaultVisitor(select))
}

struct FaultVisitor<T>(fn(&FaultKind) -> Parse<T>);

impl<'de, T> Visitor<'de> for FaultVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a fault")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, entry: A) -> Result<T, A::Error> {
        let (kind, keys) = entry.variant_seed(FaultName)?;
        keys.newtype_variant_seed(OptionsSeed(self.0(kind)))
    }
}

struct OptionsSeed<T>(Parse<T>);

impl<'de, T> DeserializeSeed<'de> for OptionsSeed<T> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        self.0(&mut <dyn erased_serde::Deserializer<'_>>::erase(deserializer))
            .map_err(de::Error::custom)
    }
}

/// Looks a fault's name up inside the visitor, so that the error for an unknown name has a line number.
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
        registry::find_fault(name).ok_or_else(|| {
            let known = registry::faults().map(|kind| kind.info.name).join("`, `");
            E::custom(format!("unknown variant `{name}`, expected one of `{known}`"))
        })
    }
}
