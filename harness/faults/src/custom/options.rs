//! Parses the options of a custom fault (one that a library user wrote in Rust) into the type that the user declared.
//!
//! Unknown keys are errors even if the type lacks `deny_unknown_fields`. The deserializer tracks the current key, so
//! that an error can point to its line in the suite file.

use plan::suite::{PathSegment, ValidationError, ValidationResult};
use serde::de::value::MapDeserializer;
use serde::de::{DeserializeOwned, Error as _, Visitor};
use serde::{Deserializer, forward_to_deserialize_any};
use serde_json::{Error, Map, Value};

pub(super) type Options = Map<String, Value>;

/// Parses `options` into a `T`. `path` locates the options in the suite file, for errors.
pub(super) fn parse<T: DeserializeOwned>(
    options: &Options,
    path: &[PathSegment],
) -> ValidationResult<T> {
    let mut parser = Parser { options, current_key: None };
    T::deserialize(&mut parser).map_err(|error| {
        let key = parser.current_key.map(PathSegment::from);
        ValidationError::at(&[path, key.as_slice()].concat(), error.to_string())
    })
}

struct Parser<'de> {
    options: &'de Options,
    current_key: Option<&'de str>,
}

impl Parser<'_> {
    fn refuse_unknown_keys(&mut self, known: &'static [&'static str]) -> Result<(), Error> {
        self.current_key = self.options.keys().map(String::as_str).find(|key| !known.contains(key));
        self.current_key.map_or(Ok(()), |key| Err(Error::unknown_field(key, known)))
    }
}

impl<'de> Deserializer<'de> for &mut Parser<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let mut entries = self.options.iter().map(|(key, value)| (key.as_str(), value));
        visitor.visit_map(MapDeserializer::new(std::iter::from_fn(|| {
            let entry = entries.next();
            self.current_key = entry.map(|(key, _)| key);
            entry
        })))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.refuse_unknown_keys(fields)?;
        self.deserialize_any(visitor)
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.refuse_unknown_keys(&[])?;
        visitor.visit_unit()
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit
        newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}
