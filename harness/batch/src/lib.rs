//! The commands that make many runs. Each chooses plans and aggregates outcomes; [`executor`] runs them.

pub(crate) mod batch;
pub(crate) mod bisect;
pub(crate) mod compare;
pub(crate) mod crash_points;
pub(crate) mod executor;
pub(crate) mod explore;
pub(crate) mod luck;
mod outcome;
pub(crate) mod recording;
pub(crate) mod runner;
pub(crate) mod search;
mod seeds;
pub(crate) mod selftest;
pub(crate) mod shrink;
pub(crate) mod site;
pub(crate) mod subject;
pub(crate) mod sweep;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use self::outcome::{Outcome, kinds};
pub(crate) use self::seeds::Seeds;
use crate::plan::{Plan, references};

/// Writes a suite or a plan to `path`, and creates its directory.
pub(crate) fn write_yaml(value: &impl Serialize, path: &Path) -> Result<()> {
    write_text(&references::to_yaml(value)?, path)
}

/// Writes `text` to `path`, and creates its directory.
fn write_text(text: &str, path: &Path) -> Result<()> {
    let write = || {
        fs::create_dir_all(path.parent().unwrap_or(Path::new(".")))?;
        fs::write(path, text)
    };
    write().with_context(|| format!("failed to write {}", path.display()))
}

pub(crate) fn read_plan(path: &Path) -> Result<Plan> {
    let name = path.display().to_string();
    let text = decoding::read_text(path).with_context(|| format!("failed to read {name}"))?;
    Ok(Plan::parse(&name, &text)?)
}

/// Returns a new directory below `runs` for the runs of this process.
pub(crate) fn home(runs: &Path) -> PathBuf {
    let now = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
    runs.join(format!("{now}-{}", std::process::id()))
}

/// Reads a JSON file of a run.
pub(crate) fn read<T: DeserializeOwned>(path: &Path) -> Result<T> {
    let text =
        decoding::read(path).with_context(|| format!("failed to read {}", path.display()))?;
    serde_json::from_slice(&text).with_context(|| format!("{} is corrupted", path.display()))
}
