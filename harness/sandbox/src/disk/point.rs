//! Points of the storage engine's work at which its process can be killed, identified by the last
//! file operation.
//!
//! The engine contains no test code. But between any two steps of its work there is a file
//! operation, and a process that ends right after one leaves exactly the state of that step on
//! disk. A kill from outside hits such a moment only rarely.
//!
//! Source: Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014, §3: the states that
//! a crash between any two file operations can leave.

use std::fmt;
use std::path::Path;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A crash point in the storage engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Point {
    /// Half of a write to the log is done.
    LogTorn,
    /// A write to the log is done, but not synced.
    LogWritten,
    /// The log is synced, but the write is not acknowledged.
    LogSynced,
    /// A table is synced, but not yet in the manifest.
    TableSynced,
    /// The new manifest is synced, but has not replaced the old one.
    ManifestSynced,
    /// The new manifest has replaced the old one, but the directory is not synced.
    ManifestRenamed,
    /// An old log is removed, but the directory is not synced.
    LogRemoved,
}

/// A file operation that was just done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    HalfWritten,
    Written,
    Synced,
    /// The path is the new name.
    Renamed,
    Removed,
}

impl Point {
    /// Every point, in the order of the engine's work.
    pub const ALL: [Point; 7] = [
        Point::LogTorn,
        Point::LogWritten,
        Point::LogSynced,
        Point::TableSynced,
        Point::ManifestSynced,
        Point::ManifestRenamed,
        Point::LogRemoved,
    ];

    /// Returns a description, the affected files (a trailing `*` matches any number), and the
    /// operation.
    fn meaning(self) -> (&'static str, &'static str, Step) {
        match self {
            Point::LogTorn => ("log half written", "log-*", Step::HalfWritten),
            Point::LogWritten => ("log written and not synced", "log-*", Step::Written),
            Point::LogSynced => ("log synced and not acknowledged", "log-*", Step::Synced),
            Point::TableSynced => ("table synced and not in the manifest", "table-*", Step::Synced),
            Point::ManifestSynced => {
                ("manifest written and not renamed", "MANIFEST.tmp", Step::Synced)
            }
            Point::ManifestRenamed => {
                ("manifest renamed and its directory not synced", "MANIFEST", Step::Renamed)
            }
            Point::LogRemoved => {
                ("old log removed and its directory not synced", "log-*", Step::Removed)
            }
        }
    }

    /// Returns whether an engine that has just done `step` to the file at `path` is at this point.
    pub(crate) fn is_at(self, step: Step, path: &Path) -> bool {
        let (_, files, done) = self.meaning();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let is_numbered = |kind| name.trim_end_matches(char::is_numeric) == kind;
        let is_one = files.strip_suffix('*').map_or(name == files, is_numbered);
        step == done && is_one
    }
}

/// Shows the description, such as `log written and not synced`.
impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.meaning().0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manifest_and_the_next_one_are_told_apart() {
        let at = |step, name: &str| -> Vec<Point> {
            let path = Path::new("data").join(name);
            Point::ALL.into_iter().filter(|point| point.is_at(step, &path)).collect()
        };
        assert_eq!(at(Step::Synced, "MANIFEST.tmp"), [Point::ManifestSynced]);
        assert_eq!(at(Step::Synced, "MANIFEST"), []);
        assert_eq!(at(Step::Renamed, "MANIFEST"), [Point::ManifestRenamed]);
        assert_eq!(at(Step::Synced, "log-00000000000000000007"), [Point::LogSynced]);
        assert_eq!(at(Step::Synced, "log-00000000000000000007.tmp"), []);
        assert_eq!(at(Step::Written, "table-00000000000000000007"), []);
    }
}
