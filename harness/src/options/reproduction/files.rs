//! Lists the files that a reproduction needs on another machine.

use std::path::PathBuf;

use results::Bundle;
use results::artifact::Screen;
use store_cli::Failure;
use vm::Recording;

use super::{Kind, Reproduction, missing_state};

impl Reproduction {
    /// Returns the name of its bundle: `SUITE-SEED`, and for a crash state `SUITE-SEED-cause-N`.
    pub(crate) fn bundle_name(&self) -> Result<String, Failure> {
        let (suite, seed) = self.suite_and_seed()?;
        let name = format!("{}-{seed}", suite.replace('/', "-"));
        let Kind::CrashState(Some(state)) = &self.kind else { return Ok(name) };
        Ok(format!("{name}-{}", state.directory.file_name().unwrap_or_default().display()))
    }

    /// Learns the secrets that its test had.
    pub(crate) fn screen(&self) -> Result<Screen, Failure> {
        if let Kind::CrashState(Some(state)) = &self.kind {
            secrets::add_env_file(&state.working_directory.join(".env"));
        }
        let _entered = self.enter()?;
        Screen::new(&self.path).map_err(Failure::usage)
    }

    /// Collects its files, and the absolute paths `includes`. A recording is large, and needs `with_recording`.
    pub(crate) fn files(
        &self,
        includes: &[PathBuf],
        with_recording: bool,
    ) -> Result<Bundle, Failure> {
        let directory = self.directory()?;
        let mut bundle = match &self.kind {
            Kind::Plan | Kind::Recording => {
                Bundle::collect(&directory, includes).map_err(Failure::usage)?
            }
            Kind::CrashState(None) => return Err(missing_state()),
            Kind::CrashState(Some(_)) if with_recording => {
                return Err(Failure::usage(anyhow::anyhow!(
                    "a crash state replays without --recording"
                )));
            }
            Kind::CrashState(Some(state)) => {
                let (suite, _) = self.suite_and_seed()?;
                state.bundle(&directory, &suite, includes).map_err(Failure::usage)?
            }
        };
        if with_recording {
            Recording::open(&self.path)
                .and_then(|it| it.add_to(&mut bundle))
                .map_err(Failure::usage)?;
        } else if let Kind::Recording = self.kind {
            bundle.warnings.push("the recording is left out; --recording adds it".to_owned());
        }
        Ok(bundle)
    }
}
