//! Collects the files of a saved failure into a *bundle*: an archive with which another machine can replay it. The
//! failure is a run's plan, a QEMU recording of a run, or a *crash state*: the files that a simulated crash has left.

use std::path::PathBuf;

use results::Bundle;
use results::artifact::SecretScanner;
use store_cli::{Failure, bail_usage};
use vm::Recording;

use super::{RecordedRun, RecordedRunKind, missing_state_error};

impl RecordedRun {
    /// Returns the bundle's name, `SUITE-SEED`. For a crash state, the name of its directory is appended.
    pub(crate) fn bundle_name(&self) -> Result<String, Failure> {
        let (suite, seed) = self.suite_and_seed()?;
        let name = format!("{}-{seed}", suite.replace('/', "-"));
        let RecordedRunKind::CrashState(Some(state)) = &self.kind else { return Ok(name) };
        Ok(format!("{name}-{}", state.directory.file_name().unwrap_or_default().display()))
    }

    /// Registers the original run's secrets so that output masks them, and returns a scanner that finds them in files.
    pub(crate) fn register_secrets(&self) -> Result<SecretScanner, Failure> {
        if let RecordedRunKind::CrashState(Some(state)) = &self.kind {
            secrets::add_env_file(&state.working_directory.join(".env"));
        }
        let _dir_guard = self.enter_working_dir()?;
        SecretScanner::new(&self.path).map_err(Failure::usage)
    }

    /// Returns a bundle of the run's files. `includes` are the absolute paths of further files to add.
    pub(crate) fn to_bundle(
        &self,
        includes: &[PathBuf],
        with_recording: bool,
    ) -> Result<Bundle, Failure> {
        let directory = self.directory()?;
        let mut bundle = match &self.kind {
            RecordedRunKind::Plan | RecordedRunKind::Recording => {
                Bundle::collect(&directory, includes).map_err(Failure::usage)?
            }
            // An older bundle holds only the report of a crash state, without its files.
            RecordedRunKind::CrashState(None) => return Err(missing_state_error()),
            RecordedRunKind::CrashState(Some(_)) if with_recording => {
                bail_usage!("a crash state replays without --recording");
            }
            RecordedRunKind::CrashState(Some(state)) => {
                let (suite, _) = self.suite_and_seed()?;
                state.bundle(&directory, &suite, includes).map_err(Failure::usage)?
            }
        };
        if with_recording {
            let recording = Recording::open(&self.path).map_err(Failure::usage)?;
            recording.add_to(&mut bundle).map_err(Failure::usage)?;
        } else if let RecordedRunKind::Recording = self.kind {
            bundle.warnings.push("the recording is left out; --recording adds it".to_owned());
        }
        Ok(bundle)
    }
}
