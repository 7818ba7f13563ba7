//! Executes many test runs, each in a child process, and records their results.
//!
//! [`executor`] runs them concurrently. [`runs`] defines a *batch*, which runs each test suite once with each seed.

pub mod confidence;
pub mod executor;
mod outcome;
pub mod recording;
pub mod runs;
pub mod seed_search;
mod seeds;
pub mod subject;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use plan::{Plan, references};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::outcome::{RunOutcome, anomaly_kinds};
pub use self::seeds::Seeds;

/// Writes `value` to `path` as YAML, with placeholders instead of secrets. Creates the parent directory.
pub fn write_yaml(value: &impl Serialize, path: &Path) -> Result<()> {
    write_text(&references::to_yaml(value)?, path)
}

/// Writes `text` to `path`. Creates the parent directory.
pub fn write_text(text: &str, path: &Path) -> Result<()> {
    let write = || {
        fs::create_dir_all(path.parent().unwrap_or(Path::new(".")))?;
        fs::write(path, text)
    };
    write().with_context(|| format!("failed to write {}", path.display()))
}

/// Reads and validates the plan at `path`. A plan is a suite with all its random choices made.
pub fn read_plan(path: &Path) -> Result<Plan> {
    let name = path.display().to_string();
    let text = decoding::read_text(path).with_context(|| format!("failed to read {name}"))?;
    Ok(Plan::parse(&name, &text)?)
}

/// Returns the path `TIME-PID` below `runs`, for this process's output. It does not create the directory.
pub fn timestamped_dir(runs: &Path) -> PathBuf {
    let now = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
    runs.join(format!("{now}-{}", std::process::id()))
}

/// Reads a JSON file of a run.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let text =
        decoding::read(path).with_context(|| format!("failed to read {}", path.display()))?;
    serde_json::from_slice(&text).with_context(|| format!("{} is corrupted", path.display()))
}

// Linking `harness` registers the targets and faults by name, which tests need in order to parse suites.
#[cfg(test)]
use harness as _;
