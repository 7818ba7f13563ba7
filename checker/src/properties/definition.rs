//! The columns of the table of properties.

use crate::checkers::Order;
use crate::checkers::objects::{CheckKey, PerKey};
use crate::keyspace::Keyspace;
use crate::properties::terms::CheckSettings;
use crate::search::Budget;

/// Describes a property.
#[derive(Clone, Copy)]
pub(crate) struct Definition {
    pub(super) name: &'static str,
    pub(super) alias: Option<&'static str>,
    /// `None`: all datatypes.
    pub(super) datatypes: Option<&'static [&'static str]>,
    pub(super) class: Class,
    pub(super) is_certified: bool,
    pub(crate) has_initial_values: bool,
    pub(crate) order: Order,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    Safety,
    Deadline,
    Measurement,
}

/// Defines a safety property that applies to all datatypes.
pub(super) fn named(name: &'static str) -> Definition {
    Definition {
        name,
        alias: None,
        datatypes: None,
        class: Class::Safety,
        is_certified: false,
        has_initial_values: true,
        order: Order::RealTime,
    }
}

impl Definition {
    pub(super) fn alias(self, alias: impl Into<Option<&'static str>>) -> Definition {
        Definition { alias: alias.into(), ..self }
    }

    /// Limits the property to some datatypes; see [`super::Property::applies_to`].
    pub(super) fn on(self, datatypes: &'static [&'static str]) -> Definition {
        Definition { datatypes: Some(datatypes), ..self }
    }

    /// Marks a property that requires answers within a time, whatever their content.
    pub(super) fn deadline(self) -> Definition {
        Definition { class: Class::Deadline, ..self }
    }

    /// Marks a property that cannot be violated.
    pub(super) fn measurement(self) -> Definition {
        Definition { class: Class::Measurement, ..self }
    }

    /// Marks a property that [`crate::certificate::verify`] supports.
    pub(super) fn certified(self) -> Definition {
        Definition { is_certified: true, ..self }
    }

    /// Sets how the property orders operations, which decides the reads that may see an initial value.
    pub(super) fn ordered_by(self, order: Order) -> Definition {
        Definition { order, ..self }
    }

    /// Marks a property whose violations no unknown initial value can explain.
    pub(super) fn without_initial_values(self) -> Definition {
        Definition { has_initial_values: false, ..self }
    }
}

/// The inputs from which a checker is built.
pub(super) struct Context<'t> {
    pub(super) name: &'static str,
    pub(super) keyspace: Keyspace,
    /// The number of copies of each key, or 0 if it is not known.
    pub(super) replicas: usize,
    pub(super) budget: Budget,
    pub(super) terms: &'t CheckSettings,
}

impl Context<'_> {
    pub(super) fn per_key(self, check_key: CheckKey) -> PerKey {
        PerKey { name: self.name, keyspace: self.keyspace, check_key }
    }
}
