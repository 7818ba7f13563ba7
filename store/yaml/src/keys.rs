//! Refuses a key that appears twice in one map.
//!
//! YAML forbids that, but `serde_yaml` lets the later entry replace the earlier one in a map with free names.

use std::collections::BTreeMap;

use crate::events::{Event, Kind};

/// The unfinished lists (`None`) and maps of a document.
#[derive(Default)]
pub(super) struct Keys(Vec<Option<Map>>);

#[derive(Default)]
struct Map {
    /// The line of each key so far.
    lines: BTreeMap<String, u64>,
    /// The number of its keys and values so far.
    nodes: usize,
}

impl Keys {
    pub(super) fn add(&mut self, event: &Event) -> Result<(), String> {
        match event.kind {
            Kind::Other => {}
            Kind::Close => drop(self.0.pop()),
            kind => {
                if let Some(Some(map)) = self.0.last_mut() {
                    map.add(event)?;
                }
                if matches!(kind, Kind::Map | Kind::List) {
                    self.0.push((kind == Kind::Map).then(Map::default));
                }
            }
        }
        Ok(())
    }
}

impl Map {
    fn add(&mut self, event: &Event) -> Result<(), String> {
        self.nodes += 1;
        if self.nodes.is_multiple_of(2) || event.kind != Kind::Scalar {
            return Ok(());
        }
        let key = &event.content;
        match self.lines.insert(key.clone(), event.position.0) {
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
        for text in ["a: [{ b: { c: 1 }, b: 2 }]", "a: &x 1\nb: *x\nb: 3", "a: { 1: x, '1': y }"] {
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
