//! A *ready-made* target: the YAML description of a database under test, such as etcd, that is compiled into schism.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use crate::targets::Description;

/// The description of a ready-made target, with hints on how to install what it needs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct BuiltInTarget {
    /// The name by which a suite selects it, as in `target: etcd`.
    pub name: &'static str,
    /// Tells the user how to install the database's server.
    pub install_hint: &'static str,
    /// The Python package that the target's client imports, if that client is a Python script.
    pub python_package: Option<&'static str>,
    /// The description as YAML.
    pub text: &'static str,
}

impl BuiltInTarget {
    /// Sets `python_package`.
    #[must_use]
    pub const fn with_python_package(self, package: &'static str) -> BuiltInTarget {
        BuiltInTarget { python_package: Some(package), ..self }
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
