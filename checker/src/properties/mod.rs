//! The properties that a user can select by name, independent of what the history contains.
//!
//! A user who recorded the history of another system knows what that system guarantees;
//! [`for_history`](crate::for_history) can only guess.

mod definition;
mod table;
pub(crate) mod terms;

use std::fmt::{Display, Formatter};
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::definition::{Class, Context, Definition, named};
use self::terms::CheckSettings;
use crate::checkers::{
    Availability, Causal, Convergence, Eventual, FalseSiblings, Liveness, LostWrites, Order,
    Overdrafts, Resurrection, Sequential, Service, Sessions, SetFull, StaleReads, Staleness,
    Uninterrupted, objects,
};
use crate::event::Function;
use crate::finding::Checker;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::level::Level;

/// The default time within which a system must answer again after the last fault has healed.
pub(crate) const PROGRESS_WITHIN: Duration = Duration::from_secs(5);

/// The longest outage that `uninterrupted` allows. Nodes of a busy machine can be late by a second.
const OUTAGE_MAX: Duration = Duration::from_secs(2);

/// Defines [`Property`] from the table.
macro_rules! define_properties {
    ($([$($(#[$attribute:meta])* $variant:ident: $definition:expr, |$cx:ident| $checker:expr;)*])*) => {
        /// A property that a history can be checked against.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(into = "&str", try_from = "String")]
        pub enum Property {
            $($($(#[$attribute])* $variant,)*)*
            /// Transactions satisfy this isolation level.
            Isolation(Level),
        }

        impl Property {
            /// Returns every property.
            pub fn all() -> impl Iterator<Item = Property> {
                [$($(Property::$variant,)*)*].into_iter().chain(Level::all().map(Property::Isolation))
            }

            pub(crate) fn definition(self) -> Definition {
                match self {
                    $($(Property::$variant => $definition,)*)*
                    Property::Isolation(level) => define_level(level),
                }
            }
        }

        fn build_checker(property: Property, context: Context<'_>) -> Box<dyn Checker> {
            match (property, context) {
                $($((Property::$variant, $cx) => $checker,)*)*
                (Property::Isolation(level), cx) => Box::new(cx.terms.transactions(cx.keyspace, level)),
            }
        }
    };
}

crate::property_table!(define_properties);

fn define_level(level: Level) -> Definition {
    // `causal` is a property of its own, which also covers plain registers.
    let alias = level.alias().filter(|_| level != Level::CAUSAL);
    named(level.name()).alias(alias).certified().on(&["transactions"])
}

impl Property {
    /// Returns the property's name in suites and on the command line.
    pub fn name(self) -> &'static str {
        self.definition().name
    }

    /// Returns another name that is accepted, if there is one.
    pub fn alias(self) -> Option<&'static str> {
        self.definition().alias
    }

    /// Whether a suite may check the property on `datatype`. A datatype is named after its workload,
    /// except that all workloads with isolation levels share `transactions`.
    #[doc(hidden)]
    pub fn applies_to(self, datatype: &str) -> bool {
        self.definition().datatypes.is_none_or(|datatypes| datatypes.contains(&datatype))
    }

    /// Returns the checker of this property, for all keys.
    pub fn checker(self, terms: &CheckSettings) -> Box<dyn Checker> {
        let checker = self.strict_checker(terms);
        let Definition { has_initial_values, order, .. } = self.definition();
        if has_initial_values { terms.allowing_unknown_initial(order, checker) } else { checker }
    }

    /// Returns the checker for all keys, which takes the initial values as known.
    pub(crate) fn strict_checker(self, terms: &CheckSettings) -> Box<dyn Checker> {
        match self {
            // Only a run must have replica reads.
            Property::Resurrection => {
                Box::new(Resurrection::new(Keyspace::all()).with_conflicts(terms.conflicts))
            }
            _ => self.checker_of(Keyspace::all(), 0, terms),
        }
    }

    /// Returns the checker of this property for one keyspace of a run, whose keys start without a
    /// value and have `replicas` copies each (0: not known).
    pub fn checker_of(
        self,
        keyspace: Keyspace,
        replicas: usize,
        terms: &CheckSettings,
    ) -> Box<dyn Checker> {
        let budget = terms.budget.clone();
        build_checker(self, Context { name: self.name(), keyspace, replicas, budget, terms })
    }

    /// Returns what the property means for `history`: of transactions, `causal` is an isolation level.
    #[must_use]
    pub fn applied_to(self, history: &History) -> Property {
        let is_level =
            self == Property::Causal && history.ledger().functions().contains(&Function::Txn);
        if is_level { Property::Isolation(Level::CAUSAL) } else { self }
    }

    /// Whether the property is about answers within a time, and not about their content.
    pub fn is_deadline(self) -> bool {
        self.definition().class == Class::Deadline
    }

    /// Whether the property is only measured, and cannot be violated.
    pub fn is_measurement(self) -> bool {
        self.definition().class == Class::Measurement
    }

    /// Whether certificates exist for the property.
    pub fn is_certified(self) -> bool {
        self.definition().is_certified
    }
}

/// No property has this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown property {0:?}")]
pub struct NoSuchProperty(String);

impl Display for Property {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl From<Property> for &'static str {
    fn from(promise: Property) -> &'static str {
        promise.name()
    }
}

impl TryFrom<String> for Property {
    type Error = NoSuchProperty;

    fn try_from(name: String) -> Result<Property, NoSuchProperty> {
        name.parse()
    }
}

impl FromStr for Property {
    type Err = NoSuchProperty;

    fn from_str(name: &str) -> Result<Property, NoSuchProperty> {
        let found =
            Property::all().find(|promise| promise.name() == name || promise.alias() == Some(name));
        let found = found.or_else(|| name.parse().ok().map(Property::Isolation));
        found.ok_or_else(|| NoSuchProperty(name.to_owned()))
    }
}
