//! The names of formats, properties and models on the command line of `schism check`.

use std::ffi::OsStr;

use checker::model::ModelName;
use checker::{Format, Independent, Level, Property};
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, Command, ValueEnum};

/// A value of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum FormatName {
    /// JSON, one event a line, as `schism run` writes it
    Jsonl,
    /// EDN maps or records, as Jepsen stores them
    Edn,
    /// Jepsen log
    Log,
    /// Plume text format
    Plume,
}

/// A value of `--tuples`: whether values are `[key value]` tuples.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Tuples {
    /// Detect it from the history
    Auto,
    /// Values are tuples
    Yes,
    /// Values are not tuples
    No,
}

impl From<FormatName> for Format {
    fn from(name: FormatName) -> Format {
        match name {
            FormatName::Jsonl => Format::JsonLines,
            FormatName::Edn => Format::Edn,
            FormatName::Log => Format::Log,
            FormatName::Plume => Format::Plume,
        }
    }
}

// The checker calls this setting `Independent`, after `jepsen.independent`, which writes `[key value]` tuples.
impl From<Tuples> for Independent {
    fn from(tuples: Tuples) -> Independent {
        match tuples {
            Tuples::Auto => Independent::Auto,
            Tuples::Yes => Independent::Yes,
            Tuples::No => Independent::No,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct NamedProperty {
    pub(super) property: Property,
    /// Whether the user wrote `repeatable-read` or `PL-2.99`. That level equals `serializable` for reads of single
    /// items, and is checked as such. The two differ for predicate reads, so a history with those must be refused.
    pub(super) is_repeatable_read: bool,
}

/// Returns the parser for `--property`. It also accepts aliases and former names, which the help does not list.
pub(super) fn property_parser() -> impl TypedValueParser<Value = NamedProperty> {
    PropertyParser(PossibleValuesParser::new(Property::all().map(Property::name)))
}

/// Parses a property. If the name is one that only Elle (Jepsen's checker) supports, the error suggests a similar one.
#[derive(Clone)]
struct PropertyParser(PossibleValuesParser);

impl TypedValueParser for PropertyParser {
    type Value = NamedProperty;

    fn parse_ref(
        &self,
        command: &Command,
        argument: Option<&Arg>,
        value: &OsStr,
    ) -> Result<NamedProperty, clap::Error> {
        let name = value.to_string_lossy();
        let named = |property| NamedProperty {
            property,
            is_repeatable_read: Level::is_item_only_alias(&name),
        };
        name.parse().map(named).map_err(|_| match Level::suggest_nearest(&name) {
            Some(nearest) => clap::Error::raw(ErrorKind::InvalidValue, nearest + "\n"),
            None => self.0.parse_ref(command, argument, value).expect_err("unknown property"),
        })
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

pub(super) fn model_parser() -> impl TypedValueParser<Value = ModelName> {
    PossibleValuesParser::new(ModelName::ALL.map(ModelName::name))
        .try_map(|name| name.parse::<ModelName>())
}
