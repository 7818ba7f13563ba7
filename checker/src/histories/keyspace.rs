//! Selects the keys that a checker covers: those of one keyspace, or all.
//!
//! A key is written `keyspace:name`. All keys of a keyspace have one replication policy, and
//! therefore the same promises, so a checker is limited to one keyspace.

/// The keys of one keyspace, or all keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Keyspace(Option<String>);

impl Keyspace {
    /// Selects all keys of a history, whatever their keyspace.
    pub fn all() -> Keyspace {
        Keyspace(None)
    }

    /// Returns the keyspace's name, or `None` if this selects all keys.
    pub fn name(&self) -> Option<&str> {
        self.0.as_deref()
    }

    /// Whether `key` is selected.
    pub fn covers(&self, key: &str) -> bool {
        let Some(name) = &self.0 else { return true };
        key.split_once(':').is_some_and(|(keyspace, _)| keyspace == name)
    }
}

impl From<&str> for Keyspace {
    fn from(name: &str) -> Keyspace {
        Keyspace(Some(name.to_owned()))
    }
}

impl From<Option<&str>> for Keyspace {
    fn from(name: Option<&str>) -> Keyspace {
        Keyspace(name.map(str::to_owned))
    }
}
