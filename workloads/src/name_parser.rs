//! Parses a name from a list that is known only at run time.

use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, Visitor};

/// Looks a name up while the deserializer is at it, so that an error has the name's position.
pub(crate) struct NameParser<'f, T>(pub(crate) &'f mut dyn FnMut(&str) -> Result<T, String>);

impl<'de, T> DeserializeSeed<'de> for NameParser<'_, T> {
    type Value = T;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<T, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl<T> Visitor<'_> for NameParser<'_, T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<T, E> {
        self.0(name).map_err(E::custom)
    }
}

/// Returns the error for an unknown name in serde's words, from which the harness suggests another.
pub(crate) fn unknown_name<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> String {
    format!(
        "unknown variant `{name}`, expected one of `{}`",
        known.collect::<Vec<_>>().join("`, `")
    )
}
