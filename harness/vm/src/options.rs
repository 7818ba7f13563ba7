//! The key `record` of a suite.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const MEMORY_MB: u32 = 2048;
const MEMORY_MB_MIN: u32 = 512;

/// The virtual machine of `--record`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct RecordOptions {
    /// Private files and directories that the run may read, although the recording then has copies.
    pub paths: Vec<String>,
    /// Variables that the run inherits, although they look like secrets.
    pub environment: Vec<String>,
    /// The memory for all processes and their files, in MiB. The default is 2048.
    #[schemars(extend("default" = MEMORY_MB))]
    pub memory_mb: Option<u32>,
}

impl RecordOptions {
    /// Checks the options against this machine.
    pub fn validate(&self) -> Result<()> {
        ensure!(
            self.memory_mb() >= MEMORY_MB_MIN,
            "`record.memory-mb` must be at least {MEMORY_MB_MIN}"
        );
        self.resolve_paths().map(drop)
    }

    /// Returns the memory of the machine in MiB.
    pub fn memory_mb(&self) -> u32 {
        self.memory_mb.unwrap_or(MEMORY_MB)
    }

    pub(crate) fn resolve_paths(&self) -> Result<Vec<PathBuf>> {
        let home = std::env::home_dir().unwrap_or_default();
        let resolve = |path: &String| {
            let expanded = path.strip_prefix("~/").map_or_else(|| path.into(), |it| home.join(it));
            expanded
                .canonicalize()
                .with_context(|| format!("failed to open {path} of `record.paths`"))
        };
        self.paths.iter().map(resolve).collect()
    }
}
