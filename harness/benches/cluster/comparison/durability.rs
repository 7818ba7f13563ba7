//! The sync modes that both our store and Redis support.

use std::fmt;
use std::str::FromStr;

/// When a write is durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Durability {
    /// It is synced within a second.
    Second,
    /// It is synced before it is acknowledged.
    Always,
}

impl Durability {
    /// Both modes, in the order of the report.
    pub(crate) const ALL: [Durability; 2] = [Durability::Second, Durability::Always];

    /// Returns the setting for our store.
    pub(crate) fn ours(self) -> store::Sync {
        match self {
            Durability::Second => store::Sync::Every(1000),
            Durability::Always => store::Sync::Always,
        }
    }

    /// Returns the value of Redis' `appendfsync`.
    pub(crate) fn redis(self) -> &'static str {
        match self {
            Durability::Second => "everysec",
            Durability::Always => "always",
        }
    }
}

impl fmt::Display for Durability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Durability::Second => "1s",
            Durability::Always => "always",
        })
    }
}

impl FromStr for Durability {
    type Err = String;

    fn from_str(text: &str) -> Result<Durability, String> {
        let found = Durability::ALL.into_iter().find(|durability| durability.to_string() == text);
        found.ok_or_else(|| format!("sync is `1s` or `always`, not `{text}`"))
    }
}
