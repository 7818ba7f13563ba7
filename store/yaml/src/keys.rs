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
