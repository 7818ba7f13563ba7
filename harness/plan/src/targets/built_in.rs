//! A ready-made target: a YAML description that is compiled into schism.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::targets::Description;

/// A description that is part of schism.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ReadyMadeTarget {
    pub name: &'static str,
    /// How to install its program.
    pub install: &'static str,
    /// The Python package that its client imports, if any.
    pub driver: Option<&'static str>,
    pub text: &'static str,
}

impl ReadyMadeTarget {
    pub const fn new(
        name: &'static str,
        install: &'static str,
        text: &'static str,
    ) -> ReadyMadeTarget {
        ReadyMadeTarget { name, install, driver: None, text }
    }

    pub const fn with_driver(self, package: &'static str) -> ReadyMadeTarget {
        ReadyMadeTarget { driver: Some(package), ..self }
    }

    pub fn description(&self) -> Description {
        // Sweeps and explorations parse many suites.
        static PARSED: Mutex<BTreeMap<&str, Description>> = Mutex::new(BTreeMap::new());
        let parse =
            || serde_yaml::from_str(self.text).expect("a test parses every built-in target");
        PARSED
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(self.name)
            .or_insert_with(parse)
            .clone()
    }
}
