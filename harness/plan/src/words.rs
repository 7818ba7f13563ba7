//! Parsers for scalar values, such as durations, that have the same syntax in YAML files and on the command line.

use std::fmt;
use std::marker::PhantomData;
use std::str::FromStr;
use std::time::Duration;

use serde::Deserializer;
use serde::de::{self, DeserializeOwned, IntoDeserializer as _, Visitor};

/// Parses a duration such as `500ms`, `30s` or `2m`.
pub fn duration(text: &str) -> Result<Duration, String> {
    let signed = text.parse::<jiff::SignedDuration>().ok();
    let parsed = signed.and_then(|signed| Duration::try_from(signed).ok());
    parsed.ok_or_else(|| "a duration is a number with a unit, such as 500ms, 30s or 2m".to_owned())
}

/// Parses a duration on the command line, where a number without a unit means seconds.
pub fn duration_or_seconds(text: &str) -> Result<Duration, String> {
    let Ok(seconds) = text.parse::<u32>() else { return duration(text) };
    Ok(Duration::from_secs(seconds.into()))
}

/// Parses an enum's variant from the name that it has in YAML.
pub fn parse_variant<T: DeserializeOwned>(name: &str) -> Result<T, de::value::Error> {
    T::deserialize(name.into_deserializer())
}

/// Deserializes a scalar with `T::from_str`. Parsing inside the visitor lets serde add the line number to an error.
pub fn deserialize_from_str<'de, D, T, Field>(deserializer: D) -> Result<Field, D::Error>
where
    D: Deserializer<'de>,
    T: FromStr<Err = String> + Into<Field>,
{
    struct FromStrVisitor<T>(PhantomData<T>);
    impl<T: FromStr<Err = String>> Visitor<'_> for FromStrVisitor<T> {
        type Value = T;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a single value, as on the command line")
        }

        fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
            text.parse().map_err(E::custom)
        }
    }
    deserializer.deserialize_str(FromStrVisitor::<T>(PhantomData)).map(Into::into)
}
