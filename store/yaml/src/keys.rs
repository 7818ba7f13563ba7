//! Refuses a key that appears twice in one map.
//!
//! YAML forbids that, but `serde_yaml` lets the later entry replace the earlier one in a map with free names.

use std::collections::BTreeMap;
use std::ffi::CString;

use crate::events::{Event, Kind};

#[derive(Default)]
pub(super) struct Keys {
    /// The unfinished lists (`None`) and maps of a document.
    open: Vec<Option<Map>>,
    /// The text behind each anchor, or `None` for a list or a map.
    anchors: BTreeMap<CString, Option<String>>,
}

#[derive(Default)]
struct Map {
    /// The line of each key so far.
    lines: BTreeMap<String, u64>,
    /// The number of its keys and values so far.
    nodes: usize,
}

impl Keys {
    pub(super) fn add(&mut self, event: &Event) -> Result<(), String> {
        let mut text = (event.kind == Kind::Scalar).then_some(&event.content);
        match &event.anchor {
            Some(name) if event.kind == Kind::Alias => {
                text = self.anchors.get(name).and_then(Option::as_ref);
            }
            Some(name) => drop(self.anchors.insert(name.clone(), text.cloned())),
            None => {}
        }
        match event.kind {
            Kind::Other => {}
            Kind::Close => drop(self.open.pop()),
            kind => {
                if let Some(Some(map)) = self.open.last_mut() {
                    map.add(text, event.position.0)?;
                }
                if matches!(kind, Kind::Map | Kind::List) {
                    self.open.push((kind == Kind::Map).then(Map::default));
                }
            }
        }
        Ok(())
    }
}

impl Map {
    /// Adds the next key or value. Only scalars have a `text`.
    fn add(&mut self, text: Option<&String>, line: u64) -> Result<(), String> {
        self.nodes += 1;
        let Some(key) = text.filter(|_| !self.nodes.is_multiple_of(2)) else { return Ok(()) };
        match self.lines.insert(key.clone(), line) {
            Some(line) => Err(format!("duplicate entry with key {key:?} (first in line {line})")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde::de::IgnoredAny;

    fn parse(text: &str) -> Result<(), String> {
        crate::parse::<IgnoredAny>(text).map(drop).map_err(|it| it.to_string())
    }

    #[test]
    fn a_repeated_key_is_refused_with_both_lines_at_any_depth() {
        assert_eq!(
            parse("a: 1\nb: [x]\n'a': 2").unwrap_err(),
            "duplicate entry with key \"a\" (first in line 1) at line 3 column 1"
        );
        for text in [
            "a: [{ b: { c: 1 }, b: 2 }]",
            "a: &x 1\nb: *x\nb: 3",
            "a: { 1: x, '1': y }",
            "a: &x b\nb: 1\n*x : 2",
        ] {
            assert!(parse(text).unwrap_err().starts_with("duplicate entry"), "{text}");
        }
    }

    #[test]
    fn equal_values_and_equal_keys_of_different_maps_are_accepted() {
        for text in ["a: a\nb: a", "a: { a: { a: 1 }, b: 1 }\nb: [a, a, { a: 1 }, { a: 1 }]"] {
            assert_eq!(parse(text), Ok(()), "{text}");
        }
    }
}
