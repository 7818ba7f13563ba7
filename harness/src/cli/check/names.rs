//! The names of formats, promises and models on the command line of `schism check`.

use checker::model::ModelName;
use checker::{Format, Independent, Promise};
use clap::ValueEnum;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

/// A value of `--format`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum FormatName {
    /// JSON, one event a line, as `schism run` writes it
    Jsonl,
    /// EDN maps or records, as Jepsen stores them
    Edn,
    /// Log of Jepsen
    Log,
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
        }
    }
}

impl From<Tuples> for Independent {
    fn from(tuples: Tuples) -> Independent {
        match tuples {
            Tuples::Auto => Independent::Auto,
            Tuples::Yes => Independent::Yes,
            Tuples::No => Independent::No,
        }
    }
}

/// Returns the parser for `--promise`, which also accepts older names.
pub(super) fn promises() -> impl TypedValueParser<Value = Promise> {
    PossibleValuesParser::new(Promise::all().map(|promise| {
        let value = PossibleValue::new(promise.name());
        promise.alias().into_iter().fold(value, PossibleValue::alias)
    }))
    .try_map(|name| name.parse::<Promise>())
}

/// Returns the parser for `--model`, which also accepts older names.
pub(super) fn models() -> impl TypedValueParser<Value = ModelName> {
    PossibleValuesParser::new(ModelName::ALL.map(|model| {
        let value = PossibleValue::new(model.name());
        model.alias().into_iter().fold(value, PossibleValue::alias)
    }))
    .try_map(|name| name.parse::<ModelName>())
}
