//! The properties that a workload of transactions can be checked against, named like their checkers.

use checker::{Bank, Budget, CheckSettings, Checker, Isolation, Level, Overdrafts, Property};
use serde::{Deserialize, Serialize};

use super::SqlIsolation;
use super::lost_writes::LostWrites;
use crate::property;

/// Defines [`TransactionProperty`] as the isolation levels and these rows of the table of properties.
macro_rules! transaction_properties {
    ($($name:ident)*) => {
        /// A property of transactions. In YAML it has the name of its checker.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(into = "&str", try_from = "String")]
        pub enum TransactionProperty {
            /// Transactions satisfy this isolation level.
            Level(Level),
            $(#[doc = concat!("See [`checker::Property::", stringify!($name), "`].")] $name,)*
        }

        const NAMED: &[TransactionProperty] = &[$(TransactionProperty::$name),*];

        impl From<TransactionProperty> for Property {
            fn from(property: TransactionProperty) -> Property {
                match property {
                    TransactionProperty::Level(level) => Property::Isolation(level),
                    $(TransactionProperty::$name => Property::$name,)*
                }
            }
        }
    };
}

transaction_properties! { Bank Liveness Uninterrupted LostWrites ConstantSum Service }

impl TransactionProperty {
    pub(super) fn all() -> impl Iterator<Item = TransactionProperty> {
        Level::all().map(Self::Level).chain(NAMED.iter().copied())
    }

    /// Returns what clients may expect who ask for `isolation`.
    pub(super) fn of(isolation: Option<SqlIsolation>, replica_reads: bool) -> TransactionProperty {
        Self::Level(match (isolation, replica_reads) {
            (Some(SqlIsolation::ReadCommitted), _) => Isolation::ReadCommitted.into(),
            // Replicas lag, and those of PostgreSQL refuse serializable transactions.
            (Some(SqlIsolation::RepeatableRead), _) | (_, true) => Isolation::Snapshot.into(),
            (Some(SqlIsolation::Serializable), false) => Isolation::Serializable.into(),
            (None, false) => Level::STRICT_SERIALIZABLE,
        })
    }

    /// Whether it requires answers within a time, and nothing about their content.
    pub fn is_deadline(self) -> bool {
        Property::from(self).is_deadline()
    }

    pub(super) fn name(self) -> &'static str {
        Property::from(self).name()
    }

    /// Returns its checker for `keyspace`. `total` is the sum of all balances of a bank.
    pub(super) fn judge(self, keyspace: &str, total: i64, budget: &Budget) -> Box<dyn Checker> {
        let bank = Bank::new(keyspace).with_total(total);
        let terms = CheckSettings { budget: budget.clone(), ..CheckSettings::default() };
        match self {
            Self::Bank => Box::new(bank),
            Self::ConstantSum => Box::new(bank.where_overdrafts_are(Overdrafts::Allowed)),
            Self::LostWrites => Box::new(LostWrites { keyspace: keyspace.to_owned() }),
            _ => property::checker(self, keyspace, 0, &terms),
        }
    }
}

impl schemars::JsonSchema for TransactionProperty {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "TransactionProperty".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        property::schema(&Self::all().collect::<Vec<_>>())
    }
}

impl From<TransactionProperty> for &'static str {
    fn from(property: TransactionProperty) -> &'static str {
        property.name()
    }
}

impl TryFrom<String> for TransactionProperty {
    type Error = String;

    fn try_from(name: String) -> Result<TransactionProperty, String> {
        if let Some(nearest) = Level::suggest_nearest(&name) {
            return Err(nearest);
        }
        let level = name.parse().ok().map(Self::Level);
        level.or_else(|| property::parse(&name, &Self::all().collect::<Vec<_>>()).ok()).ok_or_else(
            || {
                let known: Vec<&str> = Self::all().map(Self::name).collect();
                format!(
                    "unknown transaction checker `{name}`; expected one of {}",
                    known.join(", ")
                )
            },
        )
    }
}

/// A property as a suite names it.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub(super) struct NamedProperty {
    pub(super) property: TransactionProperty,
    /// Whether the name means `property` only without predicate reads.
    pub(super) is_item_only: bool,
}

impl TryFrom<String> for NamedProperty {
    type Error = String;

    fn try_from(name: String) -> Result<NamedProperty, String> {
        let is_item_only = Level::is_item_only_alias(&name);
        Ok(NamedProperty { property: name.try_into()?, is_item_only })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_enum_has_exactly_the_rows_for_transactions_and_banks() {
        for row in Property::all() {
            let is_listed = TransactionProperty::all().any(|listed| row == listed.into());
            assert_eq!(
                is_listed,
                row.applies_to("transactions") || row.applies_to("bank"),
                "{row}"
            );
        }
    }

    #[test]
    fn a_promise_is_known_by_the_name_of_its_checker() {
        for property in TransactionProperty::all() {
            let name = property.judge("k", 0, &Budget::default()).name();
            assert_eq!(serde_yaml::from_str::<TransactionProperty>(name).unwrap(), property);
            assert_eq!(serde_yaml::to_string(&property).unwrap().trim(), name);
        }
    }
}
