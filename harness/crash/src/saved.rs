//! A failing state that was kept, so that it can be checked again.
//!
//! Its directory has the files as the crash left them in `data/`, the subject in `crash-state.json`, and the
//! subject's evidence.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use crate::scratch::Scratch;
use crate::worker::Worker;
use crate::{ACKNOWLEDGED, Check, Outcome, Steps, SubjectSpec};

const FILE: &str = "crash-state.json";
pub(crate) const DATA: &str = "data";
const VERSION: u32 = 1;

/// The description of a saved state.
#[derive(Debug, Serialize, Deserialize)]
pub struct SavedState {
    version: u32,
    /// The program that has failed.
    pub subject: SubjectSpec,
    /// Where its commands ran.
    pub working_directory: PathBuf,
    /// Where it was saved.
    pub directory: PathBuf,
    is_corrupted: bool,
}

impl SavedState {
    pub(crate) fn write(directory: &Path, subject: &SubjectSpec, is_corrupted: bool) -> Result<()> {
        let (subject, working_directory) = (subject.clone(), std::env::current_dir()?);
        let saved = SavedState {
            version: VERSION,
            subject,
            working_directory,
            directory: directory.canonicalize()?,
            is_corrupted,
        };
        Ok(fs::write(directory.join(FILE), serde_json::to_string(&saved)?)?)
    }

    /// Whether `directory` holds a saved state.
    pub fn is_in(directory: &Path) -> bool {
        directory.join(FILE).exists()
    }

    /// Reads the description in `directory`.
    pub fn read(directory: &Path) -> Result<SavedState> {
        let read = || {
            let saved: SavedState =
                serde_json::from_str(&fs::read_to_string(directory.join(FILE))?)?;
            ensure!(
                saved.version == VERSION,
                "it has version {}, and needs a newer schism",
                saved.version
            );
            Ok(saved)
        };
        read().with_context(|| format!("failed to read {}", directory.join(FILE).display()))
    }

    /// Checks a copy of the state in the absolute path `directory`, while `goes_on`. *Requires* a sandbox.
    pub fn check(&self, directory: &Path, goes_on: &(dyn Fn() -> bool + Sync)) -> Result<Outcome> {
        // Unless the state was moved, the program gets the path that it had during the recording.
        let scratch = Scratch::create(directory.parent().unwrap_or(directory))?;
        let mut worker = Worker::start(&self.subject, &scratch, goes_on)?;
        // `cp` keeps hard links, holes, times and extended attributes.
        let copied = Command::new("cp")
            .arg("-a")
            .arg(directory.join(DATA).join("."))
            .arg(worker.state())
            .status();
        ensure!(
            copied.is_ok_and(|it| it.success()),
            "failed to copy {}",
            directory.join(DATA).display()
        );
        let steps = if self.is_corrupted { Steps::ReadCorrupted } else { Steps::All };
        worker.check(Check {
            acknowledged: directory.join(ACKNOWLEDGED),
            position: u64::MAX,
            steps,
            timeout: None,
        })
    }
}
