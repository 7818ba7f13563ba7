//! The properties that a workload can be checked against.
//!
//! They are a view of the table behind [`checker::Property`], which `schism check -p` takes.

use std::time::Duration;

use checker::model::ModelName;
use checker::{Activity, Budget, CheckSettings, Checker, Conflicts, Liveness, Property};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::DeserializeSeed as _;
use serde::{Deserialize, Deserializer, Serialize};

use crate::WorkloadInfo;
use crate::name_parser::{NameParser, unknown_name};

/// How long after the last fault clients may go without an answer. Partitioned nodes exchange
/// messages again well within a second of healing.
const PROGRESS_WITHIN: Duration = Duration::from_secs(1);

macro_rules! key_properties {
    ([$($(#[$_attribute:meta])* $name:ident: $_definition:expr, $_checker:expr;)*] $_others:tt) => {
        /// A property that applies to workloads on single keys.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
        #[serde(into = "Property")]
        pub enum KeyProperty {
            $(#[doc = concat!("See [`checker::Property::", stringify!($name), "`].")] $name,)*
        }

        const ALL: &[KeyProperty] = &[$(KeyProperty::$name),*];

        impl From<KeyProperty> for Property {
            fn from(property: KeyProperty) -> Property {
                match property {
                    $(KeyProperty::$name => Property::$name,)*
                }
            }
        }
    };
}

checker::property_table!(key_properties);

impl<'de> Deserialize<'de> for KeyProperty {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<KeyProperty, D::Error> {
        NameParser(&mut |name| parse(name, ALL)).deserialize(deserializer)
    }
}

impl JsonSchema for KeyProperty {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "KeyProperty".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        schema(ALL)
    }
}

/// Returns the properties that `workload` accepts: those that the table lists for it, and its `defaults`. So a new
/// workload needs no entry in the table.
pub(crate) fn accepted_by(workload: &str, defaults: &[KeyProperty]) -> Vec<KeyProperty> {
    let is_accepted =
        |it: &KeyProperty| Property::from(*it).applies_to(workload) || defaults.contains(it);
    ALL.iter().copied().filter(is_accepted).collect()
}

fn names<T: Copy + Into<Property>>(properties: &[T]) -> impl Iterator<Item = &'static str> {
    let aliases = properties.iter().flat_map(|&it| match it.into() {
        Property::Isolation(level) => level.aliases().to_vec(),
        other => Vec::from_iter(other.alias()),
    });
    properties.iter().map(|&it| it.into().name()).chain(aliases)
}

pub(crate) fn parse<T: Copy + Into<Property>>(name: &str, properties: &[T]) -> Result<T, String> {
    let found = properties.iter().find(|&&it| names(&[it]).any(|it| it == name));
    found.copied().ok_or_else(|| unknown_name(name, names(properties)))
}

pub(crate) fn schema<T: Copy + Into<Property>>(properties: &[T]) -> Schema {
    json_schema!({ "enum": names(properties).collect::<std::collections::BTreeSet<_>>() })
}

/// Returns the checker of `property` in a run. Only the deadline of `liveness` differs from that for
/// a history of unknown origin.
pub(crate) fn checker(
    property: impl Into<Property>,
    keyspace: &str,
    replicas: usize,
    terms: &CheckSettings,
) -> Box<dyn Checker> {
    match property.into() {
        Property::Liveness => Box::new(Liveness::new(keyspace, PROGRESS_WITHIN)),
        other => other.checker_of(keyspace.into(), replicas, terms),
    }
}

/// The kind of data that the keys of a workload hold. The checker of a property can depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Datatype {
    /// One value.
    Register,
    /// Every value that no other has replaced.
    Siblings,
    /// A set.
    Set,
    /// A database, whose own keys are read and written by transactions.
    Transactional,
    /// Data that only the workload and the client know.
    Custom,
    /// A sum of amounts.
    Counter,
    /// A generator of ids.
    UniqueIds,
    /// A queue.
    Queue,
    /// A lock with a lease.
    Lock,
    /// An append-only log with offsets.
    Log,
    /// A value whose changes have revisions, and can be watched.
    Watch,
}

impl Datatype {
    /// Returns the words that follow the names of its operations in messages.
    pub(crate) fn phrase(self) -> &'static str {
        match self {
            Datatype::Register => "on registers",
            Datatype::Siblings => "on multi-value registers",
            Datatype::Set => "on sets",
            Datatype::Transactional => "as transactions over several keys",
            Datatype::Custom => "as custom operations",
            Datatype::Counter => "on counters",
            Datatype::UniqueIds => "for unique ids",
            Datatype::Queue => "on queues",
            Datatype::Lock => "on locks",
            Datatype::Log => "on logs",
            Datatype::Watch => "with revisions",
        }
    }

    /// Returns the `datatype` field of requests to a subprocess client, if they have one.
    pub(crate) fn request_name(self) -> Option<&'static str> {
        match self {
            Datatype::Counter => Some("counter"),
            Datatype::UniqueIds => Some("unique-ids"),
            Datatype::Queue => Some("queue"),
            Datatype::Lock => Some("lock"),
            Datatype::Log => Some("log"),
            Datatype::Watch => Some("watch"),
            Datatype::Siblings => Some("mv-register"),
            Datatype::Register | Datatype::Set | Datatype::Transactional | Datatype::Custom => None,
        }
    }
}

/// Returns the checkers of `properties` for `workload`, whose keys have `replicas` copies each.
/// `budget` limits the search of each key. The first checker is `Activity`, which checks that there
/// were operations to check.
pub(crate) fn panel(
    properties: &[KeyProperty],
    workload: &WorkloadInfo<'_>,
    replicas: usize,
    budget: &Budget,
    conflicts: Conflicts,
) -> Vec<Box<dyn Checker>> {
    let WorkloadInfo { keyspace, datatype, .. } = *workload;
    let activity: Box<dyn Checker> = Box::new(Activity::new(keyspace).needing_updates());
    let model = Some(if datatype == Datatype::Set { ModelName::Set } else { ModelName::Register });
    let terms =
        CheckSettings { model, budget: budget.clone(), conflicts, ..CheckSettings::default() };
    let checkers = properties.iter().map(|&it| checker(it, keyspace, replicas, &terms));
    std::iter::once(activity).chain(checkers).collect()
}

impl KeyProperty {
    /// Whether it requires answers within a time. That holds only under the faults and the load of
    /// its suite, so explorations drop it.
    pub(crate) fn is_deadline(self) -> bool {
        Property::from(self).is_deadline()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promise_is_known_by_the_name_of_its_checker() {
        let written: Vec<_> = ALL.iter().map(|it| serde_yaml::to_string(it).unwrap()).collect();
        for datatype in [Datatype::Register, Datatype::Siblings, Datatype::Set] {
            let workload = WorkloadInfo::new("w", "k", datatype, []);
            let panel = panel(ALL, &workload, 3, &Budget::default(), Conflicts::RealTime);
            let names: Vec<_> = panel.iter().map(|judge| judge.name()).collect();
            let written: Vec<_> = written.iter().map(|name| name.trim()).collect();
            assert_eq!(names[0], "activity");
            for (name, written) in names[1..].iter().zip(written) {
                // `sessions` is checked by `session guarantees`.
                assert!(name.starts_with(written.trim_end_matches('s')), "{name}, {written}");
            }
        }
    }
}
