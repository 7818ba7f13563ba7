//! A ready-made target: a YAML description that is compiled into schism.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::plan::targets::Description;

/// A description that is part of schism.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct BuiltIn {
    pub(crate) name: &'static str,
    /// How to install its program.
    pub(crate) install: &'static str,
    /// The Python package that its client imports, if any.
    pub(crate) driver: Option<&'static str>,
    pub(crate) text: &'static str,
}

impl BuiltIn {
    pub(crate) const fn new(
        name: &'static str,
        install: &'static str,
        text: &'static str,
    ) -> BuiltIn {
        BuiltIn { name, install, driver: None, text }
    }

    pub(crate) const fn with_driver(self, package: &'static str) -> BuiltIn {
        BuiltIn { driver: Some(package), ..self }
    }

    pub(crate) fn description(&self) -> Description {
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
