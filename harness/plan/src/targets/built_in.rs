//! A *ready-made* target: the YAML description of a database under test, such as etcd, that is compiled into schism.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::targets::Description;

/// A built-in target description, with its installation hints.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ReadyMadeTarget {
    /// The name in suites.
    pub name: &'static str,
    /// How to install its program.
    pub install_hint: &'static str,
    /// The Python package that its client imports, if any.
    pub python_package: Option<&'static str>,
    /// The description as YAML.
    pub text: &'static str,
}

impl ReadyMadeTarget {
    /// Names the Python package that its client imports.
    #[must_use]
    pub const fn with_python_package(self, package: &'static str) -> ReadyMadeTarget {
        ReadyMadeTarget { python_package: Some(package), ..self }
    }

    /// Returns the parsed YAML.
    pub fn description(&self) -> Description {
        // Cached, because `sweep` and `explore` parse many suites.
        static PARSED: Mutex<BTreeMap<&str, Description>> = Mutex::new(BTreeMap::new());
        let parse =
            || serde_yaml::from_str(self.text).expect("a test parses every built-in target");
        let mut parsed = PARSED.lock().unwrap_or_else(PoisonError::into_inner);
        parsed.entry(self.name).or_insert_with(parse).clone()
    }
}
