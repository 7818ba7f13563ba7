//! Finds the line and column of a path in a YAML document, for errors found after parsing.
//!
//! The parser reveals positions only in its errors. So `PathWalker` descends to the value and parses it with
//! `RejectAny`, a visitor that always fails. The parser locates a map or a list at its first entry.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};

/// One segment of a path into a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PathSegment {
    /// A key of a map.
    Key(String),
    /// An index of a list, counted from 0.
    Index(usize),
}

impl From<&str> for PathSegment {
    fn from(key: &str) -> PathSegment {
        PathSegment::Key(key.to_owned())
    }
}

impl From<usize> for PathSegment {
    fn from(index: usize) -> PathSegment {
        PathSegment::Index(index)
    }
}

/// Returns line and column of the value at `path`, both counted from 1.
pub fn locate(text: &str, path: &[PathSegment]) -> Option<(usize, usize)> {
    let error = PathWalker(path).deserialize(serde_yaml::Deserializer::from_str(text)).err()?;
    error.location().map(|at| (at.line(), at.column()))
}

/// Formats a path: `faults[1].kill.nodes[0]`.
pub(crate) fn format_path(path: &[PathSegment]) -> String {
    path.iter().fold(String::new(), |text, segment| match segment {
        PathSegment::Key(key) if text.is_empty() => key.clone(),
        PathSegment::Key(key) => format!("{text}.{key}"),
        PathSegment::Index(index) => format!("{text}[{index}]"),
    })
}

/// Descends into a document along the remaining segments of a path, and ignores all other values.
struct PathWalker<'p>(&'p [PathSegment]);

impl<'de> DeserializeSeed<'de> for PathWalker<'_> {
    type Value = ();
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        match self.0 {
            [] => deserializer.deserialize_any(RejectAny),
            _ => deserializer.deserialize_any(self),
        }
    }
}

impl<'de> Visitor<'de> for PathWalker<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map or a list")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(key) = map.next_key::<String>()? {
            match self.0.split_first() {
                Some((PathSegment::Key(wanted), rest)) if *wanted == key => {
                    map.next_value_seed(PathWalker(rest))?;
                }
                _ => _ = map.next_value::<IgnoredAny>()?,
            }
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        let Some((PathSegment::Index(wanted), rest)) = self.0.split_first() else {
            return Ok(());
        };
        for _ in 0..*wanted {
            list.next_element::<IgnoredAny>()?;
        }
        list.next_element_seed(PathWalker(rest))?;
        while list.next_element::<IgnoredAny>()?.is_some() {}
        Ok(())
    }
}

struct RejectAny;

impl Visitor<'_> for RejectAny {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("nothing")
    }
}
